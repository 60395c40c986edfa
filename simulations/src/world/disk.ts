/**
 * The disk of a simulated node. It survives crashes, and keeps what was committed before them. A commit takes time to
 * be synced and reported. At a crash, the commit in flight is persisted entirely or not at all, at random, and the
 * commits queued behind it are lost. Records have the production format, checksums included.
 *
 * The disk can also be slow, read slowly (slow-reads.ts), be full, fail a commit, tear the record that it is writing at
 * a crash, and flip a stored bit. To test the checkers, it can lie: it drops commits that it has reported, or reports
 * WAL commits before they are synced.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { bytesToMapKey, copyBytes, mapKeyToBytes, murmur3 } from '@kvorum/common';
import type {
  AppliedStateStorage,
  LogHead,
  LogWrite,
  NodeRecords,
  ReplicatedLogStorage,
  StateInstall,
  StateMutation,
  StateRecord,
  StateSnapshot,
  StoredLog,
} from '@kvorum/server/core';
import {
  encodeEntries,
  encodeLogHead,
  isInstalledRecord,
  isTombstone,
  protocols,
  recordsToRepair,
  seal,
  storedApplied,
  unseal,
} from '@kvorum/server/core';
import {
  decodeLog,
  isTallies,
  lookUpSealed,
  MemoryShadows,
  storedCounts,
  writeAll,
} from '@kvorum/server/core/internal';
import type { StoredState } from '../checkers/index.ts';
import type { RandomStream } from './random-stream.ts';
import type { Reader, ReadFault } from './slow-reads.ts';
import { SlowReads } from './slow-reads.ts';

const GROUP_RECORD_FORMAT = 1;
/** The duration of a write to the page cache, which a power failure loses. */
const WRITE_US = 50;
/** The range of times that a flush's lookup takes. It does not hold up the event loop. */
const SLOW_LOOKUP_US = [500, 20_000] as const;

type State = ReadonlyMap<string, Uint8Array>;

interface GroupLog {
  /** The log's head as a sealed record. */
  head: Uint8Array | undefined;
  /** The decoded contents of `head`. */
  headNow: LogHead;
  /** Sealed records by key, for protocols without a log. */
  readonly records: Map<string, Uint8Array>;
  /** Sealed runs of entries, by the position of each run's first entry. */
  segments: Map<number, Uint8Array>;
  /** The position at which the last segment starts. */
  end: number;
}

/** The commit of a cut. The states have one character per byte. */
export interface StoredCut {
  readonly parent: GroupId;
  readonly counts: readonly number[];
  /** The parent's former state, with every record that this commit gives to any heir. */
  readonly whole: StoredState;
  readonly heirs: ReadonlyMap<GroupId, StoredState>;
  /** The children of which the disk had a state already. */
  readonly overwritten: readonly GroupId[];
}

/** Runs `done` later, unless the process is gone by then. */
export type Later = (delayUs: number, done: () => void) => void;

/** The process that uses the disk. */
export interface DiskUser {
  readonly later: Later;
  /** Called when a commit fails, which ends the process in production. */
  readonly onFailure: (reason: string) => void;
  /** Called at each crash point: when a commit is requested, is written and has been reported. */
  readonly onPoint?: (what: string) => void;
}

interface Commit {
  readonly what: string;
  /** The commit's duration on a disk that is not slowed down. */
  readonly delayUs: number;
  /** Applies the changes. With `torn`, the last record is truncated. */
  readonly write: (torn: boolean) => void;
  /** Whether a crash can leave this commit torn. */
  readonly tears: boolean;
  readonly done: () => void;
}

/** Executes the commits of one store one at a time, in the order in which they were requested. */
class CommitQueue {
  readonly #user: DiskUser;
  readonly #disk: Pick<Disk, 'slowness' | 'full' | 'figures'>;
  readonly #failure: () => string | undefined;
  readonly #waiting: Commit[] = [];

