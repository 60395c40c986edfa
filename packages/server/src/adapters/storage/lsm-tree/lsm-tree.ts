/**
 * An ordered key-value store on disk: a log-structured merge-tree (O'Neil, Cheng, Gawlick and O'Neil, 1996). Recent
 * writes are in memory and in the journal. The rest is in immutable tables, which are merged into larger ones in the
 * background. A large value is written once, to a value file, and merges copy a reference to it (Lu et al., "WiscKey",
 * 2016).
 *
 * Every checksum is stored apart from the bytes that it covers, so corruption never appears as a value or an absent
 * key. The exception is a zeroed end of the journal, which looks like a torn write. For the applied state, the WAL
 * either still has those entries or reveals the gap.
 *
 * The libraries for Node.js did not fit. lmdb 3.5 and classic-level 3.0 were slower at synced random writes, and
 * sometimes returned wrong results from corrupted pages. The bindings of RocksDB needed Node.js 22, or lacked platforms
 * and did not sync.
 *
 * State: the tables, the newest first, the value files, and the journal, which names both. Invariants: a commit is on
 * disk as a whole before any read sees it; a reader keeps seeing the version that it started with; a file that the
 * journal does not name is not needed.
 */
import type { KeyRange } from '@kvorum/common';
import type { RecordSpan, StateRecord, StateSnapshot } from '../../../core/index.ts';
import { CorruptRecord, inOneOrder } from '../../../core/index.ts';
import type { Seeker } from '../../../core/storage/look-up.ts';
import { NoRoom } from '../disk-room.ts';
import type { StorageFiles } from '../storage-files.ts';
import type { TreeSpace } from '../volume.ts';
import type { Block } from './block.ts';
import { blockInOrder, blockOf } from './block.ts';
import { BlockCache } from './block-cache.ts';
import { mergeTables, tablesToMerge } from './compaction.ts';
import type { CompactionHost } from './compaction-host.ts';
import type { TableCaches } from './disk-table.ts';
import { DiskTable } from './disk-table.ts';
import type { Garbage } from './garbage.ts';
import { bytesOf, estimateGarbage, referencedBytesOf } from './garbage.ts';
import type { StoredJournal } from './journal.ts';
import { Journal, journalsIn, readJournal, secureJournal } from './journal.ts';
import { PageCache } from './page-cache.ts';
import { RunningMerges } from './running-merges.ts';
import type { ScrubStep, ValueLengths } from './scrub-version.ts';
import { scrubVersion } from './scrub-version.ts';
import { Serial } from './serial.ts';
import type { SortedTable } from './sorted-table.ts';
import { allKeys, merged } from './sorted-table.ts';
import { survivingKeys } from './surviving-keys.ts';
import { fileBytesOf, tableName } from './table-format.ts';
import { shortenTable } from './table-shortening.ts';
import { trimFile, trimTable } from './table-tail.ts';
import { TableWriter } from './table-writer.ts';
import type { PinnedVersion } from './tree-version.ts';
import { TreeVersion } from './tree-version.ts';
import { VALUE_FILES_MAX, ValueCollection } from './value-collection.ts';
import type { ValueFileSummary } from './value-files.ts';
import { checkLengths, valueFileName, ValueFiles, withLengths } from './value-files.ts';
import { ValueWriter, writeRecords } from './value-writer.ts';

export interface TreeOptions {
  /** Returns a random 32-bit number. */
  readonly newId: () => number;
  /** The limit on the records that are not in a table yet. */
  readonly memoryBytesMax: number;
  /** The size of the block cache. Index pages take up to half as much again. */
  readonly cacheBytesMax: number;
  /** Identifies the records that will never be read again, which compactions drop. */
  readonly isObsolete: (record: RecordSpan) => boolean;
  /** Called when a merge has failed for another reason than disk space. Nothing more may be written then. */
  readonly onFailure: (error: Error) => void;
  /** Called instead of `onFailure` when a merge has met a damaged file. The tree goes on without that merge. */
  readonly onDamage?: ((error: Error) => void) | undefined;
  /** Bounds the compactions. Default: there is space for any. */
  readonly space?: TreeSpace | undefined;
  /** The size from which a flush writes a value to a value file. Default: it never does. */
  readonly separatedBytesMin?: (() => number) | undefined;
  /** Whether a truncated value file fails only the reads of its lost values. Default: the tree does not open. */
  readonly allowsTruncatedValues?: boolean | undefined;
  /**
   * Gets each version, from the first one on. Until it resolves, the tree makes no other version and removes no file of
   * this one.
   */
  readonly onVersion?: (version: TreeVersion) => Promise<void>;
}

