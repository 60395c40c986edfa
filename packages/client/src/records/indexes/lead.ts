/** What a look-up finds before it reads records. Stateless. */
import type { IndexEntry } from '@kvorum/common/internal';
import { textDecoder } from '../../calls/boundary/results.ts';
import type { Scanned } from '../../keys/reads/scan.ts';
import type { Found } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

/** An entry or a candidate: a reason to read a record. */
export interface Lead {
  readonly entryKey: string;
  /** The record's key within the bucket. */
  readonly key: string;
  readonly entry?: Scanned<IndexEntry> | undefined;
  /** The record as a scan for a unique value has seen it. The value may have moved on since. */
  readonly seen?: Found | undefined;
}

export function leadOf(index: StoredIndex, entry: Scanned<IndexEntry>): Lead {
  return { entryKey: textDecoder.decode(entry.key), key: index.holderIn(entry.holder), entry };
}
