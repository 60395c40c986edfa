/**
 * Bounds the values and replies that the running transactions of a gateway hold. A value's size is unknown until it
 * arrives. So a large transaction that exceeds the budget, or finds no room for its reply, drops what it has read. It
 * starts again alone, once there is room. The slot for running alone is shared fairly among access tokens, and within a
 * token among the bursts in which its transactions have arrived.
 *
 * State: the bytes that are held, the number of reads in flight, and the transactions that wait.
 */
import { Gate } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { RESULT_BYTES_MAX } from '../../limits.ts';
import type { ReplyRoom } from '../../reply-room.ts';
import { checkResultBytes } from '../../resp/encode-reply.ts';

/**
 * Reports the size of the reads so far, or of the replies. If it throws, the work must end with that error, and must
 * not have written.
 */
export type Hold = (bytes: number) => void;

type Work<Result> = (hold: Hold) => Promise<Result>;

/** The most reads in one round of a transaction, at the default budget. */
const ROUND_READS_MAX = 512;
/** The reads in one round while the full rounds of other transactions are in flight. */
const ROUND_READS_MIN = 2;
const FULL_ROUNDS_MAX = 16;
/** Work up to this size does not wait for larger work. */
const SMALL_BYTES_MAX = 64 * 1024;
/** Takes the place of `SMALL_BYTES_MAX` while so much small work runs that it holds the budget twice. */
const TINY_BYTES_MAX = 4 * 1024;
/** The transactions that begin to wait within this time form a burst. A later one does not wait for all of them. */
const BURST_MS = 1000;
const EXCEEDED = new KvorumError('busy', 'large requests of other connections keep this node busy');

export class ReadBudget {
  readonly bytesMax: number;
  readonly room: ReplyRoom | undefined;
  readonly #gate = new Gate(1, 'large requests');
  #heldBytes = 0;
  #readsInFlight = 0;

  /** `bytesMax` bounds all transactions together, and also the one that starts again alone. */
  constructor(bytesMax: number, room?: ReplyRoom) {
    this.room = room;
    this.bytesMax = bytesMax;
  }

  /**
   * Passes the keys to `read`, one round at a time. Reads beyond the budget still arrive, take memory until they are
   * garbage-collected, and delay those of other connections. So the rounds shrink while many reads are in flight.
   */
  async readInRounds<Key>(keys: readonly Key[], read: (round: Key[]) => Promise<unknown>): Promise<void> {
    const roundMax = Math.ceil(ROUND_READS_MAX * Math.min(1, this.bytesMax / RESULT_BYTES_MAX));
    for (let at = 0; at < keys.length;) {
      const freeReads = FULL_ROUNDS_MAX * roundMax - this.#readsInFlight;
      const round = keys.slice(at, at + Math.max(ROUND_READS_MIN, Math.min(freeReads, roundMax)));
      at += round.length;
      this.#readsInFlight += round.length;
      try {
        await read(round);
      } finally {
        this.#readsInFlight -= round.length;
      }
    }
  }

  /** Counts a reply that needs no transaction. Returns false if it must be dropped instead. */
  takeReply(bytes: number): boolean {
    if (bytes <= SMALL_BYTES_MAX) return true;
    if (this.room?.admits(this.#heldBytes + bytes) === false) return false;
    this.room?.expect(bytes);
    return true;
  }

  /**
   * Runs the work within the budget. Rejects with `busy` if the work has to wait beyond `deadlineMs`, or `signal`
   * aborts while it queues.
   */
  run<Result>(account: ClientAccount, deadlineMs: number, work: Work<Result>, signal?: AbortSignal): Promise<Result> {
    let neededBytes = 0;
    const fits = (bytes: number): boolean => {
      neededBytes = bytes;
      return this.#heldBytes <= this.bytesMax && this.room?.admits(this.#heldBytes) !== false;
    };
    return this.#runWithin(fits, work).catch((cause: unknown) => {
      if (cause !== EXCEEDED) throw cause;
      const nowMs = performance.now();
      const holder = [...account.holder, String(Math.floor(nowMs / BURST_MS))];
      const waiter = { holder, onRefused: account.onRefused.bind(account) };
      return this.#gate.run(waiter, deadlineMs - nowMs, () => this.#runAlone(neededBytes, deadlineMs, work), signal);
    });
  }

  /** The work may need more than is known so far. Each wait is for at least twice as much, so it restarts seldom. */
  async #runAlone<Result>(knownBytes: number, deadlineMs: number, work: Work<Result>): Promise<Result> {
    let neededBytes = knownBytes;
    const fits = (bytes: number): boolean => {
      if (this.room?.fits(this.#heldBytes) !== false) return true;
      neededBytes = Math.min(Math.max(bytes, 2 * neededBytes), this.bytesMax);
      return false;
    };
    for (;;) {
      await this.room?.wait(this.#heldBytes + neededBytes, deadlineMs);
      try {
        return await this.#runWithin(fits, work);
      } catch (cause) {
        if (cause !== EXCEEDED) throw cause;
      }
    }
  }

  /** `fits` is asked whenever large work grows. */
  async #runWithin<Result>(fits: (bytes: number) => boolean, work: Work<Result>): Promise<Result> {
    let ownBytes = 0;
    let hasEnded = false;
    try {
      const result = await work((bytes) => {
        // The reads that outlast the work would otherwise pile up until the last of them has arrived.
        if (hasEnded) throw EXCEEDED;
        if (bytes <= ownBytes) return;
        checkResultBytes(bytes, this.bytesMax);
        this.#heldBytes += bytes - ownBytes;
        ownBytes = bytes;
        const exemptBytes = this.#heldBytes > 2 * this.bytesMax ? TINY_BYTES_MAX : SMALL_BYTES_MAX;
        if (ownBytes > exemptBytes && !fits(ownBytes)) throw EXCEEDED;
      });
      if (ownBytes > SMALL_BYTES_MAX) this.room?.expect(ownBytes);
      return result;
    } finally {
      hasEnded = true;
      this.#heldBytes -= ownBytes;
    }
  }
}