/** The number of tables waiting for a compaction at which commits wait until a running one has ended. */
const WAITING_TABLES_MAX = 26;
/** The size ratio from which the previous block in memory is too large to be merged with a commit's block. */
const MEMORY_RATIO = 4;
/**
 * The minimum size of a journal, as a share of `memoryBytesMax`. Replacing a smaller one every few records would
 * amplify writes.
 */
const JOURNAL_PART_MIN = 1 / 16;
/** The share of `memoryBytesMax` above which a sorted commit skips the journal, and is written directly as a table. */
const JOURNAL_PART_MAX = 1 / 4;

/**
 * Flushes append to a value file until it reaches this multiple of `memoryBytesMax` and this share of all values. That
 * keeps the files few.
 */
const VALUE_FILE_MIN = { ofMemory: 32, ofValues: 1 / 8 };

/** With more tables, a compaction in parts ends by merging neighbours. */
const TABLES_MAX = 48;

/** The names of the tree's files. The directory may hold others, such as lost+found. */
const OWN_NAME = /^(?:journal-|table-|values-|fresh$)/;

export class LsmTree {
  readonly #files: StorageFiles;
  readonly #options: TreeOptions;
  readonly #caches: TableCaches;
  #version: TreeVersion;
  #journal: Journal | undefined;
  /** The number of the next file. */
  #nextNumber: number;
  /** Serializes everything that replaces `#recent`: commits, and the flush before a full compaction. */
  readonly #commits = new Serial();
  readonly #journalWrites = new Serial();
  /** Set once a write of the journal has failed. */
  #journalFailure: Error | undefined;
  #committedBytes = 0;
  readonly #merges = new RunningMerges<DiskTable>();
  /** The tables of the merges that have met damage. Merges by size take only newer ones. */
  readonly #unmergeable = new WeakSet<DiskTable>();
  readonly #compactions = new Serial();
  readonly #host: CompactionHost;
  /**
   * While tables are compacted in parts or values are collected: the number of a table. Merges take only newer ones.
   */
  #fence: number | undefined;
  /** The writer of the value file that flushes append to. */
  #valueWriter: ValueWriter | undefined;
  /** The journal that the tree was opened with, if there was no space for a new one. */
  #formerJournal: string | undefined;
  #isClosed = false;
  /** Ends the wait for the readers of a table. */
  #stopWaiting: (() => void) | undefined;

