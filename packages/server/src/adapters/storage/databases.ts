/**
 * Opens the two LSM trees of a data directory. `records` holds the node's own records and those of the register
 * protocols, and `state` holds the applied state. A commit is on disk when it is reported as done.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import type { GroupId, KeyRange, Limits } from '@kvorum/common';
import { copyBytes, encodeUtf8, keysWith, Reader, Writer } from '@kvorum/common';
import type {
  AppliedStateStorage,
  LogWrite,
  NodeRecord,
  NodeRecords,
  PinnedState,
  RecordSpan,
  StateInstall,
  StateMutation,
  StateRecord,
  StateSnapshot,
} from '../../core/index.ts';
import { compareKey, decodeLogHead, encodeLogHead, readSealed, seal, spansOf, unseal } from '../../core/index.ts';
import { isCommonToHeirs } from '../../core/state/heirs/record-fates.ts';
import { lookUpSealed } from '../../core/storage/look-up.ts';
import { CommitQueue } from './commit-queue.ts';
import type { DiskReads } from './disk-reads.ts';
import type { DiskRoom } from './disk-room.ts';
import type { Edit } from './generation-table.ts';
import { GenerationTable } from './generation-table.ts';
import type { Generations } from './generations.ts';
import { DATA, dataKey, ID, isOfFormerGeneration, keyInState } from './generations.ts';
import { LsmTree } from './lsm-tree/lsm-tree.ts';
import type { ReclaimerHost } from './lsm-tree/reclaimer.ts';
import { RECLAIM_INTERVAL_MS, Reclaimer } from './lsm-tree/reclaimer.ts';
import { allKeys } from './lsm-tree/sorted-table.ts';
import type { ScrubSteps } from './scrub/scrub-parts.ts';
import { scrubTree } from './scrub/scrub-parts.ts';
import { openFiles, viewFiles } from './storage-files.ts';
import type { RecordRun } from './tree-thread/staging.ts';
import type { Tree } from './tree-thread/threaded-tree.ts';
import { ThreadedTree } from './tree-thread/threaded-tree.ts';

/** The durable state of the register protocols: a hard state for each group, and a record for each key. */
export interface RegisterStorage {
  /** The number of commits on disk, since the storage was created. */
  readonly commitCount: number;
  readHardState(group: GroupId): Uint8Array | undefined;
  readRecords(group: GroupId): readonly StateRecord[];
  /** Writes hard states and records, as one commit. */
  commit(writes: readonly LogWrite[], done: () => void): void;
}

export interface DatabaseOptions {
  readonly limits: Pick<Limits, 'memoryTableBytes' | 'blockCacheBytes' | 'threadGarbageBytesMax'>;
  readonly room: DiskRoom;
  /**
   * Called when a write has failed, after which the process must stop. A write that finds the disk full waits instead.
   */
  readonly onFailure: (error: Error) => void;
  /** If true, nothing is written, and another process may be using the directory. */
  readonly readOnly?: boolean;
  /** With `readOnly`: whether a truncated value file fails only the reads of its lost values. */
  readonly allowsTruncatedValues?: boolean;
  /** Default: the tree does not look at the free space. */
  readonly host?: ReclaimerHost;
  /** Default: every read is synchronous. */
  readonly reads?: DiskReads;
  /** Whether the format of the directory has value files. Default: no. */
  readonly hasValueFiles?: () => boolean;
}

/**
 * The smallest value that goes to a value file. For a smaller one, the extra read costs more than rewriting it in
 * compactions.
 */
const SEPARATED_BYTES_MIN = 2 * 1024;

export interface OwnRecords {
  readonly records: NodeRecords;
  readonly registers: RegisterStorage;
  scrub(from?: Uint8Array): ScrubSteps;
  close(): Promise<void>;
}

/** Rejects with CorruptRecord or UnknownFormat. */
export async function openRecords(directory: string, options: DatabaseOptions): Promise<OwnRecords> {
  const { tree, commits, close } = await openDatabase(path.join(directory, 'records'), options);
  return {
    records: new TreeNodeRecords(tree, commits),
    registers: new TreeRegisterStorage(tree, commits),
    scrub: (from) => scrubTree(tree, from),
    close,
  };
}

export interface OwnState extends AppliedStateStorage {
  /** A random number that distinguishes this state from those of other nodes; undefined until it is set. */
  readonly id: number | undefined;
  setId(id: number, done: () => void): void;
  dropCaches(): void;
  scrub(from?: Uint8Array): ScrubSteps;
  /** Removes all garbage from the files, however little it is. May reject with NoRoom. */
  purge(): Promise<void>;
  close(): Promise<void>;
}