  /** `failure` is called before each commit is written. If it returns a reason, the commit fails. */
  constructor(user: DiskUser, disk: Pick<Disk, 'slowness' | 'full' | 'figures'>, failure: () => string | undefined) {
    this.#user = user;
    this.#disk = disk;
    this.#failure = failure;
  }

  add(commit: Commit): void {
    this.#user.onPoint?.(`${commit.what}: asked`);
    this.#waiting.push(commit);
    if (this.#waiting.length === 1) this.#next();
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Empties the queue at a crash, and returns the commit that was in flight. */
  takeFirst(): Commit | undefined {
    return this.#waiting.splice(0)[0];
  }

  /** Completes the commit in flight at once, because the disk is fast again or has free space again. */
  hurry(): void {
    const first = this.#waiting[0];
    if (first !== undefined) this.#finishAfter(0, first);
  }

  #next(): void {
    const first = this.#waiting[0];
    if (first === undefined) return;
    const { slowness, figures } = this.#disk;
    const delayUs = first.delayUs * slowness;
    figures.longestCommitUs = Math.max(figures.longestCommitUs, delayUs);
    this.#finishAfter(delayUs, first);
  }

  #finishAfter(delayUs: number, first: Commit): void {
    this.#user.later(delayUs, () => {
      // `hurry` may have completed the commit already.
      if (this.#waiting[0] !== first) return;
      if (this.#disk.full) {
        // The commit waits until the disk has space again and `hurry` is called.
        this.#disk.figures.full += 1;
        return;
      }
      const failure = this.#failure();
      if (failure !== undefined) {
        this.#user.onFailure(failure);
        return;
      }
      first.write(false);
      this.#user.onPoint?.(`${first.what}: written`);
      // The commit stays in the queue during `done`, so that a commit which `done` requests waits behind it.
      first.done();
      this.#user.onPoint?.(`${first.what}: reported`);
      this.#waiting.shift();
      this.#next();
    });
  }
}

/** What happened to commits and reads. */
export interface DiskFigures {
  /**
   * The longest scheduled duration of a commit since this field was reset. The commit ends sooner if the disk recovers.
   */
  longestCommitUs: number;
  failed: number;
  full: number;
  torn: number;
  /** The number of uncached records that were loaded. */
  loads: number;
}

/** How long a commit takes on a disk that is not slow, microseconds. */
export const COMMIT_US: readonly [min: number, max: number] = [200, 2000];

export interface DiskOptions {
  /** How long a commit takes, microseconds. */
  readonly commitUs: readonly [min: number, max: number];
}

export class Disk {
  readonly #random: RandomStream;
  readonly #options: DiskOptions;
  #records = new Map<string, Uint8Array>();
  #logs = new Map<GroupId, GroupLog>();
  #states = new Map<GroupId, Map<string, Uint8Array>>();
  #shadows = new MemoryShadows();
  /** The records of the unfinished installs that outlast a restart. */
  #unfinished = new Map<GroupId, Map<string, Uint8Array>>();
  /** Caches each state's hash until the state changes. */
  readonly #stateHashes = new WeakMap<Map<string, Uint8Array>, string>();
  /** The number of WAL commits. */
  #commitCount = 0;
  readonly figures: DiskFigures = { longestCommitUs: 0, failed: 0, full: 0, torn: 0, loads: 0 };
  #slowness = 1;
  #full = false;
  #readFault: ReadFault | undefined;
  /** The reads of the running node. Undefined while the node is down. */
  #reads: SlowReads | undefined;
  /** Makes the disk report commits without writing them, to test the checkers. */
  forgetsCommits = false;
  /** Makes the disk report WAL commits before they are synced, to test the checkers. */
  reportsUnsynced = false;
  /** Makes the next commit fail. */
  failsOnce = false;
  /** Cuts the power in the middle of the next commit, which leaves a torn record. */
  tearsOnce = false;
  /** Whether a crash persists the commit in flight. Undefined means at random. */
  keepsUnderWay: boolean | undefined;
  /** Called at the commit of each cut, unless the disk is damaged. */
  onCut: ((cut: StoredCut) => void) | undefined;
  #damaged = false;
  #queues: CommitQueue[] = [];

