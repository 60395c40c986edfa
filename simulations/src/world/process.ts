/**
 * The lifetime and the clocks of a simulated process. The process can crash, be paused, and have a wrong clock.
 *
 * Invariants: a callback that one incarnation has registered never runs in another. A paused process runs no callback,
 * and when it resumes, the callbacks that became due run in their order.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import type { Schedule, ScheduledEvent } from './schedule.ts';

/** The simulated wall clock starts here: 2026-01-01. */
const EPOCH_MS = 1_767_225_600_000;
/** The duration of the shortest turn of the event loop. So short a turn hardly ever has more than one input. */
export const SHORTEST_TURN_US = 5;

export class SimulatedProcess {
  readonly #schedule: Schedule;
  #incarnation = 0;
  /** When the current pause began. Undefined while the process is not paused. */
  #pausedUs: number | undefined;
  #stoodStillUs = 0;
  /** Whether the current pause is a suspension of the machine. */
  #isSuspended = false;
  #suspendedUs = 0;
  #postponed = 0;
  #due: (() => void)[] = [];
  /** Handles an exception from the process's code, which would end the process in production. */
  onThrow: (error: unknown) => void = (error) => {
    throw error;
  };
  /** The rate of the process's clock; 1 is true time. It must not change while the process is up. */
  clockRate = 1;
  /** The offset of the process's wall clock, in milliseconds. */
  wallOffsetMs = 0;

  constructor(schedule: Schedule) {
    this.#schedule = schedule;
  }

  /** Invalidates all callbacks that the process has registered so far. */
  nextIncarnation(): void {
    this.#incarnation += 1;
    this.#due = [];
    this.#endPause();
  }

  /** Returns a fence that binds callbacks to the current incarnation. */
  fence(): Fence {
    return new Fence(this, this.#schedule);
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  get standsStill(): boolean {
    return this.#pausedUs !== undefined;
  }

  /** The total time for which the process has been paused, in microseconds. */
  get stoodStillUs(): number {
    return this.#stoodStillUs + (this.#pausedUs === undefined ? 0 : this.#schedule.nowUs - this.#pausedUs);
  }

  /** Pauses the process, as SIGSTOP does. */
  pause(): void {
    this.#pausedUs ??= this.#schedule.nowUs;
  }

  /** Pauses the process as a suspension of its machine does on Linux: the monotonic clock stops too. */
  suspend(): void {
    if (this.standsStill) return;
    this.pause();
    this.#isSuspended = true;
  }

  /** The total time that the monotonic clock has missed, in microseconds. */
  get suspendedUs(): number {
    return this.#suspendedUs + (this.#isSuspended ? this.stoodStillUs - this.#stoodStillUs : 0);
  }

  #endPause(): void {
    this.#suspendedUs = this.suspendedUs;
    this.#isSuspended = false;
    this.#stoodStillUs = this.stoodStillUs;
    this.#pausedUs = undefined;
  }

  resume(): void {
    this.#endPause();
    const due = this.#due;
    this.#due = [];
    for (const run of due) run();
  }

  /** The number of callbacks that became due while the process was paused. */
  get postponed(): number {
    return this.#postponed;
  }

  /** Queues the callback until the process resumes. */
  postpone(run: () => void): void {
    this.#postponed += 1;
    this.#due.push(run);
  }
}

/** The world as one incarnation of a process sees it. */
export class Fence {
  readonly #incarnation: number;
  readonly #process: SimulatedProcess;
  readonly #schedule: Schedule;

  constructor(process: SimulatedProcess, schedule: Schedule) {
    this.#incarnation = process.incarnation;
    this.#process = process;
    this.#schedule = schedule;
  }

  /** Runs the callback, unless this incarnation has ended. A pause postpones the callback. */
  enter(run: () => void): void {
    if (this.#process.incarnation !== this.#incarnation) return;
    if (this.#process.standsStill) {
      this.#process.postpone(() => this.enter(run));
      return;
    }
    try {
      run();
    } catch (error) {
      this.#process.onThrow(error);
    }
  }

  later(delayUs: number, run: () => void): ScheduledEvent {
    return this.#schedule.after(delayUs, () => this.enter(run));
  }

  /** `onTurn` is called after each turn of the event loop, which takes as long as `turnUs` says. */
  clock(onTurn: () => void = () => undefined, turnUs: () => number = () => SHORTEST_TURN_US): Clock {
    const process = this.#process;
    const schedule = this.#schedule;
    const localMs = (us: number): number => (us / 1000) * process.clockRate;
    return {
      monotonicMs: () => localMs(schedule.nowUs - process.suspendedUs),
      suspendedMs: () => localMs(process.suspendedUs),
      wallMs: () => EPOCH_MS + localMs(schedule.nowUs) + process.wallOffsetMs,
      setTimer: (delayMs, callback): CancelTimer => {
        let cancelled = false;
        // As in a real process, time passes during any positive delay. Otherwise a wait for the last nanosecond would
        // repeat forever.
        const delayUs = delayMs > 0 ? Math.max(1, (delayMs * 1000) / process.clockRate) : 0;
        const dueUs = schedule.nowUs - process.suspendedUs + delayUs;
        let { suspendedUs } = process;
        const fire = (): void => {
          // The timer may have become due during a pause, and been cancelled since.
          if (cancelled) return;
          if (process.suspendedUs === suspendedUs) return callback();
          ({ suspendedUs } = process);
          event = this.later(Math.max(0, dueUs - (schedule.nowUs - suspendedUs)), fire);
        };
        let event = this.later(delayUs, fire);
        return () => {
          cancelled = true;
          event.cancel();
        };
      },
      // A deferred callback runs at the end of the turn, so all input that arrives until then forms one batch.
      defer: (callback) => {
        this.later(turnUs(), () => {
          callback();
          onTurn();
        });
      },
    };
  }
}
