/**
 * The durable storage of the replication protocols. Log entries go to the WAL, and register records to an LSM tree, which can replace one
 * record without rewriting the others. Each group's write is atomic, but a crash may keep only some groups' writes of a commit.
 *
 * State: the queue of commits, the first of which is in flight. Soon after a commit the WAL's position is persisted outside the WAL, so
 * that a restart can tell a truncated log from a torn write.
 */
import type { CancelTimer, Clock, Gauge, GroupId, Histogram, Limits, Logger, Metrics, Timings } from '@kvorum/common';
import type { LogWrite, ReplicatedLogStorage, StateRecord, StoredLog } from '../../core/index.ts';
import type { DiskRoom } from './disk-room.ts';
import { NoRoom } from './disk-room.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { RegisterStorage } from './databases.ts';
import type { WriteAheadLog } from './write-ahead-log/write-ahead-log.ts';

export interface StorageOptions {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly limits: Limits;
  readonly timings: Timings;
  /** Told of low disk space and of reclaimed space. */
  readonly logger?: Logger;
  /** A format that the directory durably has. Default: the storages write only what the oldest release reads. @internal */
  readonly dataFormat?: () => number;
}

interface Commit {
  readonly write: () => Promise<void>;
  /** Undefined for upkeep, which must not count as a WAL write. */
  readonly askedMs: number | undefined;
  readonly done: () => void;
}

export class LogStorage implements ReplicatedLogStorage {
  readonly space: DiskWatch | undefined;
  #log: WriteAheadLog;
  readonly #registers: RegisterStorage;
  readonly #room: DiskRoom;
  readonly #note: () => void;
  readonly #onFailure: (error: Error) => void;
  readonly #clock: Clock;
  readonly #noteMs: number;
  readonly #syncDuration: Histogram;
  readonly #commitBytes: Histogram;
  readonly #segments: Gauge;
  readonly #retainedBytes: Gauge;
  readonly #full: Gauge;
  readonly #commits: Commit[] = [];
  #isShrinking = false;
  #isAbandoned = false;
  /** Settles when there is nothing left to write. */
  #work: Promise<void> = Promise.resolve();
  /** Undefined while nothing is to be noted. */
  #cancelNote: CancelTimer | undefined;

  /** `note` writes down what is known of the log. */
  constructor(
    log: WriteAheadLog,
    registers: RegisterStorage,
    room: DiskRoom,
    note: () => void,
    onFailure: (error: Error) => void,
    { clock, metrics, timings }: StorageOptions,
    space?: DiskWatch,
  ) {
    this.space = space;
    this.#log = log;
    this.#registers = registers;
    this.#room = room;
    this.#note = note;
    this.#onFailure = onFailure;
    this.#clock = clock;
    this.#noteMs = timings.logNoteMs;
    this.#syncDuration = metrics.histogram('log_sync_duration_seconds');
    this.#commitBytes = metrics.histogram('log_commit_bytes');
    this.#segments = metrics.gauge('log_segments');
    this.#retainedBytes = metrics.gauge('log_retained_bytes');
    this.#full = metrics.gauge('disk_full');
  }

  get commitCount(): number {
    return this.#log.commitCount + this.#registers.commitCount;
  }

  get isFull(): boolean {
    return this.#room.isFull;
  }

  readLog(group: GroupId): StoredLog | undefined {
    const log = this.#log.read(group);
    if (log !== undefined) return log;
    const hardState = this.#registers.readHardState(group);
    return hardState && { hardState, compactedIndex: 0, entries: [] };
  }

  readRecords(group: GroupId): readonly StateRecord[] {
    return this.#registers.readRecords(group);
  }

  commit(writes: readonly LogWrite[], done: () => void): void {
    const both = writes.find(({ append, records }) => append !== undefined && records !== undefined);
    if (both !== undefined)
      throw new Error(`group ${both.group} writes both records and log entries; a group may use only one kind`);
    this.#enqueue(() => this.#write(writes), done);
  }

  /** Removes the files with the entries of deleted replicas. */
  purge(done: () => void): void {
    this.#enqueue(() => this.#room.write(() => this.#log.purge()), done);
  }

  /** Gives back some of the WAL's unused space, unless that needs more than there is. */
  shrink(): void {
    if (this.#isShrinking || this.#isAbandoned) return;
    this.#isShrinking = true;
    const shrink = (): Promise<void> =>
      this.#log.shrink().catch((error: unknown) => {
        if (!(error instanceof NoRoom)) throw error;
      });
    this.#enqueue(shrink, () => (this.#isShrinking = false), false);
  }

  /** Until `resume`, commits complete without being written, also one that waits for space. Resolves when none is in flight. */
  abandon(): Promise<void> {
    this.#isAbandoned = true;
    this.#cancelNote?.();
    this.#cancelNote = undefined;
    return this.#work;
  }

  resume(log: WriteAheadLog): void {
    this.#log = log;
    this.#isAbandoned = false;
  }

  #enqueue(write: Commit['write'], done: () => void, isTimed = true): void {
    this.#commits.push({ write, askedMs: isTimed ? this.#clock.monotonicMs() : undefined, done });
    if (this.#commits.length === 1) this.#work = this.#writeAll();
  }

  /** What was asked for is written before. */
  async close(): Promise<void> {
    await this.#work;
    if (this.#isAbandoned) return;
    this.#cancelNote?.();
    this.#note();
    await this.#log.close();
  }

  async #writeAll(): Promise<void> {
    for (let next = this.#commits[0]; next !== undefined; next = this.#commits[0]) {
      try {
        await next.write();
      } catch (error) {
        // Those that wait are never written: what this one left behind is not known.
        this.#onFailure(error as Error);
        return;
      }
      if (next.askedMs !== undefined) this.#syncDuration.observe((this.#clock.monotonicMs() - next.askedMs) / 1000);
      next.done();
      // What it led to waits behind it.
      this.#commits.shift();
    }
  }

  async #write(writes: readonly LogWrite[]): Promise<void> {
    const ofLogs = writes.filter(({ records }) => records === undefined);
    const ofRegisters = writes.filter(({ records }) => records !== undefined);
    if (ofRegisters.length > 0) await new Promise<void>((done) => this.#registers.commit(ofRegisters, done));
    if (ofLogs.length === 0) return;
    const bytes = await this.#room.write(() => (this.#isAbandoned ? Promise.resolve(0) : this.#log.commit(ofLogs)));
    if (this.#isAbandoned) return;
    this.space?.log.charge(bytes);
    this.#commitBytes.observe(bytes);
    this.#cancelNote ??= this.#clock.setTimer(this.#noteMs, () => {
      this.#cancelNote = undefined;
      this.#note();
    });
  }

  /** Takes down what is only worth looking at when somebody asks. */
  collect(): void {
    this.#segments.set(this.#log.segments);
    this.#retainedBytes.set(this.#log.retainedBytes);
    this.#full.set(this.isFull ? 1 : 0);
  }
}
