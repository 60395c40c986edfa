/** The interface through which a compaction in parts, or a garbage collection of value files, uses its tree. */
import type { RecordSpan } from '../../../core/index.ts';
import type { StorageFiles } from '../storage-files.ts';
import type { DiskTable } from './disk-table.ts';
import type { TableSummary } from './table-format.ts';
import type { TableWriter } from './table-writer.ts';
import type { TreeVersion } from './tree-version.ts';
import type { ValueFileSummary } from './value-files.ts';

/** Once the tree is closing, `isNeeded` and `awaitReaders` throw, which ends the work. */
export interface CompactionHost {
  readonly files: StorageFiles;
  version(): TreeVersion;
  /** False for an obsolete record. */
  isNeeded(record: RecordSpan): boolean;
  /** Returns how many bytes the next step may write. */
  measureScratchBytes(): Promise<number>;
  /** Throws NoRoom if a step that has written this many bytes must stop. */
  checkSpace(writtenBytes: number): void;
  /** Writes a table that is not part of the tree yet. */
  write(write: (writer: TableWriter) => Promise<void>): Promise<DiskTable>;
  open(summary: TableSummary): DiskTable;
  discard(table: DiskTable): Promise<void>;
  /**
   * Begins a journal with the files that `change` makes of the current ones. Rejects with NoRoom if nothing has
   * changed.
   */
  change(change: (version: TreeVersion) => TreeFiles): Promise<void>;
  /** Waits for the readers of a file, such as a backup: its bytes must not change under them. */
  awaitReaders(closed: Promise<void>): Promise<void>;
}

export interface TreeFiles {
  readonly tables: readonly DiskTable[];
  /** Default: unchanged. */
  readonly values?: readonly ValueFileSummary[] | undefined;
}
