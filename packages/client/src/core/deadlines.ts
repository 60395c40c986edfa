/**
 * Enforces every time limit of a task with one periodic sweep, instead of a timer per task: the limit on queueing, the deadline, the
 * fallback to a weaker read, the attempt timeout and the hedging delay. The sweep also detects unresponsive nodes and refused credentials.
 *
 * State: whether a sweep is scheduled. Invariant: at most one sweep is scheduled, and one always is while a task is in flight.
 */
import type { Channels } from './channels.ts';
import type { Hedges } from './hedges.ts';
import type { PathContext } from './path-context.ts';
import type { Retries } from './retries.ts';
import type { ClientPorts, Routes } from './routes.ts';
import { Successors } from './successors.ts';
import type { Task } from './task.ts';
import { isUnderWay, mayBeApplied } from './task.ts';
import type { Tasks } from './tasks.ts';
import { QUEUE_FULL } from './tasks.ts';

export class Deadlines {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #channels: Channels;
  readonly #tasks: Tasks;
  readonly #retries: Retries;
  readonly #hedges: Hedges;
  readonly #successors: Successors;
  #isScheduled = false;

  constructor({ ports, routes, channels, tasks, retries }: PathContext, hedges: Hedges) {
    this.#ports = ports;
    this.#routes = routes;
    this.#channels = channels;
    this.#tasks = tasks;
    this.#retries = retries;
    this.#hedges = hedges;
    this.#successors = new Successors(ports, routes);
  }

  scheduleSweep(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const { clock, timings } = this.#ports;
    const sweep = (): void => {
      this.#isScheduled = false;
      this.#sweep();
      if (this.#tasks.size > 0) this.scheduleSweep();
    };
    // Deferred until pending input is read: a process that was paused must not mistake unread replies for silence.
    clock.setTimer(timings.sweepMs, () => clock.defer(sweep));
  }

  #sweep(): void {
    this.#successors.seek();
    this.#routes.giveUpSilentNodes();
    this.#failDenied();
    const now = this.#ports.clock.monotonicMs();
    const isDue = (task: Task): boolean =>
      now >=
      Math.min(task.waitsUntilMs, task.deadlineMs, task.weakerAtMs, task.attemptEndsMs, task.hedge?.atMs ?? Infinity);
    for (const task of this.#tasks.values(isDue)) {
      // Ending an earlier task may have ended this one.
      if (!isUnderWay(task)) continue;
      if (now >= task.waitsUntilMs) this.#tasks.fail(task, 'busy', QUEUE_FULL);
      else if (now >= task.deadlineMs) this.#timeOut(task);
      else if (now >= task.weakerAtMs) this.#retries.takeWeaker(task);
      else if (now >= task.attemptEndsMs) this.#retries.abandonAttempt(task, this.#channels.of(task.group));
      else if (task.hedge !== undefined && now >= task.hedge.atMs) this.#hedges.askAnother(task, task.hedge);
    }
  }

  #failDenied(): void {
    const { denial } = this.#routes;
    if (denial === undefined) return;
    for (const task of this.#tasks.values(({ startMs }) => startMs <= denial.sinceMs))
      this.#tasks.fail(task, 'unauthenticated', denial.message);
  }

  #timeOut(task: Task): void {
    const message = `the deadline passed; last error: ${task.lastError}`;
    this.#tasks.fail(task, mayBeApplied(task) ? 'timeout' : 'unavailable', message);
  }
}
