/** What `reindex()` reports to its option `onProgress`, after each batch of records. */
export interface ReindexProgress {
  /** A run first checks all records. Only if something is wrong does it pass over them again, to repair it. */
  readonly phase: 'checking' | 'repairing';
  /** The number of records that this phase has handled. */
  readonly records: number;
  /** The number of records in the bucket. It is unknown while they are checked. */
  readonly total: number | undefined;
  /** The number of entries that have been written. */
  readonly written: number;
  /** The number of stale entries that have been deleted. */
  readonly deleted: number;
}