/** Rejects with CorruptRecord or UnknownFormat. */
export async function openState(
  directory: string,
  options: DatabaseOptions,
): Promise<OwnState & StateUpkeep & SalvageableState> {
  const generations = new GenerationTable();
  const open = (): Promise<Database> => openDatabase(path.join(directory, 'state'), options, generations.live);
  return new TreeStateStorage(await open(), generations, open, options.reads);
}

export interface SalvageableState extends AppliedStateStorage {
  /** Lists the keys outside corrupt blocks, and reports the range of each such block. It needs `readOnly`. */
  survivingKeys(group: GroupId, range: KeyRange, onLost: (range: KeyRange) => void): Iterable<Uint8Array>;
}

/** The operations with which disk space management inspects and maintains the state tree. */
export interface StateUpkeep {
  readonly bytes: number;
  readonly isCompacting: boolean;
  readonly awaitsReaders: boolean;
  readonly isBacklogged: boolean;
  /** Drops garbage if the volume is filling up. */
  relieve(): Promise<void>;
  /** Estimates the live data of each group from a sample, without shadows. Rejects with CorruptRecord. */
  estimateSizes(): Promise<ReadonlyMap<GroupId, number>>;
  /** Closes the tree. Until `reopen`, commits complete without being written, including one that waits for space. */
  abandon(): Promise<void>;
  /** Begins an empty tree, once the files of the abandoned one are removed. May reject with NoRoom. */
  reopen(): Promise<void>;
}

/** A tree with its writer and its background work. */
interface Database {
  readonly tree: Tree;
  readonly commits: CommitQueue;
  readonly reclaimer: Reclaimer;
  readonly close: () => Promise<void>;
}

/**
 * Opens an LSM tree. Only the state tree has `generations`, and only that tree is large enough for a thread of its own.
 */
function openTree(directory: string, options: DatabaseOptions, generations?: Generations): Promise<Tree> {
  const { limits, onFailure, readOnly = false, host, reads, hasValueFiles, allowsTruncatedValues } = options;
  const treeOptions = {
    newId: () => randomInt(1, 2 ** 32),
    memoryBytesMax: limits.memoryTableBytes,
    cacheBytesMax: limits.blockCacheBytes,
    isObsolete: (record: RecordSpan) => generations !== undefined && isOfFormerGeneration(record, generations),
    onFailure,
    onDamage: host?.onDamage,
    space: host?.space,
    separatedBytesMin: () => (hasValueFiles?.() === true ? SEPARATED_BYTES_MIN : Infinity),
  };
  if (readOnly) return LsmTree.view(viewFiles(directory), { ...treeOptions, allowsTruncatedValues });
  const files = openFiles(directory);
  if (generations === undefined) return LsmTree.open(files, treeOptions);
  return ThreadedTree.open(reads?.over(files) ?? files, {
    ...treeOptions,
    generations,
    garbageBytesMax: limits.threadGarbageBytesMax,
  });
}

async function openDatabase(directory: string, options: DatabaseOptions, generations?: Generations): Promise<Database> {
  const { room, onFailure, readOnly = false, host } = options;
  const tree = await openTree(directory, options, generations);
  const reclaimer = new Reclaimer(tree, host, generations && isCommonRecord);
  // The measurement precedes the end of a commit, because until then the node counts its bytes as still to be written.
  const hooks = host && { before: () => reclaimer.awaitBacklog(onFailure), after: () => host.space.measure() };
  const commits = new CommitQueue(tree, room, onFailure, hooks);
  const tick = (): void => void reclaimer.tick().catch(onFailure);
  const timer = readOnly ? undefined : setInterval(tick, RECLAIM_INTERVAL_MS).unref();
  const close = (): Promise<void> => {
    clearInterval(timer);
    reclaimer.close();
    return commits.close();
  };
  return { tree, commits, reclaimer, close };
}

function isCommonRecord(record: RecordSpan): boolean {
  const key = keyInState(record);
  return key !== undefined && isCommonToHeirs(key);
}

// ---- node records and registers ----

const NODE_RECORD = 0;
const HEAD = 1;
const GROUP_RECORD = 2;
const COMMIT_COUNT = 3;

class TreeNodeRecords implements NodeRecords {
  readonly #tree: Tree;
  readonly #commits: CommitQueue;