  private constructor(files: StorageFiles, options: TreeOptions, nextNumber: number, stored?: StoredJournal) {
    this.#files = files;
    this.#options = options;
    this.#caches = { blocks: new BlockCache(options.cacheBytesMax), pages: new PageCache(options.cacheBytesMax / 2) };
    this.#nextNumber = nextNumber;
    const tables = (stored?.tables ?? []).map((summary) => new DiskTable(files, summary, this.#caches));
    const values = new ValueFiles(files, this.#caches.blocks).with(stored?.values ?? []);
    this.#version = new TreeVersion([blockOf(stored?.records ?? [])], tables, values);
    this.#host = this.#newHost();
  }

  /** Opens the tree for reading and writing. Rejects with CorruptRecord. */
  static async open(files: StorageFiles, options: TreeOptions): Promise<LsmTree> {
    const tree = await LsmTree.view(files, options);
    await tree.#beginJournal(tree.#recent(), tree.#tables()).catch(async (error: unknown) => {
      const newest = error instanceof NoRoom ? Math.max(0, ...journalsIn(await files.names())) : 0;
      if (newest === 0) throw error;
      // Reads need no new journal, and the first commit begins one.
      tree.#formerJournal = await secureJournal(files, newest);
      await options.onVersion?.(tree.#version);
    });
    for (const { summary } of tree.#tables()) await trimTable(files, summary);
    const values = tree.#version.values.summaries;
    for (const { number, bytes } of values) await trimFile(files, valueFileName(number), bytes);
    const needed = new Set([
      tree.#journal?.name ?? tree.#formerJournal,
      ...tree.#tables().map(({ summary }) => tableName(summary.number)),
      ...values.map(({ number }) => valueFileName(number)),
    ]);
    // Removes the files that the previous process left behind.
    for (const name of await files.names()) if (OWN_NAME.test(name) && !needed.has(name)) await files.remove(name);
    return tree;
  }

  /** Opens the tree for reading only, which is possible while another process writes. Rejects with CorruptRecord. */
  static async view(files: StorageFiles, options: TreeOptions): Promise<LsmTree> {
    const names = await files.names();
    const newest = Math.max(0, ...journalsIn(names));
    if (newest > 0) {
      const stored = await readJournal(files, newest);
      if (options.allowsTruncatedValues !== true) await checkLengths(files, stored.values);
      const last = Math.max(newest, ...stored.tables.map(({ number }) => number));
      return new LsmTree(files, options, last + 1, stored);
    }
    if (names.some((name) => /^(?:table|values)-/.test(name))) {
      throw new CorruptRecord(`the journal in ${files.pathOf('')} is missing`);
    }
    return new LsmTree(files, options, 1);
  }

  /** The space that all records take, garbage included. */
  get bytes(): number {
    return this.#version.bytes;
  }

  get isCompacting(): boolean {
    return this.#merges.size > 0 || this.#fence !== undefined;
  }

  /** Whether a compaction waits until the readers of a file have closed it. */
  get awaitsReaders(): boolean {
    return this.#stopWaiting !== undefined;
  }

  /** About how much was committed since the tree was opened. */
  get committedBytes(): number {
    return this.#committedBytes;
  }

  /** Throws CorruptRecord. */
  get(key: Uint8Array): Uint8Array | undefined {
    return this.#version.get(key);
  }

  /** Reads the keys with this prefix in ascending order, within this turn. */
  seeker(prefix: Uint8Array): Seeker {
    return this.#version.seeker(prefix);
  }

  /** Reads a range as it is now, regardless of later writes. */
  snapshot(range: KeyRange, reverse: boolean): StateSnapshot {
    return this.#version.snapshot(range, reverse);
  }

  /** Lists the keys outside corrupt blocks. The tree must not change meanwhile. */
  survivingKeys(range: KeyRange, onLost: (range: KeyRange) => void): Iterable<Uint8Array> {
    return survivingKeys(this.#version, range, onLost);
  }

  /** Like `snapshot`, for any number of reads. */
  pin(): PinnedVersion {
    return this.#version.pin();
  }

  /**
   * Commits the records atomically, after all earlier commits. They are on disk when this resolves. After NoRoom,
   * nothing has changed, and the commit can be retried.
   */
  async commit(records: readonly StateRecord[]): Promise<void> {
    // An empty commit writes nothing. Callers submit one to learn that their earlier commits are done.
    if (records.length > 0) await this.#commits.run(() => this.#commit(blockOf(records)));
  }

  /**
   * Like `commit`, for records that are sorted by key, without duplicates. They are iterated while they are written.
   */
  commitInOrder(records: Iterable<RecordSpan>): Promise<void> {
    return this.#commits.run(() => this.#commitInOrder(records));
  }

  async #commitInOrder(records: Iterable<RecordSpan>): Promise<void> {
    const journalBytesMax = this.#options.memoryBytesMax * JOURNAL_PART_MAX;
    const all = records[Symbol.iterator]();
    const first = blockInOrder(beginningOf(all, journalBytesMax));
    if (first.bytes.length <= journalBytesMax) {
      await this.#commit(first);
      return;
    }
    const others = { [Symbol.iterator]: () => all };
    await this.#moveToDisk([inOneOrder(recordsOf(first), others), ...this.#recent().map(recordsOf)]);
  }

  async #commit(block: Block): Promise<void> {
    const all = [block, ...this.#recent()];
    if (all.reduce((sum, { bytes }) => sum + bytes.length, 0) > this.#options.memoryBytesMax) {
      await this.#moveToDisk(all.map(recordsOf));
      return;
    }
    const recent = joined(all);
    this.#committedBytes += block.recordBytes;
    await this.#writeJournal(async () => {
      if ((await this.#journal?.append(block)) === true) await this.#hold(recent, this.#tables());
      else await this.#beginJournal(recent, this.#tables());
    });
  }

  /** Verifies the files for some keys from `from` on. A pass begins with the empty key. Rejects with CorruptRecord. */
  async scrub(from: Uint8Array, lengths?: ValueLengths): Promise<ScrubStep> {
    const files = this.#files;
    if (from.length === 0) {
      await this.#journalWrites.run(async () => {
        await this.#journal?.verify(files);
        await checkLengths(files, this.#version.values.summaries);
      });
    }
    const view: StorageFiles['view'] = (name) => files.view(name, { isDirect: true });
    const covered = lengths ?? new Map(this.#version.values.summaries.map(({ number, bytes }) => [number, bytes]));
    return scrubVersion({ ...files, view }, this.#version, from, covered, this.#options.isObsolete);
  }

  /** Rejects with CorruptRecord. */
  async estimateGarbage(onLive?: (record: RecordSpan, bytes: number) => void): Promise<Garbage> {
    const { all, tables, values } = this.#version;
    const release = this.#version.retain();
    try {
      const garbage = await estimateGarbage(all, this.#options.isObsolete, onLive);
      // Negative while shadowed records refer to values that a collection has freed.
      const unreferencedBytes = values.bytes - referencedBytesOf(tables);
      const unusedBytes = tables.reduce((sum, { holeBytes }) => sum + holeBytes, unreferencedBytes);
      return { ...garbage, bytes: Math.max(0, garbage.bytes + unusedBytes) };
    } finally {
      release();
    }
  }

  /**
   * Rewrites everything committed so far without garbage: as one table if there is space for `liveBytes`, otherwise in
   * parts. A value file stays unless it has more than `garbageShareMax` of garbage. A compaction in parts skips the
   * tables with little garbage, unless it `isThorough`. Reads and commits go on meanwhile. May reject with NoRoom.
   */
  compact(liveBytes = this.bytes, garbageShareMax = 0, isThorough = false): Promise<void> {
    const compactTables = (): Promise<void> =>
      Math.min(liveBytes, bytesOf(this.#version.all)) > this.#scratchBytes()
        ? this.#compactInParts(isThorough)
        : this.#compactAtOnce();
    return this.#compactions.run(async () => {
      // The flush comes first, because it also moves obsolete values to a value file.
      if (isThorough) await this.#emptyJournal();
      await this.#collectValues(garbageShareMax).catch(async (error: unknown) => {
        // The tables may free the space for the next attempt.
        if (error instanceof NoRoom) await compactTables();
        throw error;
      });
      await compactTables();
    });
  }

  async #compactAtOnce(): Promise<void> {
    // A few tombstones in memory can shadow most of the tables.
    await this.#emptyJournal();
    while (this.#merges.size > 0) await this.#merges.next();
    if (!this.#isClosed && this.#tables().length > 0) await this.#startMerge(this.#tables());
  }

  #emptyJournal(): Promise<void> {
    return this.#commits.run(async () => {
      if (!this.#isClosed && bytesOf(this.#recent()) > 0) await this.#moveToDisk(this.#recent().map(recordsOf));
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#stopWaiting?.();
    await this.#compactions.drained();
    await this.#commits.drained();
    while (this.#merges.size > 0) await this.#merges.next();
    await this.#journalWrites.drained();
    await this.#journal?.close();
    await this.#sealValues();
    for (const each of [...this.#tables(), this.#version.values]) each.release();
  }

  /** Flushes the sources, given newest first, to a new table. */
  async #moveToDisk(recent: readonly Iterable<RecordSpan>[]): Promise<void> {
    while (this.#merges.size > 0 && this.#merges.freeOf(this.#tables()).length >= WAITING_TABLES_MAX)
      await this.#merges.next();
    const { values: former } = this.#version;
    const values = (this.#valueWriter ??= this.#newValueWriter());
    try {
      const table = await this.#write((writer) =>
        writeRecords(merged(recent, false), writer, values, this.#valueBytesMin()),
      );
      await this.#take(table, () =>
        this.#beginJournal(
          [],
          [table, ...this.#tables()],
          withLengths(this.#version.values.summaries, [values.summary]),
        ),
      );
      this.#committedBytes += table.recordBytes + table.referencedBytes;
    } catch (error) {
      this.#valueWriter = undefined;
      // After another error, the next start may read the new journal.
      await (error instanceof NoRoom ? values.giveUp(this.#version.values.summaries) : values.close());
      throw error;
    }
    const { ofMemory, ofValues } = VALUE_FILE_MIN;
    if (values.summary.bytes >= Math.max(ofMemory * this.#options.memoryBytesMax, ofValues * former.bytes))
      await this.#sealValues();
    this.#mergeTables();
    if (this.#version.values.summaries.length > Math.max(VALUE_FILES_MAX, former.summaries.length))
      this.#inBackground(this.#compactions.run(() => this.#joinValueFiles()));
  }

  async #joinValueFiles(): Promise<void> {
    if (this.#version.values.summaries.length > VALUE_FILES_MAX) await this.#collectValues(1);
  }

  #newValueWriter(): ValueWriter {
    return new ValueWriter(this.#files, () => this.#takeNumber());
  }

  /** The next flush begins a new value file. */
  async #sealValues(): Promise<void> {
    const writer = this.#valueWriter;
    // The field is cleared first, because closing may fail, and a closed writer would create its file again.
    this.#valueWriter = undefined;
    await writer?.close();
  }

  #takeNumber(): number {
    this.#nextNumber += 1;
    return this.#nextNumber - 1;
  }

  async #write(write: (writer: TableWriter) => Promise<void>): Promise<DiskTable> {
    const writer = await TableWriter.create(this.#files, this.#takeNumber());
    let table: DiskTable | undefined;
    try {
      await write(writer);
      table = new DiskTable(this.#files, await writer.finish(), this.#caches);
      await table.loadIndex();
      return table;
    } catch (error) {
      table?.release();
      await writer.giveUp();
      throw error;
    }
  }

  #valueBytesMin(): number {
    return this.#options.separatedBytesMin?.() ?? Infinity;
  }

  #scratchBytes(): number {
    return this.#options.space?.scratchBytes ?? Infinity;
  }

  /** Returns as many of the first tables as there is space to merge, stopping at the fence. */
  #mergeable(tables: readonly DiskTable[]): readonly DiskTable[] {
    let spaceBytes = this.#scratchBytes();
    const end = tables.findIndex(({ summary }) => {
      spaceBytes -= fileBytesOf(summary);
      return spaceBytes < 0 || summary.number === this.#fence;
    });
    return end < 0 ? tables : tables.slice(0, end);
  }

  #mergeTables(): void {
    if (this.#merges.isFull || this.#isClosed) return;
    const free = this.#merges.freeOf(this.#tables());
    const end = free.findIndex((table) => this.#unmergeable.has(table));
    const count = tablesToMerge(
      this.#mergeable(end < 0 ? free : free.slice(0, end)).map(({ recordBytes }) => recordBytes),
    );
    if (count > 0) this.#inBackground(this.#startMerge(this.#tables().slice(0, count)));
  }

  #inBackground(work: Promise<void>): void {
    work.catch((error: unknown) => {
      // If the disk is full, the next flush makes another attempt.
      if (error instanceof NoRoom) return;
      const { onFailure, onDamage = onFailure } = this.#options;
      if (error instanceof CorruptRecord) onDamage(error);
      else onFailure(error as Error);
    });
  }

  /** None of the tables may be in another merge. Closing the tree aborts it without an error. */
  async #startMerge(tables: readonly DiskTable[]): Promise<void> {
    const merge = this.#merge(tables);
    this.#merges.add(tables, merge, () => this.#mergeTables());
    await merge.catch((error: unknown) => {
      if (error instanceof CorruptRecord) for (const table of tables) this.#unmergeable.add(table);
      if (!(error instanceof Closed)) throw error;
    });
  }

  async #merge(tables: readonly DiskTable[]): Promise<void> {
    const hasOldest = tables.at(-1) === this.#tables().at(-1);
    const table = await this.#write((writer) =>
      mergeTables(tables, writer, (record) => {
        const isNeeded = this.#host.isNeeded(record);
        this.#host.checkSpace(writer.bytes);
        // A merge that includes the oldest table drops tombstones, since nothing is left for them to hide.
        return isNeeded && !(hasOldest && record.isRemoved);
      }),
    );
    await this.#take(table, async () => {
      // Newer tables may have been added during the merge.
      const from = this.#tables().indexOf(tables[0] as DiskTable);
      const others = this.#tables().slice(from + tables.length);
      await this.#beginJournal(this.#recent(), [...this.#tables().slice(0, from), table, ...others]);
    });
    for (const { summary } of tables) await this.#files.remove(tableName(summary.number));
    for (const each of tables) each.release();
    await this.#options.space?.measure();
  }

  /** Goes from the oldest table to the newest, because a tombstone can go only after the values that it hides. */
  async #compactInParts(isThorough: boolean): Promise<void> {
    // The table that a running merge makes may have garbage too.
    while (isThorough && this.#merges.size > 0) await this.#merges.next();
    await this.#behindFence(async () => {
      for (const { summary } of [...this.#tables()].reverse()) {
        this.#fence = summary.number;
        while (this.#merges.size > 0) await this.#merges.next();
        if (!this.#isClosed) await shortenTable(this.#host, summary.number, isThorough);
      }
    });
    await this.#joinNeighbours();
  }

  /**
   * Runs work that sets the fence, and clears the fence afterwards. Closing the tree aborts the work without an error.
   */
  async #behindFence(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (!(error instanceof Closed)) throw error;
    } finally {
      this.#fence = undefined;
    }
  }

  async #collectValues(garbageShareMax: number): Promise<void> {
    if (this.#version.values.summaries.length === 0) return;
    let sealed: readonly ValueFileSummary[] = [];
    await this.#commits.run(async () => {
      await this.#sealValues();
      sealed = this.#version.values.summaries;
    });
    await this.#behindFence(async () => {
      while (this.#merges.size > 0) await this.#merges.next();
      if (this.#isClosed) return;
      this.#fence = this.#tables()[0]?.summary.number;
      await new ValueCollection(this.#host, this.#newValueWriter()).run(sealed, garbageShareMax);
    });
  }

  /** Keeps the remains of old tables from piling up on a volume that never has space to merge them all. */
  async #joinNeighbours(): Promise<void> {
    for (let older = 0; this.#tables().length > Math.max(TABLES_MAX, older) && !this.#isClosed; older += 1) {
      while (this.#merges.size > 0) await this.#merges.next();
      const run = this.#mergeable([...this.#tables()].reverse().slice(older));
      if (run.length > 1) await this.#startMerge([...run].reverse());
    }
  }

  #newHost(): CompactionHost {
    return {
      files: this.#files,
      version: () => this.#version,
      isNeeded: (record) => {
        if (this.#isClosed) throw new Closed();
        return !this.#options.isObsolete(record);
      },
      measureScratchBytes: async () => {
        await this.#options.space?.measure();
        return this.#scratchBytes();
      },
      checkSpace: (writtenBytes) => {
        const { space } = this.#options;
        if (space !== undefined && writtenBytes > space.reserveBytes / 2 && space.headroomBytes < 0)
          throw new NoRoom('a large compaction must not use the reserve');
      },
      write: (write) => this.#write(write),
      open: (summary) => new DiskTable(this.#files, summary, this.#caches),
      discard: (table) => this.#discard(table),
      change: (change) =>
        this.#writeJournal(() => {
          const { tables, values } = change(this.#version);
          return this.#beginJournal(this.#recent(), tables, values);
        }),
      awaitReaders: async (closed) => {
        await new Promise<void>((resolve) => {
          this.#stopWaiting = resolve;
          if (this.#isClosed) resolve();
          void closed.then(resolve);
        });
        this.#stopWaiting = undefined;
        if (this.#isClosed) throw new Closed();
      },
    };
  }

  async #discard(table: DiskTable): Promise<void> {
    table.release();
    await this.#files.remove(tableName(table.summary.number));
  }

  /** Begins a journal that names these files. Once this resolves, they are the tree. */
  async #beginJournal(
    recent: readonly Block[],
    tables: readonly DiskTable[],
    values = this.#version.values.summaries,
  ): Promise<Journal> {
    const before = this.#journal;
    const number = this.#takeNumber();
    const { newId, memoryBytesMax } = this.#options;
    const journal = await Journal.begin(
      this.#files,
      { number, log: newId(), bytesMin: Math.ceil(memoryBytesMax * JOURNAL_PART_MIN) },
      { tables: tables.map(({ summary }) => summary), values },
      blockInOrder(merged(recent.map(recordsOf), false)),
    );
    this.#journal = journal;
    const former = this.#version.values;
    await this.#hold(recent, tables, former.with(values));
    former.release();
    await before?.remove(this.#files);
    if (before === undefined && this.#formerJournal !== undefined) await this.#files.remove(this.#formerJournal);
    return journal;
  }

  /** Publishes the version that reads see from now on. */
  async #hold(recent: readonly Block[], tables: readonly DiskTable[], values = this.#version.values): Promise<void> {
    this.#version = new TreeVersion(recent, tables, values);
    await this.#options.onVersion?.(this.#version);
  }

  #recent(): readonly Block[] {
    return this.#version.recent;
  }

  #tables(): readonly DiskTable[] {
    return this.#version.tables;
  }

  /** Adds a new table to the tree. If there is no space for the new journal, the table is removed. */
  async #take(table: DiskTable, begin: () => Promise<unknown>): Promise<void> {
    try {
      await this.#writeJournal(begin);
    } catch (error) {
      if (error instanceof NoRoom) await this.#discard(table);
      throw error;
    }
  }

