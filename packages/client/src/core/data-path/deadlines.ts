/**
 * Enforces every time limit of a task with one periodic sweep, instead of a timer per task: the limit on queueing, the
 * deadline, the fallback to a weaker read, the attempt timeout and the hedging delay. The sweep also detects
 * unresponsive nodes and refused credentials.
 *
 * State: the time of the next sweep. Invariants: at most one sweep is scheduled, and one always is while a task is in
 * flight; sweeps are rare while every task is too young for any limit, since a client with few calls in flight would
 * sweep as often as it calls.
 */
import type { CancelTimer } from '@kvorum/common';
import type { Channels } from '../routing/channels.ts';
import type { Hedges } from './hedges.ts';
import type { PathContext } from './path-context.ts';
import type { Retries } from './retries.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes } from '../routing/routes.ts';
import { Successors } from '../routing/successors.ts';
import type { Operation, Task } from '../state/task.ts';
import { isUnderWay, mayBeApplied } from '../state/task.ts';
import type { Tasks } from './tasks.ts';
import { failure, QUEUE_FULL } from './tasks.ts';

/** The writes whose late result is still of use, unlike that of a reservation or a lease. */
const KEY_WRITES = new Set(['put', 'add', 'delete', 'atomic', 'distributed', 'end-parts']);

/** Selects writes by the keys that they check or change, and by their age. @internal */
export type WriteFilter = (keys: readonly Uint8Array[], ageMs: number) => boolean;

export class Deadlines {
  /**
   * The age up to which a write that may have been applied outlasts its deadline. Its session deduplicates the retries.
   */
  outcomeWaitMs = 0;
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  readonly #hedges: Hedges;
  readonly #successors: Successors;
  #next: { readonly atMs: number; readonly cancel: CancelTimer } | undefined;

  constructor({ ports, routes, channels, tasks, retries }: PathContext, hedges: Hedges) {
    this.#ports = ports;
    this.#routes = routes;
    this.#channels = channels;
    this.#tasks = tasks;
    this.#retries = retries;
    this.#hedges = hedges;
    this.#successors = new Successors(ports, routes);
  }

  /** Schedules a sweep in time for a new task. */
  watch(task: Task): void {
    this.#scheduleSweep(this.#firstLimitMs(task), task.startMs);
  }

  /** Times out a task that is about to leave the sweep's sight, if its deadline has passed. */
  endIfOverdue(task: Task): void {
    this.#extendWhileAdvancing(task);
    if (this.#ports.clock.monotonicMs() >= task.deadlineMs) this.#timeOut(task);
  }

  /** Times out the matching writes that have outlasted their deadline. @internal */
  stopAwaiting(matches: WriteFilter): void {
    const now = this.#ports.clock.monotonicMs();
    for (const task of this.#tasks.values((each) => now >= each.deadlineMs && this.#awaitsOutcome(each, now)))
      for (const call of task.calls)
        if (matches(keysOf(call.operation), now - task.startMs))
          this.#tasks.end(call, failure('timeout', 'the deadline passed', true, { symptom: 'deadline' }));
  }

  /**
   * Returns the earliest time at which a limit of the task can be reached. A read that any member may serve can be
   * hedged at once. A node that was already silent, and refused credentials, are also not noticed before this time.
   */
  #firstLimitMs({ startMs, deadlineMs, freshness }: Task): number {
    const { overdueMsMin, attemptTimeoutMs } = this.#ports.timings;
    return freshness === undefined
      ? startMs + Math.min(overdueMsMin, attemptTimeoutMs, (deadlineMs - startMs) / 2)
      : startMs;
  }

  #scheduleSweep(limitMs: number, nowMs: number): void {
    const { clock, timings } = this.#ports;
    const delayMs = Math.max(timings.sweepMs, Math.floor(limitMs - nowMs));
    if (this.#next !== undefined && this.#next.atMs <= nowMs + delayMs) return;
    this.#next?.cancel();
    // Deferred until pending input is read: a process that was paused must not mistake unread replies for silence.
    this.#next = { atMs: nowMs + delayMs, cancel: clock.setTimer(delayMs, () => clock.defer(this.#onDue)) };
  }

  readonly #onDue = (): void => {
    this.#next?.cancel();
    this.#next = undefined;
    this.#sweep();
    const limitMs = this.#tasks.values().reduce((first, task) => Math.min(first, this.#firstLimitMs(task)), Infinity);
    if (limitMs < Infinity) this.#scheduleSweep(limitMs, this.#ports.clock.monotonicMs());
  };

  #sweep(): void {
    this.#successors.seek();
    this.#routes.links.giveUpSilentNodes();
    this.#failDenied();
    const now = this.#ports.clock.monotonicMs();
    const isDue = (task: Task): boolean =>
      now >=
      Math.min(task.waitsUntilMs, task.deadlineMs, task.weakerAtMs, task.attemptEndsMs, task.hedge?.atMs ?? Infinity);
    for (const task of this.#tasks.values(isDue)) {
      // Ending an earlier task may have ended this one.
      if (!isUnderWay(task)) continue;
      this.#extendWhileAdvancing(task);
      if (now >= task.waitsUntilMs) this.#tasks.fail(task, 'busy', QUEUE_FULL);
      else if (now >= task.deadlineMs && !this.#awaitsOutcome(task, now)) this.#timeOut(task);
      else if (now >= task.weakerAtMs) this.#retries.takeWeaker(task);
      else if (now >= task.attemptEndsMs) this.#retries.abandonAttempt(task, this.#channels.of(task.group));
      else if (task.hedge !== undefined && now >= task.hedge.atMs) this.#hedges.askAnother(task, task.hedge);
    }
  }

  /** Time in which a slow link was moving does not count against an attempt, nor against a part of a bulk transfer. */
  #extendWhileAdvancing(task: Task): void {
    const { link, attempt, calls } = task;
    const advancedMs = link?.advancedMs(attempt) ?? this.#routes.links.advancedMs;
    if (link !== undefined) task.attemptEndsMs = Math.max(task.attemptEndsMs, advancedMs + link.patienceMs);
    const stallMsMax = calls[0]?.stallMsMax ?? 0;
    if (stallMsMax === 0) return;
    task.deadlineMs = Math.max(task.deadlineMs, advancedMs + stallMsMax);
    task.waitsUntilMs = Math.max(task.waitsUntilMs, advancedMs + stallMsMax);
  }

  #awaitsOutcome(task: Task, nowMs: number): boolean {
    if (nowMs >= task.startMs + this.outcomeWaitMs || !mayBeApplied(task)) return false;
    return task.calls.some(({ operation }) => KEY_WRITES.has(operation.type));
  }

  #failDenied(): void {
    const { denial } = this.#routes;
    if (denial === undefined) return;
    for (const task of this.#tasks.values(({ startMs }) => startMs <= denial.sinceMs))
      this.#tasks.fail(task, 'unauthenticated', denial.message);
  }

  #timeOut(task: Task): void {
    const message = `the deadline passed; last error: ${task.lastError}`;
    this.#tasks.fail(task, mayBeApplied(task) ? 'timeout' : 'unavailable', message, 'deadline');
  }
}

function keysOf(operation: Operation): Uint8Array[] {
  return ('checks' in operation ? [...operation.checks, ...operation.operations] : [operation]).map(({ key }) => key);
}
