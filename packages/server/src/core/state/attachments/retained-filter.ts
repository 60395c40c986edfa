/** Hides the retained pages of deleted collections from backups, and from the count before a restore. Stateless. */
import type { KeyRange, OrderedRecords, Version } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import type { KeyVersion } from '@kvorum/common/internal';
import { RETENTION_RECORDS, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { isInRange } from '../../storage/key-order.ts';
import { Attachments, isAttachment } from './attachments.ts';

type Keys = Pick<OrderedRecords, 'get'>;

/** Whether a scan reads the hidden keys that backups carry. Only the end is the same for all its pages. */
export function readsSavedKeys({ end }: KeyRange): boolean {
  return end !== undefined && equalBytes(end, SAVED_HIDDEN_KEYS.end as Uint8Array);
}

/** The version of the retention record that the key is, or that has retained this version of a page. */
export function retentionVersionOf(keys: Keys, key: Uint8Array, version: Version): Version | undefined {
  if (isInRange(RETENTION_RECORDS, key)) return version;
  const pages = isAttachment(key) ? Attachments.at(key) : undefined;
  const record = pages && keys.get(pages.retentionRecord);
  return record !== undefined && version <= record.version ? record.version : undefined;
}

/** Returns a test for the keys of one scan. It reads nothing for a collection whose head it sees first. */
export function retainedPageTest(keys: Keys): (key: Uint8Array) => boolean {
  return perCollection(
    (pages, first) =>
      !equalBytes(first, pages.head) && keys.get(pages.retentionRecord) !== undefined && !pages.isInUse(keys),
  );
}

/** Returns a filter for all entries of a group, in key order. It also drops the pages that a fence has discarded. */
export function withoutRetainedPages(discardedBefore: Version): (entry: KeyVersion) => boolean {
  const isRetained = perCollection((pages, first) => equalBytes(first, pages.retainedHead));
  return ({ key, version }) => !isAttachment(key) || (version >= discardedBefore && !isRetained(key));
}

/** Returns a test of keys, which judges all pages of a collection by the first one that it sees. */
function perCollection(judge: (pages: Attachments, first: Uint8Array) => boolean): (key: Uint8Array) => boolean {
  let currentId: string | undefined;
  let verdict = false;
  return (key) => {
    const pages = isAttachment(key) ? Attachments.at(key) : undefined;
    if (pages === undefined) return false;
    if (pages.id !== currentId) verdict = judge(pages, key);
    currentId = pages.id;
    return verdict;
  };
}
