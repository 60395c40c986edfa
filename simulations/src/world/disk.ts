/**
 * The disk of a simulated node: survives crashes, and holds what was committed before them. A commit is handed over,
 * and takes time until it is synced and reported; the one that was under way at a crash is there as a whole or not at
 * all, by chance, and those behind it are not. Records have the production format, checksums included.
 *
 * Besides it can be slow, read slowly (slow-reads.ts), be full, fail a commit, tear the record it is writing at a
 * crash, and flip a bit of what it holds. For tests of the checks it lies: it forgets commits that it reported, or
 * reports commits of the log before they are synced.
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
import { decodeLog, isTallies, lookUpSealed } from '@kvorum/server/core/internal';
import type { RandomStream } from './random-stream.ts';
import type { Reader, ReadFault } from './slow-reads.ts';
import { SlowReads } from './slow-reads.ts';

const GROUP_RECORD_FORMAT = 1;
/** A write into the memory of the system, which a power failure empties. */
const WRITE_US = 50;
/** The range of times that a flush's lookup takes. It does not hold up the event loop. */
const SLOW_LOOKUP_US = [500, 20_000] as const;

type State = ReadonlyMap<string, Uint8Array>;

interface GroupLog {
  /** Sealed. */
  head: Uint8Array | undefined;
  /** What it holds. */
  headNow: LogHead;
  /** Sealed records by key, for protocols without a log. */
  readonly records: Map<string, Uint8Array>;
  /** Sealed entries by the position of the first. */
  segments: Map<number, Uint8Array>;
  /** Where the last of them starts. */
  end: number;
}

/** Runs `done` later, unless the process is gone by then. */
export type Later = (delayUs: number, done: () => void) => void;

/** The process that uses the disk. */
export interface DiskUser {
  readonly later: Later;
  /** A commit failed: in production that ends the process. */
  readonly onFailure: (reason: string) => void;
  /** A commit was asked for, is on disk, or was reported. */
  readonly onPoint?: (what: string) => void;
}

interface Commit {
  readonly what: string;
  /** What it takes on a disk that is not slow. */
  readonly delayUs: number;
  /** Makes the changes; with a torn last record if so told. */
  readonly write: (torn: boolean) => void;
  /** Whether a torn write of it leaves damage. */
  readonly tears: boolean;
  readonly done: () => void;
}

/** The commits of one store, one after the other, in the order they were asked for. */
class CommitQueue {
  readonly #user: DiskUser;
  readonly #disk: Pick<Disk, 'slowness' | 'full' | 'figures'>;
  readonly #failure: () => string | undefined;
  readonly #waiting: Commit[] = [];

  /** `failure` tells why a commit that is about to be done fails instead. */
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

  /** The one under way at a crash. */
  takeFirst(): Commit | undefined {
    return this.#waiting.splice(0)[0];
  }

  /** The disk is fast again, or has room: what is under way need not take as long as it would have. */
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
      // It may have been hurried.
      if (this.#waiting[0] !== first) return;
      if (this.#disk.full) {
        // Until somebody makes room and hurries it.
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
      // Still in the queue, so that a commit which this one leads to waits behind it.
      first.done();
      this.#user.onPoint?.(`${first.what}: reported`);
      this.#waiting.shift();
      this.#next();
    });
  }
}

/** What happened to commits and reads. */
export interface DiskFigures {
  /** What a commit takes unless the disk recovers meanwhile, since somebody set it to 0. */
  longestCommitUs: number;
  failed: number;
  full: number;
  torn: number;
  /** Of cold records. */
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
  /** Of the states, as long as nothing changes them. */
  readonly #stateHashes = new WeakMap<Map<string, Uint8Array>, string>();
  /** Of the log. */
  #commitCount = 0;
  readonly figures: DiskFigures = { longestCommitUs: 0, failed: 0, full: 0, torn: 0, loads: 0 };
  #slowness = 1;
  #full = false;
  #readFault: ReadFault | undefined;
  /** Of the node that is up. */
  #reads: SlowReads | undefined;
  /** Reports commits as done that it never makes: a lying disk, for tests of the checks. */
  forgetsCommits = false;
  /** Reports commits of the log when they are written, before they are synced: a lying disk, too. */
  reportsUnsynced = false;
  /** The next commit fails. */
  failsOnce = false;
  /** The power goes in the middle of the next commit, which is not atomic this time. */
  tearsOnce = false;
  /** Whether the commit under way at a crash is there; undefined for chance. */
  keepsUnderWay: boolean | undefined;
  #damaged = false;
  #queues: CommitQueue[] = [];

