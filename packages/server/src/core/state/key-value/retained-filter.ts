/** Hides the retained pages of deleted collections from backups, and from the count before a restore. Stateless. */
import type { KeyRange, OrderedRecords, Version } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import {
  attachmentIdOf,
  isOfKind,
  keyOfId,
  RETENTION_RECORDS,
  retentionKeyOf,
  SAVED_HIDDEN_KEYS,
} from '@kvorum/common/internal';
import { isInRange } from '../../storage/key-order.ts';

type Keys = Pick<OrderedRecords, 'get'>;

/** Whether a scan reads the hidden keys that backups carry. Only the end is the same for all its pages. */
export function readsSavedKeys({ end }: KeyRange): boolean {
  return end !== undefined && equalBytes(end, SAVED_HIDDEN_KEYS.end as Uint8Array);
}

/** Whether a collection has a head or an owner. A revert brings both back, and leaves the retention record behind. */
export function isInUse(keys: Keys, id: string): boolean {
  return keys.get(keyOfId('attachment', id)) !== undefined || keys.get(keyOfId('owner', id)) !== undefined;
}

/** The version of the retention record that the key is, or that has retained this version of a page. */
export function retentionVersionOf(keys: Keys, key: Uint8Array, version: Version): Version | undefined {
  if (isInRange(RETENTION_RECORDS, key)) return version;
  const id = isOfKind(key, 'attachment') ? attachmentIdOf(key) : undefined;
  const record = id === undefined ? undefined : keys.get(retentionKeyOf(id));
  return record !== undefined && version <= record.version ? record.version : undefined;
}

/** Returns a test for the keys of one scan. It reads nothing for a collection whose head it sees first. */
export function retainedPageTest(keys: Keys): (key: Uint8Array) => boolean {
  let currentId: string | undefined;
  let isRetained = false;
  return (key) => {
    const id = isOfKind(key, 'attachment') ? attachmentIdOf(key) : undefined;
    if (id === undefined) return false;
    if (id !== currentId) {
      const isHead = equalBytes(key, keyOfId('attachment', id));
      isRetained = !isHead && keys.get(retentionKeyOf(id)) !== undefined && !isInUse(keys, id);
      currentId = id;
    }
    return isRetained;
  };
}