  /**
   * Runs a write of the journal after the earlier ones. After a failure it is unknown which journal the next start will
   * read, so every later write fails too.
   */
  #writeJournal(write: () => Promise<unknown>): Promise<void> {
    return this.#journalWrites.run(async () => {
      if (this.#journalFailure !== undefined) throw this.#journalFailure;
      try {
        await write();
      } catch (error) {
        if (!(error instanceof NoRoom)) this.#journalFailure = error as Error;
        throw error;
      }
    });
  }
}

function recordsOf(table: SortedTable): Iterable<RecordSpan> {
  return table.inOrder(allKeys, false);
}

/** Yields records until their size exceeds `maxBytes`. The rest can be taken from the iterator afterwards. */
function* beginningOf(records: Iterator<RecordSpan>, maxBytes: number): Iterable<RecordSpan> {
  for (let bytes = 0; bytes <= maxBytes;) {
    const next = records.next();
    if (next.done === true) return;
    bytes += next.value.end - next.value.start;
    yield next.value;
  }
}

class Closed extends Error {}

/** Merges the newest blocks until each is several times larger than the next newer one, so that they stay few. */
function joined(blocks: readonly Block[]): readonly Block[] {
  const [newest, next, ...others] = blocks;
  if (newest === undefined || next === undefined || next.bytes.length >= MEMORY_RATIO * newest.bytes.length)
    return blocks;
  return joined([blockInOrder(merged([recordsOf(newest), recordsOf(next)], false)), ...others]);
}
