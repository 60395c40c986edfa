/**
 * Frees the garbage of value files, in steps. A step copies the live values of some files to a new one, and writes a
 * table of their new references. That table shadows the former references, so no other table has to be rewritten. A
 * file whose live values do not fit into the free space is shortened from its end.
 *
 * Invariants: only a shadowed or obsolete record refers to bytes that are gone, and neither is ever read. The new table
 * lies directly above the tables that the collection began with, so it shadows no later commit.
 */
import { setImmediate } from 'node:timers/promises';
import type { RecordSpan } from '../../../core/index.ts';
import { CorruptRecord } from '../../../core/index.ts';
import { NoRoom } from '../disk-room.ts';
import type { CompactionHost } from './compaction-host.ts';
import type { DiskTable } from './disk-table.ts';
import { allKeys, merged } from './sorted-table.ts';
import { trimFile } from './table-tail.ts';
import type { ValueFiles, ValueFileSummary } from './value-files.ts';
import { valueFileName, withLengths } from './value-files.ts';
import { ValueReference } from './value-reference.ts';
import type { ValueWriter } from './value-writer.ts';

/**
 * The number of value files at which a collection merges all but the `VALUE_FILES_KEPT` largest. Each file takes a
 * descriptor.
 */
export const VALUE_FILES_MAX = 32;
const VALUE_FILES_KEPT = 24;
/** The most steps in which a file is moved. Each step reads all tables. */
const STEPS_MAX = 256;
/** The rest of the space of a step is for its table. */
const VALUE_SHARE_OF_STEP = 3 / 4;
const RECORDS_PER_TURN = 1000;
const BYTES_PER_TURN = 1024 * 1024;

/** The live values of a file. `bytes` is the end of the last one. */
class FileUse implements ValueFileSummary {
  readonly number: number;
  bytes = 0;
  liveBytes = 0;

  constructor(number: number) {
    this.number = number;
  }

  count({ length, end }: ValueReference): void {
    this.liveBytes += length;
    this.bytes = Math.max(this.bytes, end);
  }
}

function usesOf(files: readonly ValueFileSummary[]): Map<number, FileUse> {
  return new Map(files.map(({ number }) => [number, new FileUse(number)]));
}

/** Returns the files to empty, those with the least live data first. */
function filesToEmpty(
  files: readonly ValueFileSummary[],
  uses: ReadonlyMap<number, FileUse>,
  garbageShareMax: number,
): FileUse[] {
  const lengths = new Map(files.map(({ number, bytes }) => [number, bytes]));
  const sorted = [...uses.values()].sort((a, b) => a.liveBytes - b.liveBytes);
  const dense = sorted.filter(
    ({ number, liveBytes }) => liveBytes >= (1 - garbageShareMax) * (lengths.get(number) ?? 0),
  );
  const kept = dense.length < VALUE_FILES_MAX ? dense : dense.slice(-VALUE_FILES_KEPT);
  return sorted.filter((use) => !kept.includes(use));
}

export class ValueCollection {
  readonly #tree: CompactionHost;
  readonly #newest: DiskTable | undefined;
  readonly #output: ValueWriter;

  /** No merge may take the tree's tables while it runs. */
  constructor(tree: CompactionHost, output: ValueWriter) {
    this.#tree = tree;
    this.#newest = tree.version().tables[0];
    this.#output = output;
  }

  /**
   * Empties the files that have more than this share of garbage. No flush may append to any of `files`. May reject with
   * NoRoom.
   */
  async run(files: readonly ValueFileSummary[], garbageShareMax: number): Promise<void> {
    const uses = usesOf(files);
    await this.#eachLive((reference) => void uses.get(reference.file)?.count(reference));
    const chosen = filesToEmpty(files, uses, garbageShareMax);
    // Files without live values need no space to drop, and may free space for the others.
    const dead = chosen.filter(({ liveBytes }) => liveBytes === 0);
    if (dead.length > 0) await this.#publish([], dead);
    try {
      for (let left = chosen.slice(dead.length); left.length > 0;) left = await this.#step(left);
    } catch (error) {
      if (error instanceof NoRoom || error instanceof CorruptRecord)
        await this.#output.giveUp(this.#tree.version().values.summaries);
      throw error;
    } finally {
      await this.#output.close();
    }
  }

