/** The cluster that an import writes to. Stateless. */
import type { Client } from '@kvorum/client';
import { asStored, unlessForeign } from '@kvorum/client/internal';
import type { Layout } from '@kvorum/common';
import type { LayoutSummary } from '../data/draft-host.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import type { Counterpart } from './digest.ts';
import { storedDigest } from './stored-digest.ts';

export interface Target {
  readonly client: Client;
  readonly shape: LayoutSummary;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly overwrite: boolean;
  readonly dryRun: boolean;
}

/** What the import did with a key. Only a dry run tells `replaced` from `written`. */
export type Outcome = 'written' | 'replaced' | 'unchanged' | 'kept';

/** Called for each page that is read. It may pause the reader. */
export type OnPage = () => Promise<void>;

export function shapeOf(layout: Layout): LayoutSummary {
  return { routing: layout.routing, partitions: layout.groups.length - 1 };
}

/** Returns the digest of the value that a key has in the cluster; undefined for a void link. */
export function digestIn(
  { client, timeoutMs, signal }: Target,
  key: string,
  stored: Uint8Array,
  counterpart: Counterpart,
  onPage?: OnPage,
): Promise<string | undefined> {
  return storedDigest(key, fromBytes(stored), counterpart, async (page) => {
    signal.throwIfAborted();
    await onPage?.();
    const found = await unlessForeign(client.get(toBytes(page), asStored({ timeoutMs })));
    return fromBytes(found?.value ?? new Uint8Array());
  });
}
