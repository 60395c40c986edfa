/** A place holds a series of backups. It is a folder, or a path in an S3 bucket. */
import { UsageError } from '../text/words.ts';

export interface StoredFile {
  readonly name: string;
  /** Changes whenever the file is written. */
  readonly stamp: string;
}

/** A write that is still running, or whose process was killed. */
export interface UnfinishedWrite {
  /** Begins as the name of its backup does, with the cluster and the sequence number. */
  readonly name: string;
  /** Whether it is too old to be running. */
  readonly isStale: boolean;
  discard(): Promise<void>;
}

/** Methods reject with a KvorumError or a UsageError that names the place. */
export interface Place {
  /** The path or URL of a file, as commands accept it. */
  locate(name: string): string;
  /** Lists the files whose names begin with `NAME_START`. */
  list(): Promise<StoredFile[]>;
  listUnfinished(): Promise<UnfinishedWrite[]>;
  read(name: string): AsyncIterable<Uint8Array>;
  /** The file appears only when it is complete. */
  write(name: string, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /** Succeeds also if the file is gone. */
  remove(name: string): Promise<void>;
}

/** The remedy for a full place. */
export const MAKE_ROOM = 'to make room, run "kvorum client prune DESTINATION --older-than DURATION"';

/** A fault of a folder's disk that can pass, such as a lack of space. */
export class DiskOutage extends UsageError {}

export class MissingFile extends UsageError {}