  /** Returns the files that are still to be emptied. */
  async #step(files: readonly FileUse[]): Promise<FileUse[]> {
    const [tree, output] = [this.#tree, this.#output];
    const cuts = await this.#plan(files);
    const rests = usesOf(files);
    const outputBytes = output.summary.bytes;
    let memory = new Uint8Array();
    const table = await tree.write(async (writer) => {
      await this.#eachLive((reference, record, values) => {
        if (reference.end <= (cuts.get(reference.file) ?? Infinity)) {
          rests.get(reference.file)?.count(reference);
          return undefined;
        }
        tree.checkSpace(output.summary.bytes - outputBytes);
        if (reference.length > memory.length) memory = new Uint8Array(reference.length);
        const value = values.read(reference, memory.subarray(0, reference.length));
        writer.add(output.add(record, value, reference.checksum));
        if (writer.hasPart) return writer.writePart();
        return output.hasPart ? output.writePart() : undefined;
      });
      await output.sync();
    });
    const tables = table.recordBytes > 0 ? [table] : [];
    if (tables.length === 0) await tree.discard(table);
    await this.#publish(
      tables,
      [...rests.values()].filter(({ number }) => cuts.has(number)),
    );
    return [...rests.values()].filter(({ number, bytes }) => bytes > 0 || !cuts.has(number));
  }

  /**
   * Takes as many of the first files as there is space for, or else the end of the first. Returns, per file, the offset
   * beyond which values move.
   */
  async #plan(files: readonly FileUse[]): Promise<ReadonlyMap<number, number>> {
    const cuts = new Map<number, number>();
    let spaceBytes = VALUE_SHARE_OF_STEP * (await this.#tree.measureScratchBytes());
    for (const { number, bytes, liveBytes } of files) {
      if (liveBytes > spaceBytes && cuts.size > 0) break;
      // Shortening a file with hard links would corrupt the copies.
      if (liveBytes > spaceBytes && !(await this.#tree.files.isShared(valueFileName(number)))) {
        if (spaceBytes < liveBytes / STEPS_MAX) throw new NoRoom('no space for a part of a value file');
        return cuts.set(number, bytes - spaceBytes);
      }
      cuts.set(number, 0);
      spaceBytes -= liveBytes;
    }
    return cuts;
  }

  /** Adds the tables to the tree, and frees what the files have beyond their new lengths. */
  async #publish(added: readonly DiskTable[], shortened: readonly ValueFileSummary[]): Promise<void> {
    const tree = this.#tree;
    const former = tree.version().values;
    try {
      await tree.change(({ tables, values }) => ({
        tables: tables.flatMap((each) => (each === this.#newest ? [...added, each] : [each])),
        values: withLengths(values.summaries, [...shortened, this.#output.summary]),
      }));
    } catch (error) {
      if (error instanceof NoRoom) for (const table of added) await tree.discard(table);
      throw error;
    }
    for (const { number, bytes } of shortened) {
      if (bytes > 0) await tree.awaitReaders(former.fileClosed(number));
      await (bytes > 0 ? trimFile(tree.files, valueFileName(number), bytes) : tree.files.remove(valueFileName(number)));
    }
  }

  /** Visits the references that a read can return, in the order of their keys. */
  async #eachLive(
    visit: (reference: ValueReference, record: RecordSpan, values: ValueFiles) => Promise<void> | undefined,
  ): Promise<void> {
    const version = this.#tree.version();
    let [records, bytes] = [0, 0];
    const count = ({ start, end }: RecordSpan): void => {
      records += 1;
      bytes += end - start;
    };
    const release = version.retain();
    try {
      for (const record of merged(
        version.all.map((table) => table.inOrder(allKeys, false)),
        false,
        count,
      )) {
        const reference = this.#tree.isNeeded(record) ? ValueReference.of(record) : undefined;
        const writing = reference && visit(reference, record, version.values);
        if (writing !== undefined) await writing;
        count(record);
        if (records < RECORDS_PER_TURN && bytes < BYTES_PER_TURN) continue;
        await setImmediate();
        [records, bytes] = [0, 0];
      }
    } finally {
      release();
    }
  }
}