  constructor(random: RandomStream, options: DiskOptions) {
    this.#random = random;
    this.#options = options;
  }

  /** The number of log entries that the group's stored state has applied. */
  appliedIndex(group: GroupId): number {
    return storedApplied(group, { get: (_, key) => this.#states.get(group)?.get(bytesToMapKey(key)) }).index;
  }

  hasTombstone(group: GroupId): boolean {
    const log = this.#logs.get(group);
    return log !== undefined && isTombstone({ ...log.headNow, entries: [] });
  }

  /** Whether the disk has a log or a state of the group. */
  holds(group: GroupId): boolean {
    return (this.#logs.has(group) && !this.hasTombstone(group)) || (this.#states.get(group)?.size ?? 0) > 0;
  }

  /** The records of a group's applied state, shadows and unfinished install, with one character per byte. */
  stateText(group: GroupId): string {
    const states = [this.#states.get(group), this.#unfinished.get(group), ...this.#shadows.statesOf(group).values()];
    const values = states.flatMap((state) => [...(state?.values() ?? [])]);
    return values.map((value) => Array.from(value, (byte) => String.fromCharCode(byte)).join('')).join('');
  }

  storedState(group: GroupId): StoredState {
    return asText(this.#states.get(group));
  }

  hasShadows(group: GroupId): boolean {
    return this.#shadows.noteOf(group) !== undefined;
  }

  /** The hash of a group's applied state. Equal states have equal hashes. */
  stateHash(group: GroupId): string {
    const state = this.#states.get(group) ?? new Map<string, Uint8Array>();
    const known = this.#stateHashes.get(state);
    if (known !== undefined) return known;
    let hash = 0;
    for (const [name, value] of [...state].sort(([a], [b]) => (a < b ? -1 : 1))) {
      // These records are local to the replica, and not part of the replicated state.
      if (isInstalledRecord({ key: mapKeyToBytes(name), value })) continue;
      if (isTallies({ key: mapKeyToBytes(name), value })) continue;
      hash = murmur3(value, murmur3(mapKeyToBytes(name), hash));
    }
    this.#stateHashes.set(state, hash.toString(16));
    return hash.toString(16);
  }

  /** Slows every commit down by this factor. */
  get slowness(): number {
    return this.#slowness;
  }

  set slowness(factor: number) {
    const isFaster = factor < this.#slowness;
    this.#slowness = factor;
    if (isFaster) for (const queue of this.#queues) queue.hurry();
  }

  /** Undefined while every record is read from memory. */
  get readFault(): ReadFault | undefined {
    return this.#readFault;
  }

  set readFault(fault: ReadFault | undefined) {
    this.#readFault = fault;
    this.#reads?.hurry();
  }

  /** Whether the disk is full. Commits wait until it has space again. */
  get full(): boolean {
    return this.#full;
  }

  set full(isFull: boolean) {
    const hasRoomAgain = this.#full && !isFull;
    this.#full = isFull;
    if (hasRoomAgain) for (const queue of this.#queues) queue.hurry();
  }

  get commitCount(): number {
    return this.#commitCount;
  }

  /**
   * Removes all logs and states, and notes the loss in the node's records, as the repair of a damaged data directory
   * does.
   */
  repair(): void {
    for (const { name, value } of recordsToRepair({ read: (of) => this.#records.get(of) }, protocols))
      this.#records.set(name, value);
    this.#commitCount = 0;
    this.#states = new Map();
    this.#shadows = new MemoryShadows();
    this.#unfinished = new Map();
    this.#logs = new Map();
  }

  /** Whether nothing was ever written to it. */
  get isEmpty(): boolean {
    return this.#records.size === 0 && this.#logs.size === 0 && this.#states.size === 0;
  }

  /** Whether a commit is in flight, which a crash could either persist or lose. */
  get isWriting(): boolean {
    return this.#queues.some((queue) => !queue.isEmpty);
  }

  /** Whether the stored data differs from what was written. */
  get damaged(): boolean {
    return this.#damaged;
  }

  /** Cuts the power. Each commit in flight is persisted entirely or lost, unless `tearsOnce` tears it. */
  crash(): void {
    for (const queue of this.#queues) {
      const commit = queue.takeFirst();
      if (commit === undefined || this.forgetsCommits || this.full) continue;
      const isKept = this.#random.chance(0.5);
      if (this.tearsOnce && commit.tears) {
        this.tearsOnce = false;
        this.#damaged = true;
        this.figures.torn += 1;
        commit.write(true);
      } else if (this.keepsUnderWay ?? isKept) {
        commit.write(false);
      }
    }
    this.#queues = [];
    this.#reads = undefined;
  }

  /**
   * Copies the contents, and returns a function that restores the copy. `keepsOut` means that a node with stale data
   * can never rejoin, so a restore that loses commits marks the disk as damaged.
   */
  copy(keepsOut: boolean): () => void {
    const copy = new Disk(this.#random, this.#options);
    copy.copyFrom(this);
    return () => {
      if (this.#commitCount > copy.#commitCount && keepsOut) this.#damaged = true;
      this.copyFrom(copy);
    };
  }

  /** Replaces the contents with those that another disk has now. */
  copyFrom(other: Disk): void {
    this.#commitCount = other.#commitCount;
    this.#records = new Map(other.#records);
    this.#states = new Map([...other.#states].map(([group, state]) => [group, new Map(state)]));
    this.#shadows = other.#shadows.copy();
    this.#unfinished = new Map([...other.#unfinished].map(([group, state]) => [group, new Map(state)]));
    this.#logs = new Map();
    for (const [group, log] of other.#logs)
      this.#logs.set(group, { ...log, records: new Map(log.records), segments: new Map(log.segments) });
  }

  /** Flips one random stored bit. Returns false if the disk is empty. */
  flipBit(random: RandomStream): boolean {
    const places: [Map<unknown, Uint8Array>, unknown][] = [...this.#records.keys()].map((name) => [
      this.#records,
      name,
    ]);
    for (const log of this.#logs.values()) {
      for (const from of log.segments.keys()) places.push([log.segments, from]);
      for (const name of log.records.keys()) places.push([log.records, name]);
    }
    for (const state of this.#states.values()) for (const name of state.keys()) places.push([state, name]);
    if (places.length === 0) return false;
    const [map, key] = random.pick(places);
    const damaged = new Uint8Array(map.get(key) as Uint8Array);
    const bit = random.int(0, damaged.length * 8 - 1);
    damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
    for (const state of this.#states.values()) this.#stateHashes.delete(state);
    map.set(key, damaged);
    this.#damaged = true;
    return true;
  }

  /** Passes every stored record of the logs through `change`, so that a test can inspect or alter their format. */
  rewriteLogs(change: (record: Uint8Array) => Uint8Array): void {
    for (const log of this.#logs.values()) {
      log.head = log.head && change(log.head);
      for (const [from, record] of log.segments) log.segments.set(from, change(record));
      for (const [name, record] of log.records) log.records.set(name, change(record));
    }
  }

  nodeRecords(user: DiskUser): NodeRecords {
    const queue = this.#openQueue(user);
    return {
      read: (name) => this.#records.get(name),
      write: (records, done) => {
        const write = (torn: boolean): void => {
          if (this.forgetsCommits) return;
          for (const [place, { name, value }] of records.entries()) {
            this.#records.set(name, torn && place === records.length - 1 ? this.#tear(value) : value);
          }
        };
        queue.add({ what: 'node records', delayUs: this.#commitUs(), write, tears: true, done });
      },
    };
  }

  logStorage(user: DiskUser): ReplicatedLogStorage {
    const queue = this.#openQueue(user);
    const commitCount = (): number => this.commitCount;
    const isFull = (): boolean => this.#full && this.isWriting;
    return {
      get commitCount() {
        return commitCount();
      },
      get isFull() {
        return isFull();
      },
      readLog: (group) => this.#readLog(group),
      readRecords: (group) => this.readRecords(group),
      commit: (writes, done) => {
        // Encode now, because the caller may change its entries before the commit is written.
        const prepared = writes.map((each) => this.#prepare(each));
        const write = (torn: boolean): void => {
          if (this.forgetsCommits) return;
          for (const [place, make] of prepared.entries()) make(torn && place === prepared.length - 1);
          this.#commitCount += 1;
        };
        const early = this.reportsUnsynced;
        const synced = early ? (): void => undefined : done;
        queue.add({ what: 'log commit', delayUs: this.#commitUs(), write, tears: true, done: synced });
        if (early) user.later(WRITE_US, done);
      },
    };
  }

  stateStorage(user: DiskUser & Reader): AppliedStateStorage {
    const queue = this.#openQueue(user);
    const reads = (this.#reads = new SlowReads(this, user, this.#random));
    const isSlow = (): boolean => this.#readFault !== undefined;
    const get = (state: State | undefined, group: GroupId, key: Uint8Array): Uint8Array | undefined => {
      if (state !== undefined) reads.read(group, [key]);
      return state?.get(bytesToMapKey(key));
    };
    const snapshot = (state: State | undefined, group: GroupId, range?: KeyRange, reverse?: boolean): Snapshot =>
      new Snapshot(state ?? new Map(), (keys) => reads.read(group, keys), range, reverse);
    const lookUp: AppliedStateStorage['lookUp'] = (group, keys, bytesMax, done) => {
      const found = lookUpSealed((key) => this.#states.get(group)?.get(bytesToMapKey(key)), keys, bytesMax);
      user.later(this.#random.int(...SLOW_LOOKUP_US), () => done(found));
    };
    const install = (group: GroupId, staged: Map<string, Uint8Array>): StateInstall => ({
      ...this.#install(group, staged, queue),
      snapshot: (range) => snapshot(staged, group, range),
    });
    return {
      get isSlow() {
        return isSlow();
      },
      // A fast disk offers no `lookUp`, so that the node's own lookup is simulated too.
      get lookUp() {
        return isSlow() ? lookUp : undefined;
      },
      get longestLoadMs() {
        return reads.longestLoadMs;
      },
      probeDisk: (done) => reads.probe(done),
      prefetch: (onLoaded) => reads.prefetch(onLoaded),
      get: (group, key) => get(this.#states.get(group), group, key),
      snapshot: (group, range, reverse) => snapshot(this.#states.get(group), group, range, reverse),
      pin: (group) => {
        const state = new Map(this.#states.get(group));
        return {
          get: (_, key) => get(state, group, key),
          snapshot: (_, range, reverse) => snapshot(state, group, range, reverse),
          close: () => state.clear(),
        };
      },
      shadowNote: (group) => this.#shadows.noteOf(group),
      install: (group) => install(group, new Map()),
      unfinishedInstalls: () =>
        new Map([...this.#unfinished].map(([group, staged]) => [group, install(group, staged)])),
      commit: (mutations, done) => {
        // A crash right after the write finds the commit still in flight, and shadows cannot be promoted twice.
        let isWritten = false;
        const write = (torn: boolean): void => {
          if (this.forgetsCommits || isWritten) return;
          isWritten = true;
          for (const [place, mutation] of mutations.entries()) {
            this.#applyState(mutation, torn && place === mutations.length - 1);
          }
        };
        queue.add({ what: nameOfCommit(mutations), delayUs: this.#commitUs(), write, tears: true, done });
      },
    };
  }

  #openQueue(user: DiskUser): CommitQueue {
    const failure = (): string | undefined => {
      if (this.tearsOnce) return 'power off in the middle of a record';
      if (!this.failsOnce) return undefined;
      this.failsOnce = false;
      this.figures.failed += 1;
      return 'input/output error';
    };
    const queue = new CommitQueue(user, this, failure);
    this.#queues.push(queue);
    return queue;
  }

  #commitUs(): number {
    return this.#random.int(...this.#options.commitUs);
  }

  #readLog(group: GroupId): StoredLog | undefined {
    const log = this.#logs.get(group);
    return log?.head && decodeLog(group, log.head, log.segments);
  }

  readRecords(group: GroupId): readonly StateRecord[] {
    const records = [...(this.#logs.get(group)?.records ?? [])].sort(([a], [b]) => (a < b ? -1 : 1));
    return records.map(([name, record]) => {
      const value = unseal(record, `a record of group ${group}`, GROUP_RECORD_FORMAT);
      return { key: mapKeyToBytes(name), value };
    });
  }

  #logOf(group: GroupId): GroupLog {
    let log = this.#logs.get(group);
    if (log === undefined) {
      log = {
        head: undefined,
        headNow: { compactedIndex: 0, hardState: undefined },
        records: new Map(),
        segments: new Map(),
        end: -1,
      };
      this.#logs.set(group, log);
    }
    return log;
  }

  #prepare({ group, hardState, compactedIndex, append, records = [] }: LogWrite): (torn: boolean) => void {
    const segment = append && { from: append.from, record: encodeEntries(append.entries) };
    const sealed = records.map(({ key, value }) => {
      return { name: bytesToMapKey(key), record: value && seal(GROUP_RECORD_FORMAT, (writer) => writer.raw(value)) };
    });
    return (torn) => {
      const log = this.#logOf(group);
      for (const [place, { name, record }] of sealed.entries()) {
        if (record === undefined) log.records.delete(name);
        else log.records.set(name, torn && place === sealed.length - 1 ? this.#tear(record) : record);
      }
      if (
        hardState !== undefined ||
        compactedIndex !== undefined ||
        (segment !== undefined && log.head === undefined)
      ) {
        log.headNow = {
          hardState: hardState ?? log.headNow.hardState,
          compactedIndex: compactedIndex ?? log.headNow.compactedIndex,
        };
        const head = encodeLogHead(log.headNow);
        log.head = torn && segment === undefined ? this.#tear(head) : head;
      }
      if (segment !== undefined) {
        // An append that overwrites entries removes the later segments. That is rare, and `end` saves the search
        // otherwise.
        if (log.end > segment.from)
          for (const from of [...log.segments.keys()]) if (from > segment.from) log.segments.delete(from);
        log.segments.set(segment.from, torn ? this.#tear(segment.record) : segment.record);
        log.end = segment.from;
      }
      if (compactedIndex !== undefined) dropCompacted(log.segments, compactedIndex);
    };
  }

  #applyState(mutation: StateMutation, torn: boolean): void {
    const state = this.#states.get(mutation.group) ?? new Map<string, Uint8Array>();
    this.#states.set(mutation.group, state);
    this.#stateHashes.delete(state);
    let last = '';
    for (const { key, value } of mutation.records) {
      last = bytesToMapKey(key);
      this.#reads?.onWritten(mutation.group, key);
      if (value === undefined) state.delete(last);
      else state.set(last, copyBytes(value));
    }
    const written = state.get(last);
    if (torn && written !== undefined) state.set(last, this.#tear(written));
    const heirs = new Map(this.#shadows.change(mutation.group, mutation.shadows));
    if (heirs.size > 0 && !this.#damaged) this.onCut?.(this.#describeCut(mutation, heirs));
    for (const [heir, shadow] of heirs) this.#states.set(heir, shadow);
  }

  #describeCut({ group: parent, shadows }: StateMutation, heirs: ReadonlyMap<GroupId, State>): StoredCut {
    const whole = new Map(this.#states.get(parent));
    for (const records of shadows?.records.values() ?? []) writeAll(whole, records);
    const state = heirs.get(parent) ?? new Map<string, Uint8Array>();
    const get = (_: GroupId, key: Uint8Array): Uint8Array | undefined => state.get(bytesToMapKey(key));
    const snapshot = (): Snapshot => new Snapshot(state, () => undefined);
    return {
      parent,
      counts: storedCounts({ group: parent, storage: { get, snapshot } }) ?? [],
      whole: asText(whole),
      heirs: new Map([...heirs].map(([heir, state]) => [heir, asText(state)])),
      overwritten: [...heirs.keys()].filter((heir) => heir !== parent && (this.#states.get(heir)?.size ?? 0) > 0),
    };
  }

  #install(group: GroupId, staged: Map<string, Uint8Array>, queue: CommitQueue): StateInstall {
    const end = (): void => {
      if (this.#unfinished.get(group) === staged) this.#unfinished.delete(group);
    };
    const add = (records: readonly StateRecord[]): void => {
      this.#unfinished.set(group, staged);
      for (const { key, value } of records) {
        if (value === undefined) staged.delete(bytesToMapKey(key));
        else staged.set(bytesToMapKey(key), value);
      }
    };
    return {
      add: (records, done) => {
        const write = (): void => add(records);
        queue.add({ what: 'snapshot part', delayUs: this.#commitUs(), write, tears: false, done });
      },
      finish: (done) => {
        const write = (): void => {
          this.#states.set(group, staged);
          this.#shadows.drop(group);
          end();
        };
        queue.add({ what: 'snapshot end', delayUs: this.#commitUs(), write, tears: false, done });
      },
      // An abort cancels nothing that is already queued, not even `finish`.
      abort: () => {
        queue.add({ what: 'snapshot end', delayUs: this.#commitUs(), write: end, tears: false, done: () => undefined });
      },
    };
  }

  /** Truncates a record at random, as a power failure during its write would. */
  #tear(record: Uint8Array): Uint8Array {
    return record.slice(0, this.#random.int(0, record.length - 1));
  }
}

function asText(state: State = new Map()): StoredState {
  return new Map([...state].map(([name, value]) => [name, bytesToMapKey(value)]));
}

function nameOfCommit(mutations: readonly StateMutation[]): string {
  if (mutations.some(({ shadows }) => shadows?.type === 'promote')) return 'cut commit';
  return mutations.some(({ shadows }) => shadows !== undefined) ? 'shadow commit' : 'state commit';
}

/** Removes the segments that end below the index: those whose successor starts at or below it. */
function dropCompacted(segments: Map<number, Uint8Array>, compactedIndex: number): void {
  const starts = [...segments.keys()].filter((from) => from <= compactedIndex).sort((a, b) => a - b);
  for (const from of starts.slice(0, -1)) segments.delete(from);
}

class Snapshot implements StateSnapshot {
  readonly #records: [string, Uint8Array][];
  readonly #onRead: (keys: readonly Uint8Array[]) => void;
  #place = 0;

  /** If `onRead` throws, the same part is read again. */
  constructor(state: State, onRead: (keys: readonly Uint8Array[]) => void, range?: KeyRange, reverse = false) {
    this.#onRead = onRead;
    const start = bytesToMapKey(range?.start ?? new Uint8Array());
    const end = range?.end && bytesToMapKey(range.end);
    this.#records = [...state]
      .filter(([name]) => name >= start && (end === undefined || name < end))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    if (reverse) this.#records.reverse();
  }

  next(maxBytes: number): readonly StateRecord[] {
    const part: StateRecord[] = [];
    let bytes = 0;
    for (let place = this.#place; place < this.#records.length && bytes < maxBytes; place += 1) {
      const [name, value] = this.#records[place] as [string, Uint8Array];
      part.push({ key: mapKeyToBytes(name), value });
      bytes += name.length + value.length;
    }
    this.#onRead(part.map(({ key }) => key));
    this.#place += part.length;
    return part;
  }

  close(): void {
    this.#records.length = 0;
  }
}
