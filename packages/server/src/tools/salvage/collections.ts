/**
 * Decides which large Redis collections a salvage keeps. After a RENAME, a link and its pages can lie in different
 * groups, whose replicas may be of different moments. Stateless.
 *
 * Invariant: pages are kept only if the key that their head names links to them, and each has the stamp that its parent
 * expects. So those of deleted collections and of unfinished imports are left out.
 */
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import { isHidden } from '@kvorum/common/internal';
import { fromBytes, SavedCollection, STAGING_SPACE } from '@kvorum/redis/internal';
import { Attachments } from '../../core/state/attachments/attachments.ts';
import type { Pace } from './pace.ts';
import type { ReplayedGroup } from './replayed-group.ts';

export interface Collections {
  /** The keys whose links have lost their pages. */
  readonly torn: readonly Uint8Array[];
  /** Whether the key belongs in the backup. */
  keeps(key: Uint8Array): boolean;
}

/** `names` must include every key whose value is a link, with one character per byte. */
export async function checkCollections(
  names: Iterable<string>,
  groupOf: (key: Uint8Array) => Pick<ReplayedGroup, 'get' | 'isComplete'> | undefined,
  pace: Pace,
): Promise<Collections> {
  const read = (name: string): string | undefined => {
    const key = mapKeyToBytes(name);
    const value = groupOf(key)?.get(key);
    return value && fromBytes(value);
  };
  const wholeIds = new Set<string>();
  const suspects: { key: Uint8Array; id: string }[] = [];
  for (const name of names) {
    const key = mapKeyToBytes(name);
    const value = groupOf(key)?.get(key);
    const linked = value && Attachments.linkedBy(value);
    if (value === undefined || linked === undefined || isStaging(key) || Attachments.at(key) !== undefined) continue;
    const { id, head } = linked;
    await pace(`checked ${wholeIds.size} large collections`);
    const collection = SavedCollection.open(fromBytes(value), read);
    if (collection?.key === name) {
      wholeIds.add(id);
      continue;
    }
    const isVoid = collection !== undefined || groupOf(head)?.get(head) === undefined;
    const wasVoidInCluster = isVoid && [key, head].every((each) => groupOf(each)?.isComplete === true);
    if (!wasVoidInCluster) suspects.push({ key, id });
  }
  return {
    torn: suspects.filter(({ id }) => !wholeIds.has(id)).map(({ key }) => key),
    keeps: (key) => {
      const id = Attachments.at(key)?.id;
      return id === undefined ? !isStaging(key) : wholeIds.has(id);
    },
  };
}

function isStaging(key: Uint8Array): boolean {
  return isHidden(key) && bytesToMapKey(key).startsWith(STAGING_SPACE);
}