  constructor(tree: Tree, commits: CommitQueue) {
    this.#tree = tree;
    this.#commits = commits;
  }

  read(name: string): Uint8Array | undefined {
    return this.#tree.get(nodeRecordKey(name));
  }

  write(records: readonly NodeRecord[], done: () => void): void {
    const own = records.map(({ name, value }) => ({ key: nodeRecordKey(name), value }));
    this.#commits.add(own, done);
  }
}

class TreeRegisterStorage implements RegisterStorage {
  readonly #tree: Tree;
  readonly #commits: CommitQueue;
  #commitCount: number;

  constructor(tree: Tree, commits: CommitQueue) {
    this.#tree = tree;
    this.#commits = commits;
    const record = tree.get(commitCountKey);
    this.#commitCount = record === undefined ? 0 : readCommitCount(record);
  }

  get commitCount(): number {
    return this.#commitCount;
  }

  readHardState(group: GroupId): Uint8Array | undefined {
    const record = this.#tree.get(headKey(group));
    return record && decodeLogHead(record, `the log head of group ${group}`).hardState;
  }

  readRecords(group: GroupId): readonly StateRecord[] {
    const prefix = groupRecordKey(group, empty);
    const snapshot = this.#tree.snapshot(keysWith(prefix), false);
    const records = snapshot.next(Infinity).map(({ key, value = empty }) => ({
      // Copies, so that a long-lived record does not keep the whole read buffer in memory.
      key: copyBytes(key.subarray(prefix.length)),
      value: copyBytes(unseal(value, `a record of group ${group}`, GROUP_RECORD_FORMAT)),
    }));
    snapshot.close();
    return records;
  }

  commit(writes: readonly LogWrite[], done: () => void): void {
    // The caller submits the next commit only when this one is done.
    const commitCount = this.#commitCount + 1;
    const count = { key: commitCountKey, value: seal(COMMIT_COUNT_FORMAT, (writer) => writer.uint(commitCount)) };
    const finished = (): void => {
      this.#commitCount = commitCount;
      done();
    };
    this.#commits.add([...writes.flatMap(recordsOf), count], finished);
  }
}

function recordsOf({ group, hardState, records = [] }: LogWrite): StateRecord[] {
  const own = records.map(({ key, value }) => ({
    key: groupRecordKey(group, key),
    value: value && seal(GROUP_RECORD_FORMAT, (writer) => writer.raw(value)),
  }));
  if (hardState === undefined) return own;
  return [{ key: headKey(group), value: encodeLogHead({ compactedIndex: 0, hardState }) }, ...own];
}

const GROUP_RECORD_FORMAT = 1;
const COMMIT_COUNT_FORMAT = 1;
const commitCountKey = Uint8Array.of(COMMIT_COUNT);

function readCommitCount(record: Uint8Array): number {
  return readSealed(record, 'the WAL write counter', COMMIT_COUNT_FORMAT, (reader) => reader.uint());
}

function nodeRecordKey(name: string): Uint8Array {
  return new Writer().u8(NODE_RECORD).raw(encodeUtf8(name)).finish();
}

function headKey(group: GroupId): Uint8Array {
  return new Writer().u8(HEAD).uint(group).finish();
}

function groupRecordKey(group: GroupId, key: Uint8Array): Uint8Array {
  return new Writer().u8(GROUP_RECORD).uint(group).raw(key).finish();
}

// ---- state ----

const ID_FORMAT = 1;
const idKey = Uint8Array.of(ID);

class TreeStateStorage implements OwnState, StateUpkeep, SalvageableState {
  #database: Database;
  readonly #generations: GenerationTable;
  readonly #open: () => Promise<Database>;
  readonly #reads: DiskReads | undefined;
  readonly prefetch?: DiskReads['prefetch'];

  constructor(database: Database, generations: GenerationTable, open: () => Promise<Database>, reads?: DiskReads) {
    this.#reads = reads;
    if (reads !== undefined) this.prefetch = (onLoaded, isUrgent) => reads.prefetch(onLoaded, isUrgent);
    this.#database = database;
    this.#generations = generations;
    this.#open = open;
    generations.load(database.tree);
  }

  get bytes(): number {
    return this.#database.tree.bytes;
  }

  get liveBytes(): number {
    return this.#database.reclaimer.liveBytes;
  }

  get commonShare(): number {
    return this.#database.reclaimer.markedShare;
  }

  get isSlow(): boolean {
    return this.#reads?.isSlow === true;
  }

  get longestLoadMs(): number {
    return this.#reads?.longestLoadMs ?? 0;
  }

