/**
 * One member's estimate of the present log time, downtime included. It never changes the state by itself: a leader
 * credits only what a majority estimates (downtime-credit.ts).
 *
 * 1. The estimate advances with the monotonic clock and with the machine's suspensions. It uses the wall clock only
 *    across a restart, from the stamp that the member stores with each write of its log.
 * 2. An entry of the present leader sets the estimate to that entry's log time. So a member that has accepted a write
 *    counts no time from before that write as downtime.
 * 3. An entry of an earlier leader may be from before the downtime, and only raises the estimate. The same holds for
 *    the entries of a leader with which the member has lost contact, until that leader has told it the time.
 * 4. Downtime that a credit may have left out is _lost_, and every entry names the group's total. A member that was
 *    down meanwhile has still counted that time, and subtracts it once an entry, a replica snapshot or a poll names it.
 *    With one clock that is ahead, it would otherwise form a majority that shortens the TTLs which were set after the
 *    loss.
 * 5. A child of a split starts with the estimate that its node has for the parent. The log time of the cut would leave
 *    out the time until this node made the cut, or fetched the child's replica snapshot.
 *
 * State: the estimate and when it was set, the lost time, the log time at the end of the log, and the term that rule 3
 * doubts.
 */
import type { Effects, Entry, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { EntryHeader } from '../../state/batch.ts';
import { decodeBatch, elapsedIn, isBlank } from '../../state/batch.ts';
import type { GroupState } from '../../state/group-state.ts';
import type { ClockReading, TimeStamp } from '../../storage/time-stamp.ts';
import { entriesAfter } from '../log-view.ts';
import { elapsedInAll } from './log-clock.ts';
import type { LogSeat } from '../replication-protocol.ts';

/** A smaller difference between the two clocks may be drift, or the duration of a step of the replica. */
const STEP_MS_MIN = 1000;
/** How far a stamp may fall behind the estimate before it is renewed. The delays of entries vary by less. */
const STAMP_LAG_MS_MAX = 20;

function tellsTime({ kind, payload }: Entry): boolean {
  return kind === 'command' && !isBlank(payload);
}

function tellsOutage(entry: Entry): boolean {
  return tellsTime(entry) && elapsedIn(entry.payload).outageMs > 0;
}

export class MemberClock<T extends LogTypes> {
  /** The wall-clock time at which this replica started, or last woke from a suspension. */
  resumedWallMs: number;
  /** The lost time that the estimate leaves out. */
  lostMs: number;
  readonly #seat: LogSeat;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  /** The estimate minus the monotonic time. */
  #offsetMs: number;
  #suspendedMs: number;
  /** The wall-clock time minus the monotonic time, at the last stamp or at the start. */
  #wallAheadMs: number;
  /** The length of the log whose last entry has the log time `#endMs`. */
  #endIndex = 0;
  #endMs = 0;
  /** A term of which an entry has arrived. All entries that follow in this term are its leader's. */
  #seenTerm: number | undefined;
  #doubtedTerm: number | undefined;
  #stamp: TimeStamp | undefined;

  constructor(seat: LogSeat, log: ReplicatedLog<T>, state: GroupState, stamp: TimeStamp | undefined) {
    this.#seat = seat;
    this.#log = log;
    this.#state = state;
    this.#suspendedMs = seat.suspendedMs();
    this.resumedWallMs = seat.wallMs();
    this.#wallAheadMs = this.resumedWallMs - seat.clock.monotonicMs();
    this.lostMs = stamp?.lostMs ?? 0;
    // The difference may be negative. It then cancels the error of a clock that was ahead at the previous start.
    const stampedMs = stamp === undefined ? 0 : stamp.logMs + (this.resumedWallMs - stamp.wallMs);
    const nowMs = seat.clock.monotonicMs();
    this.#offsetMs = stampedMs - nowMs;
    this.onStateLoaded(nowMs);
    if (stamp === undefined) this.#offsetMs += this.#unstampedDowntimeMs();
    this.doubt(log.term.number);
  }

  /**
   * Logs from before cluster version 8 have no stamp. The only member of a group can still measure its downtime,
   * because its own wall clock wrote the header of its last entry.
   */
  #unstampedDowntimeMs(): number {
    const { self, members, configuration = 0 } = this.#seat;
    // Another node may have written the entries before a recovery or a stop-sign.
    const isCurrent = (this.#log.reconfiguration?.configuration.number ?? 0) === configuration;
    if (!isCurrent || members.some((member) => member !== self)) return 0;
    const last = entriesAfter(this.#log, 0).findLast(({ kind, payload }) => kind !== 'command' || !isBlank(payload));
    const header = last?.kind === 'command' ? decodeBatch(last.payload).header : undefined;
    return header === undefined ? 0 : Math.max(0, this.resumedWallMs - header.wallMs);
  }

  /** The log time of the last entry in the log, whether or not it is decided. */
  get endMs(): number {
    return this.#endMs;
  }

  /** Whether the machine was suspended since the last call of `countSuspension`. */
  get wasSuspended(): boolean {
    return this.#uncountedSuspensionMs() > 0;
  }

  #uncountedSuspensionMs(): number {
    return this.#seat.suspendedMs() - this.#suspendedMs;
  }

  /** Adds a suspension since the last call to the estimate, and returns whether there was one. */
  countSuspension(): boolean {
    const addedMs = this.#uncountedSuspensionMs();
    if (addedMs <= 0) return false;
    this.#suspendedMs += addedMs;
    this.#offsetMs += addedMs;
    this.resumedWallMs = this.#seat.wallMs();
    return true;
  }

  estimateMs(nowMs: number): number {
    return Math.min(Math.max(this.#endMs, Math.floor(this.#offsetMs + nowMs)), Number.MAX_SAFE_INTEGER);
  }

  /** Rule 5, at the parent. Undefined while the replica is empty. It may be asked between steps. */
  reading(nowMs: number): ClockReading | undefined {
    if (this.#log.logLength === 0 && this.#state.applied.index === 0) return undefined;
    return { logMs: this.estimateMs(nowMs) + this.#uncountedSuspensionMs(), lostMs: this.lostMs };
  }

  /** Rule 4: the estimate for a leader that knows of this much lost time. */
  estimateWithout(lostMs: number, nowMs: number): number {
    return Math.max(0, this.estimateMs(nowMs) - this.#unknownPartOf(lostMs));
  }

  /** Rule 4, at the leader whose credit leaves the time out. */
  addLoss(addedMs: number): void {
    this.lostMs = Math.min(this.lostMs + addedMs, Number.MAX_SAFE_INTEGER);
  }

  /** Sets the estimate, though never below the end of the log, and ends the doubt of rule 3. */
  set(logMs: number, nowMs: number): void {
    this.#offsetMs = Math.max(logMs, this.#endMs) - nowMs;
    this.#doubtedTerm = undefined;
  }

  /** Rule 3: the next entries of this term may have waited on the way. */
  doubt(term: number): void {
    this.#doubtedTerm = term;
  }

  /** Returns the previous stamp as long as it gives the estimate, or slightly less, so most writes encode none. */
  stamp(nowMs: number): TimeStamp {
    const wallMs = this.#seat.wallMs();
    this.#wallAheadMs = wallMs - nowMs;
    const logMs = this.estimateMs(nowMs);
    const previous = this.#stamp;
    if (previous?.lostMs === this.lostMs) {
      const lagMs = logMs - (previous.logMs + (wallMs - previous.wallMs));
      if (lagMs >= 0 && lagMs <= STAMP_LAG_MS_MAX) return previous;
    }
    this.#stamp = { logMs, lostMs: this.lostMs, wallMs: Math.max(0, Math.ceil(wallMs)) };
    return this.#stamp;
  }

  /** Whether the wall clock was set since the last stamp. A restart would take that step for downtime. */
  hasStepped(nowMs: number): boolean {
    return Math.abs(this.#seat.wallMs() - nowMs - this.#wallAheadMs) >= STEP_MS_MIN;
  }

  /** Called at the start, and after a replica snapshot. */
  onStateLoaded(nowMs: number): void {
    this.#seenTerm = undefined;
    const isFirstState = this.#log.logLength === 0 && this.#state.applied.index > 0;
    if (isFirstState) this.#inherit(nowMs);
    if (this.#state.lostMs > this.lostMs) this.#adoptLoss(this.#state.lostMs);
    this.#measureEnd();
    this.#raiseToEnd(nowMs);
  }

  /** Rule 5. */
  #inherit(nowMs: number): void {
    const parent = this.#seat.parentClock();
    if (parent === undefined) return;
    this.#offsetMs = parent.logMs - this.#uncountedSuspensionMs() - nowMs;
    this.lostMs = parent.lostMs;
  }

  onEffects({ persist, proposals }: Effects<T>, nowMs: number): void {
    const append = persist?.append;
    if (append?.from === this.#endIndex) {
      this.#endIndex += append.entries.length;
      this.#endMs += elapsedInAll(append.entries).elapsedMs;
    } else if (append !== undefined) this.#measureEnd();
    if (this.#endIndex !== this.#log.logLength) this.#measureEnd();
    if (append === undefined) return;
    if (proposals.some((outcome) => 'index' in outcome)) this.set(this.#endMs, nowMs);
    else this.#onReceived(append.entries, nowMs);
  }

  #onReceived(entries: readonly Entry[], nowMs: number): void {
    const last = entries.findLast(tellsTime);
    if (last === undefined) return this.#raiseToEnd(nowMs);
    if (!this.#seat.countsDowntime) return this.set(this.#endMs, nowMs);
    const { number } = this.#log.term;
    // Within a term, time is lost only after an outage. So most entries need not be decoded.
    const isPlain = number === this.#seenTerm && !entries.some(tellsOutage);
    // An entry that names no term counts as the present leader's, because that leader credits no downtime.
    const term = isPlain ? number : (this.#adoptHeaderOf(last)?.term ?? number);
    if (term === number && number !== this.#doubtedTerm && !this.#log.leading) this.set(this.#endMs, nowMs);
    else this.#raiseToEnd(nowMs);
  }

  #adoptHeaderOf({ payload }: Entry): EntryHeader | undefined {
    const { header } = decodeBatch(payload);
    this.#adoptLoss(header?.lostMs ?? 0);
    if (header?.term === this.#log.term.number) this.#seenTerm = header.term;
    return header;
  }

  #adoptLoss(lostMs: number): void {
    this.#offsetMs -= this.#unknownPartOf(lostMs);
    this.lostMs = lostMs;
  }

  #unknownPartOf(lostMs: number): number {
    return Math.max(0, lostMs - this.lostMs);
  }

  #raiseToEnd(nowMs: number): void {
    this.#offsetMs = Math.max(this.#offsetMs, this.#endMs - nowMs);
  }

  #measureEnd(): void {
    const { index, logMs } = this.#state.applied;
    this.#endIndex = this.#log.logLength;
    this.#endMs = logMs + elapsedInAll(entriesAfter(this.#log, index)).elapsedMs;
  }
}
