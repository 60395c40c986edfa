/**
 * Implements the ReplicatedLogStorage port, which persists the state of the replication protocols.
 *
 * Log entries go to the write-ahead log (WAL). The records of register protocols go to an LSM tree, which can replace
 * one record without rewriting the others. A commit holds the writes of several groups. Each group's write is atomic,
 * but a crash may keep one group's write and lose another's.
 *
 * Shortly after a commit, the WAL's position is also saved in the node records. With it, a restart can tell a WAL that
 * has lost acknowledged commits from one whose last write was torn.
 *
 * State: the queue of commits, of which only the first is in flight. Invariant: nothing is written after a write has
 * failed.
 */
import type { CancelTimer, Clock, Gauge, GroupId, Histogram, Limits, Logger, Metrics, Timings } from '@kvorum/common';
import type { LogWrite, ReplicatedLogStorage, StateRecord, StoredLog } from '../../core/index.ts';
import type { DiskRoom } from './disk-room.ts';
import { NoRoom } from './disk-room.ts';
import type { DiskWatch } from './disk-watch.ts';
import type { RegisterStorage } from './databases.ts';
import type { ScrubSteps } from './scrub/scrub-parts.ts';
import type { WriteAheadLog } from './write-ahead-log/write-ahead-log.ts';

export interface StorageOptions {
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly limits: Limits;
  readonly timings: Timings;
  /** Receives the messages about low and reclaimed disk space. */
  readonly logger?: Logger;
  /**
   * Returns the format that the directory has on disk. Default: the storages write only what the oldest release reads.
   *
   * @internal
   */
  readonly dataFormat?: () => number;
  /** The time between scrubs. Default: they run only on request. @internal */
  readonly scrubIntervalMs?: number;
}

interface Commit {
  readonly write: () => Promise<void>;
  /** When the commit was submitted. Undefined for upkeep, which must not count as a WAL write. */
  readonly askedMs: number | undefined;
  readonly done: () => void;
}

export class LogStorage implements ReplicatedLogStorage {
  readonly space: DiskWatch | undefined;
  #log: WriteAheadLog;
  readonly #registers: RegisterStorage;
  readonly #room: DiskRoom;
  readonly #saveWalPosition: () => void;
  readonly #onFailure: (error: Error) => void;
  readonly #clock: Clock;
  readonly #positionSaveDelayMs: number;
  readonly #syncDuration: Histogram;
  readonly #commitBytes: Histogram;
  readonly #segments: Gauge;
  readonly #retainedBytes: Gauge;
  readonly #full: Gauge;
  readonly #commits: Commit[] = [];
  #isShrinking = false;
  #isAbandoned = false;
  #isClosed = false;
  /** Settles when there is nothing left to write. */
  #work: Promise<void> = Promise.resolve();
  /** Cancels the timer that saves the WAL's position; undefined while no such timer runs. */
  #cancelPositionSave: CancelTimer | undefined;