  takeLongestReadMs(): number {
    return this.#reads?.takeLongestReadMs() ?? 0;
  }

  probeDisk(done: (durationMs: number) => void): void {
    this.#reads?.probeDisk(done);
  }

  get awaitsReaders(): boolean {
    return this.#database.tree.awaitsReaders;
  }

  get isCompacting(): boolean {
    return this.#database.tree.isCompacting || this.#database.reclaimer.isWorking;
  }

  get isBacklogged(): boolean {
    return this.#database.reclaimer.isBacklogged;
  }

  dropCaches(): void {
    const { tree } = this.#database;
    if (tree instanceof ThreadedTree) tree.dropCaches();
  }

  scrub(from?: Uint8Array): ScrubSteps {
    return scrubTree(this.#database.tree, from);
  }

  relieve(): Promise<void> {
    return this.#database.reclaimer.relieve();
  }

  async estimateSizes(): Promise<ReadonlyMap<GroupId, number>> {
    const sizes = new Map<GroupId, number>();
    await this.#database.tree.estimateGarbage(({ bytes, start }, representedBytes) => {
      if (bytes[start] !== DATA) return;
      const reader = new Reader(bytes, start + 1);
      const group = reader.uint();
      if (this.#generations.isShadow(group, reader.uint())) return;
      sizes.set(group, (sizes.get(group) ?? 0) + representedBytes);
    });
    return sizes;
  }

  abandon(): Promise<void> {
    this.#database.commits.abandon();
    return this.close();
  }