  constructor(random: RandomStream, options: DiskOptions) {
    this.#random = random;
    this.#options = options;
  }

  /** Log entries that a group's stored state has applied. */
  appliedIndex(group: GroupId): number {
    return storedApplied(group, { get: (_, key) => this.#states.get(group)?.get(bytesToMapKey(key)) }).index;
  }

  hasTombstone(group: GroupId): boolean {
    const log = this.#logs.get(group);
    return log !== undefined && isTombstone({ ...log.headNow, entries: [] });
  }

  /** Whether it has a log or a state of the group. */
  holds(group: GroupId): boolean {
    return (this.#logs.has(group) && !this.hasTombstone(group)) || (this.#states.get(group)?.size ?? 0) > 0;
  }

  /** The records of a group's applied state, with one character per byte. */
  stateText(group: GroupId): string {
    const values = [...(this.#states.get(group)?.values() ?? [])];
    return values.map((value) => Array.from(value, (byte) => String.fromCharCode(byte)).join('')).join('');
  }

  /** Of a group's applied state; equal states have equal hashes. */
  stateHash(group: GroupId): string {
    const state = this.#states.get(group) ?? new Map<string, Uint8Array>();
    const known = this.#stateHashes.get(state);
    if (known !== undefined) return known;
    let hash = 0;
    for (const [name, value] of [...state].sort(([a], [b]) => (a < b ? -1 : 1))) {
      // A mark of the replica's own, not part of the replicated state.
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

  /** Has no room: commits wait until it has some. */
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
   * Its logs and states are gone, and what the node knows of itself says so, as the repair of a damaged data directory
   * leaves it.
   */
  repair(): void {
    for (const { name, value } of recordsToRepair({ read: (of) => this.#records.get(of) }, protocols))
      this.#records.set(name, value);
    this.#commitCount = 0;
    this.#states = new Map();
    this.#logs = new Map();
  }

  /** Whether nothing was ever written to it. */
  get isEmpty(): boolean {
    return this.#records.size === 0 && this.#logs.size === 0 && this.#states.size === 0;
  }

  /** Whether a commit is under way, which a crash now would make a matter of chance. */
  get isWriting(): boolean {
    return this.#queues.some((queue) => !queue.isEmpty);
  }

  /** Whether what it holds is not what was written. */
  get damaged(): boolean {
    return this.#damaged;
  }

  /** The power is gone: of the commits under way, some are there as a whole, the others not at all. */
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
   * Returns how to put everything back as it is now. `keepsOut`: whoever starts on it then can never take part again.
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
    this.#logs = new Map();
    for (const [group, log] of other.#logs)
      this.#logs.set(group, { ...log, records: new Map(log.records), segments: new Map(log.segments) });
  }

  /** Flips one bit of what it holds; false when it holds nothing. */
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

  /** Changes every record of the logs as it stands on the disk, so that a test can look at formats. */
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
        // Encoded now: what the caller does to its entries afterwards is not what it asked to be written.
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
    return {
      get isSlow() {
        return isSlow();
      },
      // A fast disk has none, so that the node's own lookup is simulated too.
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
      install: (group) => this.#install(group, queue),
      commit: (mutations, done) => {
        const write = (torn: boolean): void => {
          if (this.forgetsCommits) return;
          for (const [place, mutation] of mutations.entries()) {
            this.#applyState(mutation, torn && place === mutations.length - 1);
          }
        };
        queue.add({ what: 'state commit', delayUs: this.#commitUs(), write, tears: true, done });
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
        // Seldom anything to cut: the newest segment is the last one of the map, and of the log.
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
  }

  #install(group: GroupId, queue: CommitQueue): StateInstall {
    const staged = new Map<string, Uint8Array>();
    const add = (records: readonly StateRecord[]): void => {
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
        const write = (): void => void this.#states.set(group, staged);
        queue.add({ what: 'snapshot end', delayUs: this.#commitUs(), write, tears: false, done });
      },
      // What was asked for before stands, the end included.
      abort: () => undefined,
    };
  }

  /** What is left of a record when the power went while it was written. */
  #tear(record: Uint8Array): Uint8Array {
    return record.slice(0, this.#random.int(0, record.length - 1));
  }
}

/** Forgets segments that end below the index: the ones whose successor starts at or below it. */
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