  /** `saveWalPosition` saves the WAL's id and position in the node records. */
  constructor(
    log: WriteAheadLog,
    registers: RegisterStorage,
    room: DiskRoom,
    saveWalPosition: () => void,
    onFailure: (error: Error) => void,
    { clock, metrics, timings }: StorageOptions,
    space?: DiskWatch,
  ) {
    this.space = space;
    this.#log = log;
    this.#registers = registers;
    this.#room = room;
    this.#saveWalPosition = saveWalPosition;
    this.#onFailure = onFailure;
    this.#clock = clock;
    this.#positionSaveDelayMs = timings.logNoteMs;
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

  /**
   * Erases from the files the entries that the groups have dropped. Commits continue meanwhile. May reject with NoRoom.
   */
  async purge(): Promise<void> {
    await this.#upkeep(() => this.#log.beginPurge());
    while ((await this.#upkeep(() => this.#log.continuePurge())) === false);
  }

  /** Verifies the segments beside the commits. A failed check is repeated between two commits, when no file changes. */
  async *scrub(from: Uint8Array = new Uint8Array()): ScrubSteps {
    // A segment's key is its number in decimal digits.
    const first = Number(Buffer.from(from).toString());
    for (const { segment, check } of this.#log.segmentChecks()) {
      if (segment < first) continue;
      const outcome = await check().catch(() => this.#upkeep(() => check().catch((error: Error) => error)));
      if (outcome instanceof Error) throw outcome;
      yield { bytes: outcome ?? 0, next: Buffer.from(`${segment + 1}`) };
    }
  }

  /**
   * Runs a step between two commits, unless the WAL is abandoned or closed. A step that finds no space holds up no
   * commit.
   */
  #upkeep<Result>(step: () => Promise<Result>): Promise<Result | undefined> {
    return new Promise((resolve, reject) => {
      const write = async (): Promise<void> => {
        try {
          resolve(this.#isAbandoned || this.#isClosed ? undefined : await step());
        } catch (error) {
          if (!(error instanceof NoRoom)) throw error;
          reject(error);
        }
      };
      this.#enqueue(write, () => undefined, false);
    });
  }

  /** Frees some of the WAL's unused space, unless that itself needs more space than is free. */
  shrink(): void {
    if (this.#isShrinking || this.#isAbandoned) return;
    this.#isShrinking = true;
    // The queue reports a failure itself, and a lack of space only ends the attempt.
    const onEnd = (): void => void (this.#isShrinking = false);
    this.#upkeep(() => this.#log.shrink()).then(onEnd, onEnd);
  }

  /**
   * Makes commits complete without being written until `resume`, including one that waits for space. Resolves when none
   * is in flight.
   */
  abandon(): Promise<void> {
    this.#isAbandoned = true;
    this.#cancelPositionSave?.();
    this.#cancelPositionSave = undefined;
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

  /** Writes the queued commits, saves the WAL's position, and closes the WAL. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#work;
    this.#cancelPositionSave?.();
    if (!this.#isAbandoned) this.#saveWalPosition();
    await this.#log.close();
  }

  async #writeAll(): Promise<void> {
    for (let next = this.#commits[0]; next !== undefined; next = this.#commits[0]) {
      try {
        await next.write();
      } catch (error) {
        // The queued commits are never written, because this one has left the files in an unknown state.
        this.#onFailure(error as Error);
        return;
      }
      if (next.askedMs !== undefined) this.#syncDuration.observe((this.#clock.monotonicMs() - next.askedMs) / 1000);
      next.done();
      // The commit leaves the queue only now, so that a commit submitted by `done` does not start a second loop.
      this.#commits.shift();
    }
  }

  async #write(writes: readonly LogWrite[]): Promise<void> {
    const ofLogs = writes.filter(({ records }) => records === undefined);
    const ofRegisters = writes.filter(({ records }) => records !== undefined);
    if (ofRegisters.length > 0) await new Promise<void>((done) => this.#registers.commit(ofRegisters, done));
    // A commit without any writes is synced too, because the node times the disk with it.
    if (ofLogs.length === 0 && ofRegisters.length > 0) return;
    const bytes = await this.#room.write(() => (this.#isAbandoned ? Promise.resolve(0) : this.#log.commit(ofLogs)));
    if (this.#isAbandoned) return;
    this.space?.log.charge(bytes);
    this.#commitBytes.observe(bytes);
    this.#cancelPositionSave ??= this.#clock.setTimer(this.#positionSaveDelayMs, () => {
      this.#cancelPositionSave = undefined;
      this.#saveWalPosition();
    });
  }

  /** Updates the metrics that are sampled only when they are read. */
  collect(): void {
    this.#segments.set(this.#log.segments);
    this.#retainedBytes.set(this.#log.retainedBytes);
    this.#full.set(this.isFull ? 1 : 0);
  }
}