  async reopen(): Promise<void> {
    this.#generations.clear();
    this.#database = await this.#open();
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  get id(): number | undefined {
    const record = this.#database.tree.get(idKey);
    return record && readSealed(record, 'the ID of the state', ID_FORMAT, (reader) => reader.u32());
  }

  setId(id: number, done: () => void): void {
    this.#database.commits.add([{ key: idKey, value: seal(ID_FORMAT, (writer) => writer.u32(id)) }], done);
  }

  async purge(): Promise<void> {
    const { tree } = this.#database;
    const garbage = await tree.estimateGarbage();
    await tree.compact(tree.bytes - garbage.bytes, 0, true);
  }

  get(group: GroupId, key: Uint8Array): Uint8Array | undefined {
    return this.#database.tree.get(dataKey(group, this.#generations.currentOf(group), key));
  }

  snapshot(group: GroupId, range: KeyRange = allKeys, reverse = false): StateSnapshot {
    return snapshotOf(this.#database.tree, group, this.#generations.currentOf(group), range, reverse);
  }

  *survivingKeys(group: GroupId, range: KeyRange, onLost: (range: KeyRange) => void): Iterable<Uint8Array> {
    const { tree } = this.#database;
    if (!(tree instanceof LsmTree)) throw new Error('the state is open for writing');
    const current = this.#generations.currentOf(group);
    const prefix = dataKey(group, current, empty);
    const inGroup = (key: Uint8Array): Uint8Array | undefined =>
      compareKey(prefix, key.subarray(0, prefix.length)) === 0 ? key.subarray(prefix.length) : undefined;
    const start = dataKey(group, current, range.start);
    const end = range.end === undefined ? keysWith(prefix).end : dataKey(group, current, range.end);
    const keys = tree.survivingKeys({ start, end }, (lost) =>
      onLost({ start: inGroup(lost.start) ?? empty, end: lost.end && inGroup(lost.end) }),
    );
    for (const key of keys) yield key.subarray(prefix.length);
  }

  pin(group: GroupId): PinnedState {
    const tree = this.#database.tree.pin();
    const current = this.#generations.currentOf(group);
    return {
      get: (_, key) => tree.get(dataKey(group, current, key)),
      snapshot: (_, range = allKeys, reverse = false) => snapshotOf(tree, group, current, range, reverse),
      retained: tree.recent.map(({ bytes }) => bytes),
      close: () => tree.close(),
    };
  }

  commit(mutations: readonly StateMutation[], done: () => void): void {
    const { tree, commits, reclaimer } = this.#database;
    if (!(tree instanceof ThreadedTree)) throw new Error('the state is open for reading only');
    const onTombstone = (bytes: number): void => reclaimer.onTombstone(bytes);
    const runs: (RecordRun & { readonly prefix: Uint8Array })[] = [];
    const edit: Edit = { records: new Map(), effects: [] };
    for (const { group, records, shadows } of mutations) {
      runs.push({ prefix: dataKey(group, this.#generations.currentOf(group), empty), records, onTombstone });
      const generations = this.#generations.changeShadows(group, shadows, edit);
      for (const [heir, own] of shadows?.records ?? [])
        runs.push({ prefix: dataKey(heir, generations.get(heir) as number, empty), records: own, onTombstone });
    }
    for (const { key, value } of edit.records.values())
      runs.push({ prefix: key, records: spansOf([{ key: empty, value }]) });
    runs.sort((a, b) => compareKey(a.prefix, b.prefix));
    commits.addAlone(
      () => tree.commitInOrder(runs),
      () => this.#onCommitted(edit, done),
    );
  }

  #onCommitted({ effects }: Edit, done: () => void): void {
    const { obsoleted } = this.#generations;
    for (const effect of effects) effect();
    if (this.#generations.obsoleted > obsoleted) this.#database.reclaimer.onObsolete();
    done();
  }

  shadowNote(group: GroupId): Uint8Array | undefined {
    return this.#generations.noteOf(group);
  }

  lookUp(group: GroupId, keys: Uint8Array, bytesMax: number, done: (found: Uint8Array) => void): void {
    const { tree, commits } = this.#database;
    if (!(tree instanceof ThreadedTree)) throw new Error('the state is open for reading only');
    const prefix = dataKey(group, this.#generations.currentOf(group), empty);
    let found: Uint8Array | undefined;
    const read = async (): Promise<void> => void (found = await tree.lookUp(prefix, keys, bytesMax));
    // An abandoned tree counts as empty.
    commits.addAlone(read, () => done(found ?? lookUpSealed(() => undefined, keys, bytesMax)));
  }

  install(group: GroupId): StateInstall {
    return this.#install(group, undefined);
  }

  unfinishedInstalls(): ReadonlyMap<GroupId, StateInstall> {
    const installs = [...this.#generations.installs];
    return new Map(installs.map(([group, generation]) => [group, this.#install(group, generation)]));
  }

  #install(group: GroupId, resumed: number | undefined): StateInstall {
    const generations = this.#generations;
    let begun = resumed;
    const begin = (): number => (begun ??= generations.begin(group));
    let phase: 'open' | 'finishing' | 'aborted' = 'open';
    // Compaction drops the records of an aborted install, so from then on it writes nothing and never takes effect.
    return {
      add: (records, done) => {
        if (phase === 'aborted') return this.#database.commits.add([], done);
        const generation = begin();
        const kept = generations.keepInstall(group, generation);
        const own = records.map(({ key, value }) => ({ key: dataKey(group, generation, key), value }));
        this.#database.commits.add([generations.recordOf(group), kept, ...own], done);
      },
      snapshot: (range) => snapshotOf(this.#database.tree, group, begin(), range, false),
      finish: (done) => {
        if (phase === 'aborted') return this.#database.commits.add([], done);
        phase = 'finishing';
        const edit: Edit = { records: new Map(), effects: [] };
        generations.endInstall(group, begin(), edit);
        generations.makeCurrent(group, begin(), edit);
        this.#database.commits.add([...edit.records.values()], () => this.#onCommitted(edit, done));
      },
      abort: () => {
        if (phase !== 'open') return;
        phase = 'aborted';
        if (begun !== undefined) this.#dropInstall(group, begun);
      },
    };
  }

  /** A generation that a record keeps becomes garbage only after that record is gone from the disk. */
  #dropInstall(group: GroupId, generation: number): void {
    const edit: Edit = { records: new Map(), effects: [() => this.#generations.release(group, generation)] };
    this.#generations.endInstall(group, generation, edit);
    const drop = (): void => this.#onCommitted(edit, () => undefined);
    if (edit.records.size === 0) drop();
    else this.#database.commits.add([...edit.records.values()], drop);
  }
}

const empty = new Uint8Array();

function snapshotOf(
  tree: Pick<LsmTree, 'snapshot'>,
  group: GroupId,
  generation: number,
  range: KeyRange,
  reverse: boolean,
): StateSnapshot {
  const prefix = dataKey(group, generation, empty);
  const start = dataKey(group, generation, range.start);
  const end = range.end && dataKey(group, generation, range.end);
  const snapshot = tree.snapshot({ start, end: end ?? keysWith(prefix).end }, reverse);
  return {
    next: (maxBytes, budget) =>
      snapshot.next(maxBytes, budget).map(({ key, value }) => ({ key: key.subarray(prefix.length), value })),
    close: () => snapshot.close(),
  };
}
