/** The calls between the main thread and the tree's thread. All arguments and results are plain data. */
import type { Generations } from '../generations.ts';
import type { Garbage } from '../lsm-tree/garbage.ts';
import type { TreeOptions } from '../lsm-tree/lsm-tree.ts';
import type { ScrubStep, ValueLengths } from '../lsm-tree/scrub-version.ts';
import type { TableSummary } from '../lsm-tree/table-format.ts';
import type { IndexDirectory } from '../lsm-tree/table-index.ts';
import type { ValueFileSummary } from '../lsm-tree/value-files.ts';
import type { TreeSpace } from '../volume.ts';
import type { SentError } from './sent-error.ts';

/** Calls to the tree's thread. */
export interface TreeCalls {
  open(directory: string, options: Pick<TreeOptions, 'memoryBytesMax'>, garbageBytesMax: number): Promise<void>;
  /** Adds blocks of records to the next commit. They need not be sorted. */
  stage(blocks: readonly Uint8Array[]): void;
  /**
   * Both calls commit the staged records, followed by these blocks. The staged records are consumed even if the call
   * rejects.
   */
  commit(blocks: readonly Uint8Array[]): Promise<void>;
  commitInOrder(blocks: readonly Uint8Array[]): Promise<void>;
  /** Like `lookUpIn`, for keys that all lack this prefix. */
  lookUp(prefix: Uint8Array, keys: Uint8Array, bytesMax: number): Uint8Array;
  estimateGarbage(): Promise<{ readonly garbage: Garbage; readonly live: readonly LiveSample[] }>;
  compact(liveBytes: number, garbageShareMax?: number, isThorough?: boolean): Promise<void>;
  scrub(from: Uint8Array, lengths: ValueLengths | undefined): Promise<ScrubStep>;
  /** The mirror has closed this table or set of value files. */
  release(id: number): void;
  /** Only exchanges the states. */
  poll(): void;
  close(): Promise<void>;
}

/** Calls to the main thread. */
export interface HostCalls {
  publish(version: PublishedVersion): void;
  measure(): Promise<void>;
  reportDamage(error: SentError): void;
  fail(error: SentError): void;
}

/**
 * Goes with every message of the main thread. Stale generations only make a compaction keep more: a generation that is
 * obsolete never becomes live, and the records of a new one arrive together with a state that has it.
 */
export interface HostState {
  readonly generations: Generations;
  readonly space: SpaceFigures | undefined;
  readonly separatedBytesMin: number;
}

export type SpaceFigures = Omit<TreeSpace, 'measure'>;

/** Goes with every message of the tree's thread. */
export interface TreeState {
  readonly isCompacting: boolean;
  readonly awaitsReaders: boolean;
  readonly committedBytes: number;
}

export interface LiveSample {
  readonly key: Uint8Array;
  /** The live data that the sample represents. */
  readonly bytes: number;
}

/**
 * Each part has an id of its own, because a shortened table keeps its number. A part that the previous version had is
 * only its id.
 */
export interface PublishedVersion {
  readonly recent: readonly PublishedPart<Uint8Array>[];
  readonly tables: readonly PublishedPart<PublishedTable>[];
  readonly values: PublishedPart<readonly ValueFileSummary[]>;
}

export interface PublishedPart<Content> {
  readonly id: number;
  readonly content?: Content;
}

export interface PublishedTable {
  readonly summary: TableSummary;
  readonly directory: IndexDirectory;
}
