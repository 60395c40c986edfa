/**
 * Brings back a large collection by linking its key to the pages again. Stateless.
 *
 * Pages have no history, but every edit writes the link and the head. So the pages are still those of an earlier
 * version if the head names the key, and only reverts have written that link since.
 *
 * 1. The head counts the reverts since its last edit, as leading zeros of its page count. An edit drops them.
 * 2. A revert reads the head before the last changes of the key, so it sees every edit that the head contains.
 * 3. Its transaction checks the head's version. Freeing deletes the head first, so no page is missing.
 */
import type { TransactionOperation, Version } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes, NO_EXPIRY } from '@kvorum/common';
import { keyOfId, retainedHeadKeyOf } from '@kvorum/common/internal';
import type { PageStore } from './page-store.ts';
import { unlessForeign } from '../keys/reads/unless-foreign.ts';

/** The most heads that are read at once. */
export const HEAD_READS_MAX = 256;
/** The most keys that `relinkSteps` writes. */
export const RELINK_STEPS_MAX = 3;

/** An operation, and the version that its key must have. */
export interface CheckedStep {
  readonly key: Uint8Array;
  readonly version: Version;
  readonly operation: TransactionOperation;
}

export interface CollectionHead {
  readonly id: string;
  readonly owner: Uint8Array;
  readonly isRetained: boolean;
  readonly version: Version;
  /** The number of reverts since the last edit. */
  readonly reverts: number;
  /** The head that the next revert writes, with one character per byte. */
  readonly next: string;
}

/** Returns undefined if the pages are freed, or belong to another key. */
export async function readHead(store: PageStore, owner: Uint8Array, id: string): Promise<CollectionHead | undefined> {
  const key = keyOfId('attachment', id);
  const inPlace = await unlessForeign(store.get(key));
  const found = inPlace ?? (await unlessForeign(store.get(retainedHeadKeyOf(id))));
  if (found === undefined) return undefined;
  const text = bytesToMapKey(found.value);
  const ownerItem = `${owner.length}:${bytesToMapKey(owner)}`;
  const [, length, rest] = /^(\d{1,8}):(.*)$/s.exec(text.slice(ownerItem.length)) ?? [];
  if (!text.startsWith(ownerItem) || rest === undefined) return undefined;
  const pageCount = rest.slice(0, Number(length));
  return {
    id,
    owner,
    isRetained: inPlace === undefined,
    version: found.version,
    reverts: pageCount.length - String(Number(pageCount)).length,
    next: `${ownerItem}${pageCount.length + 1}:0${rest}`,
  };
}

/** Reads a head again, because a gateway may have retained it. Returns undefined if it is gone or has changed. */
export async function rereadHead(store: PageStore, head: CollectionHead): Promise<CollectionHead | undefined> {
  const current = await readHead(store, head.owner, head.id);
  return current?.next === head.next ? current : undefined;
}

/** The steps that must commit together with the link. */
export function relinkSteps({ id, owner, isRetained, version, next }: CollectionHead): CheckedStep[] {
  const head = putStep(keyOfId('attachment', id), isRetained ? 0 : version, mapKeyToBytes(next));
  if (!isRetained) return [head];
  const key = retainedHeadKeyOf(id);
  return [putStep(keyOfId('owner', id), 0, owner), head, { key, version, operation: { type: 'delete', key } }];
}

function putStep(key: Uint8Array, version: Version, value: Uint8Array): CheckedStep {
  return { key, version, operation: { type: 'put', key, value, expiry: NO_EXPIRY } };
}
