/**
 * The value files of one version of a tree, open for reading. A set never changes; successive sets share their
 * descriptors.
 *
 * Invariants: the bytes of a file never change below the length that an open set has for it. A file that was shortened
 * never grows again.
 */
import { crc32 } from 'node:zlib';
import { CorruptRecord } from '../../../core/index.ts';
import type { StorageFiles, StorageView } from '../storage-files.ts';
import { numberedName } from '../storage-files.ts';
import type { BlockCache } from './block-cache.ts';
import { SharedFile } from './shared-file.ts';
import type { ValueReference } from './value-reference.ts';

/** The journal's record of a value file. */
export interface ValueFileSummary {
  readonly number: number;
  /** The file's length. No live record refers to anything beyond it. */
  readonly bytes: number;
}

export function valueFileName(number: number): string {
  return numberedName('values', number);
}

/** Returns the files with the lengths in `changed` applied. A length of 0 removes a file. */
export function withLengths(
  files: readonly ValueFileSummary[],
  changed: readonly ValueFileSummary[],
): ValueFileSummary[] {
  const lengths = new Map([...files, ...changed].map(({ number, bytes }) => [number, bytes]));
  return [...lengths].flatMap(([number, bytes]) => (bytes > 0 ? [{ number, bytes }] : []));
}

/**
 * Finds a truncated file at the start, rather than when a client first reads one of its values. Rejects with
 * CorruptRecord.
 */
export async function checkLengths(files: StorageFiles, summaries: readonly ValueFileSummary[]): Promise<void> {
  const names = await files.names();
  for (const { number, bytes } of summaries) {
    const name = valueFileName(number);
    if (!names.includes(name)) throw new CorruptRecord(`${files.pathOf(name)} is missing`);
    const size = await files.size(name);
    if (size < bytes) throw new CorruptRecord(`${files.pathOf(name)} is corrupt: it ends at offset ${size}`);
  }
}

class OpenFile extends SharedFile {
  readonly #number: number;
  readonly #view: StorageView;
  readonly #cache: BlockCache;

  constructor(files: StorageFiles, number: number, cache: BlockCache) {
    super();
    this.#number = number;
    this.#view = files.view(valueFileName(number));
    this.#cache = cache;
  }

  read(into: Uint8Array, offset: number): void {
    this.#view.read(into, offset);
  }

  protected close(): void {
    this.#cache.dropValueFile(this.#number);
    this.#view.close();
  }
}

export class ValueFiles extends SharedFile {
  readonly #files: StorageFiles;
  readonly #cache: BlockCache;
  readonly #open = new Map<number, OpenFile>();
  #summaries: readonly ValueFileSummary[] = [];

  /** Creates an empty set. */
  constructor(files: StorageFiles, cache: BlockCache) {
    super();
    this.#files = files;
    this.#cache = cache;
  }

  get summaries(): readonly ValueFileSummary[] {
    return this.#summaries;
  }

  get bytes(): number {
    return this.#summaries.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /**
   * The set that follows this one. A file that became shorter is opened again, so that `fileClosed` can tell its
   * readers apart. Throws CorruptRecord.
   */
  with(summaries: readonly ValueFileSummary[]): ValueFiles {
    const next = new ValueFiles(this.#files, this.#cache);
    next.#summaries = summaries;
    try {
      for (const { number, bytes } of summaries) {
        const isShortened = this.#summaries.some((each) => each.number === number && each.bytes > bytes);
        const shared = isShortened ? undefined : this.#open.get(number);
        next.#open.set(number, shared?.retain() ?? new OpenFile(this.#files, number, this.#cache));
      }
    } catch (error) {
      next.release();
      throw error;
    }
    return next;
  }

  /** Resolves when no set is left that has the file with this length or a former, smaller one. */
  fileClosed(number: number): Promise<void> {
    return this.#open.get(number)?.closed ?? Promise.resolve();
  }

  protected close(): void {
    for (const file of this.#open.values()) file.release();
  }

  /** Reads through the cache. Throws CorruptRecord, and may throw `COLD`. */
  get(reference: ValueReference): Uint8Array {
    return this.#cache.value(reference, (into) => this.read(reference, into));
  }

  /** Fills `into`, which has the value's length, and returns it. Throws like `get`. */
  read({ file, offset, checksum }: ValueReference, into: Uint8Array): Uint8Array {
    const open = this.#open.get(file);
    open?.read(into, offset);
    if (open !== undefined && crc32(into) === checksum) return into;
    const fault = open === undefined ? 'is not in the journal' : `is corrupt at offset ${offset}`;
    throw new CorruptRecord(`${this.#files.pathOf(valueFileName(file))} ${fault}`);
  }
}
