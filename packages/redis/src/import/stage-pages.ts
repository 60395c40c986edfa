/**
 * Writes the pages of an imported collection, and switches its key to them last. Until then the key keeps its old
 * value. Stateless.
 *
 * 1. Pages that exceed one transaction first belong to a staging key, so the sweeper keeps them. That key lies in no
 *    database, and begins with the collection's name, so the same tokens and quotas apply.
 * 2. Each transaction checks the staging key and renews its TTL. The sweeper frees the pages when the key expires or a
 *    new import takes it.
 * 3. The last transaction writes the head and moves the link to the collection's key, as a RENAME does.
 */
import { createHash } from 'node:crypto';
import type { Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { hiddenKinds, nameStartOf } from '@kvorum/common/internal';
import { encodeItems } from '../data/items.ts';
import { headKeyOf, ownerKeyOf, PAGE_BYTES } from '../data/pages.ts';
import type { Entry } from '../data/tree.ts';
import type { Link } from '../data/value.ts';
import { encodeLink } from '../data/value.ts';
import { newLastingIdBeside } from '../data/placement.ts';
import { NAME_BYTES_MAX } from '../limits.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { ignoreOutage } from '../services/cluster/own-cluster.ts';
import { checkSize } from './content.ts';
import type { Outcome, Target } from './target.ts';

export const STAGING_SPACE = `${hiddenKinds.named}i`;
const STAGING_TTL_MS = 60_000;
/**
 * The size at which a transaction of staged pages is committed. Each page counts `PAGE_BYTES` more, which bounds their
 * number.
 */
const STAGED_BYTES_MAX = 512 * PAGE_BYTES;

export interface PagedCopy {
  readonly key: string;
  readonly link: Omit<Link, 'id'>;
  /** The version that the key must still have, unless the import overwrites. */
  readonly version: Version;
  /** The head of the collection that the copy replaces, and the version that it must still have. */
  readonly head?: { readonly key: string; readonly version: Version } | undefined;
  /** Yields the key and the text of each page under a new id, and the head last. */
  readonly pagesFor: (id: string) => AsyncIterable<Entry> | Iterable<Entry>;
  /** Returns the key's TTL, if any, once its pages are written. It throws to give the copy up. */
  readonly ttlMs: () => number | undefined;
  readonly onProgress: (pages: number) => void;
}

export async function stagePages(target: Target, copy: PagedCopy): Promise<Outcome> {
  const { client, timeoutMs, signal } = target;
  const { key, version } = copy;
  const id = newLastingIdBeside(key, target.shape);
  const link = toBytes(encodeLink({ ...copy.link, id }));
  const record = toBytes(ownerKeyOf(id));
  const staging = stagingKeyOf(key);
  const whileStaged = () => client.atomic().check(staging, { value: link });
  let atomic = client.atomic();
  let bytes = 0;
  let pages = 0;
  let isStaged = false;
  async function commit(): Promise<boolean> {
    signal.throwIfAborted();
    const result = await atomic.commit({ timeoutMs });
    if (!result.applied && result.failed.some((check) => staging.equals(check.key)))
      throw new KvorumError('conflict', 'another import has taken over the collection, or this one was paused');
    return result.applied;
  }
  try {
    for await (const [page, text] of copy.pagesFor(id)) {
      checkSize(text.length);
      if (bytes >= STAGED_BYTES_MAX) {
        atomic.put(staging, link, { ttlMs: STAGING_TTL_MS + Math.ceil(timeoutMs) }).put(record, staging);
        // A restore takes a link without a head for a loss.
        atomic.put(toBytes(headKeyOf(id)), toBytes(encodeItems([fromBytes(staging)])));
        await commit();
        isStaged = true;
        atomic = whileStaged();
        bytes = 0;
        copy.onProgress(pages);
      }
      atomic.put(toBytes(page), toBytes(text));
      bytes += PAGE_BYTES + text.length;
      pages += 1;
    }
    const ttlMs = copy.ttlMs();
    if (isStaged) atomic.delete(staging);
    if (!target.overwrite) atomic.check(toBytes(key), { version });
    if (copy.head !== undefined) atomic.check(toBytes(copy.head.key), { version: copy.head.version });
    atomic.put(toBytes(key), link, { ttlMs }).put(record, toBytes(key));
    return (await commit()) ? 'written' : 'kept';
  } finally {
    if (isStaged) await whileStaged().delete(staging).commit({ timeoutMs }).catch(ignoreOutage);
  }
}

function stagingKeyOf(key: string): Buffer {
  const name = key.slice(nameStartOf(toBytes(key)));
  const suffix = createHash('sha256').update(key).digest('binary').slice(0, 8);
  return toBytes(`${STAGING_SPACE}${name.slice(0, NAME_BYTES_MAX)}\0${suffix}`);
}
