/**
 * Manages the life cycle of a client's tasks.
 *
 * State: the unfinished tasks. Invariants: a call ends once; a task ends with its last call, and then holds no request,
 * sequence number or space in a window; a command that may have been executed never fails as `not-applied`.
 */
import type { GroupId, KvorumErrorOptions, NodeId, Problem, ReplyBody } from '@kvorum/common';
import { isQuery, KvorumError, nodeName, NumberMap } from '@kvorum/common';
import type { Symptom } from '@kvorum/common/internal';
import { checkInvariant } from '@kvorum/common/internal';
import type { GroupChannel } from '../state/group-channel.ts';
import type { Freshness } from '../levels.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Call, OperationResult, Task } from '../state/task.ts';
import { hasUnrefusedSend, isUnderWay, mayBeApplied, openOf, operationOf, reservationOf } from '../state/task.ts';
import type { Window } from '../state/window.ts';
import { bytesInWindow } from '../state/window.ts';

/** The share of its remaining time that a task may wait for a window. The rest is left for the reply. */
const WAITING_SHARE = 0.8;

export const QUEUE_FULL = 'client queue is full; reduce concurrency or retry later';

const doNothing = (): void => undefined;

export interface TasksHost {
  attempt(task: Task): void;
  onEnded(task: Task): void;
}

const NO_ANSWER = 'no node has answered yet';

export class Tasks {
  readonly #ports: ClientPorts;
  readonly #host: TasksHost;
  /** The unfinished tasks, by id. */
  readonly #tasks = new NumberMap<Task>();
  #lastTask = 0;
  #lastError = NO_ANSWER;

  constructor(ports: ClientPorts, host: TasksHost) {
    this.#ports = ports;
    this.#host = host;
  }

  get size(): number {
    return this.#tasks.size;
  }

  get lastError(): string {
    return this.#lastError;
  }

  values(isWanted?: (task: Task) => boolean): Task[] {
    return this.#tasks.values(isWanted);
  }

  add(calls: readonly Call[], timeoutMs: number, wanted: Freshness | undefined, group: GroupId): Task {
    const now = this.#ports.clock.monotonicMs();
    const freshness: Freshness | undefined = wanted?.level === 'eventual' ? { level: 'eventual' } : wanted;
    this.#lastTask += 1;
    const task: Task = {
      id: this.#lastTask,
      calls,
      open: calls.length,
      group,
      startMs: now,
      deadlineMs: now + timeoutMs,
      freshness,
      minRevision: 0,
      place: undefined,
      maybeApplied: false,
      unrefused: undefined,
      attempts: 0,
      atOnce: 0,
      attemptStartMs: now,
      attemptEndsMs: Infinity,
      attempt: undefined,
      hedge: undefined,
      fellBack: undefined,
      settlesFromMs: now + Math.min(this.#ports.timings.leaderlessMsMax, timeoutMs / 2),
      // Half the timeout leaves a member enough time to answer.
      weakerAtMs: freshness?.fallback === 'weaker' ? now + timeoutMs / 2 : Infinity,
      bytes: 0,
      window: undefined,
      waitsUntilMs: Infinity,
      stopWaiting: doNothing,
      link: undefined,
      lastError: this.#lastError,
    };
    this.#register(task);
    return task;
  }

  #register(task: Task): void {
    this.#tasks.set(task.id, task);
    for (const call of task.calls) {
      call.task = task;
      task.bytes += bytesInWindow(1, call.weight);
    }
  }

  /** Returns whether the task may be sent now. Otherwise it waits, and is attempted again when its window has space. */
  isLetIn(task: Task, channel: GroupChannel): boolean {
    const operation = operationOf(task);
    if (task.window !== undefined || reservationOf(operation) !== undefined) return true;
    const window = isQuery(operation) || operation.type === 'lease-renew' ? channel.readWindow : channel.window;
    if (window.enter(task, task.bytes, task.open)) {
      task.window = window;
      return true;
    }
    const nowMs = this.#ports.clock.monotonicMs();
    task.waitsUntilMs = nowMs + WAITING_SHARE * (task.deadlineMs - nowMs);
    return false;
  }

  #leave(window: Window<Task>, bytes: number): void {
    window.leave(bytes, (task) => {
      task.window = window;
      task.waitsUntilMs = Infinity;
      if (isUnderWay(task)) this.#host.attempt(task);
      else this.#leave(window, task.bytes);
    });
  }

  /** Splits a task into tasks of `size` open calls. Each call keeps its sequence number and its share of the window. */
  split(task: Task, size = 1): void {
    const open = openOf(task.calls);
    const batches = Array.from({ length: Math.ceil(open.length / size) }, (_, at) =>
      open.slice(at * size, (at + 1) * size),
    );
    this.#replace(task, batches);
  }

  /** Replaces a task that never ran with one task per batch. The calls give up their sequence numbers and window. */
  restart(task: Task, batches: readonly (readonly Call[])[]): void {
    const { place, window, bytes } = task;
    for (const call of openOf(task.calls)) place?.channel.settle(place.session, call.sequence);
    task.stopWaiting();
    task.stopWaiting = doNothing;
    task.place = undefined;
    task.window = undefined;
    task.unrefused = undefined;
    task.overQuota = undefined;
    task.waitsUntilMs = Infinity;
    this.#replace(task, batches);
    if (window !== undefined) this.#leave(window, bytes);
  }

  #replace(task: Task, batches: readonly (readonly Call[])[]): void {
    const fresh = { bytes: 0, attempt: undefined, attemptEndsMs: Infinity, hedge: undefined };
    const parts = batches.map((calls) => {
      this.#lastTask += 1;
      return { ...task, ...fresh, id: this.#lastTask, calls, open: calls.length };
    });
    // The old task is not reused, because its back-off timer or its hedge may still call back.
    task.open = 0;
    for (const part of parts) {
      this.#register(part);
      if (part.window !== undefined) task.bytes -= part.bytes;
    }
    for (const part of parts) this.#host.attempt(part);
    this.forget(task);
  }

  end(call: Call, outcome: OperationResult | KvorumError): void {
    const { done, task } = call;
    if (done === undefined) return;
    call.done = undefined;
    if (task !== undefined) {
      checkInvariant(isUnderWay(task), 'a call ends once');
      task.place?.channel.settle(task.place.session, call.sequence);
      task.open -= 1;
      if (task.open === 0) this.forget(task);
    }
    done(outcome, task?.group ?? 0);
  }

  forget(task: Task): void {
    this.#tasks.delete(task.id);
    task.attempt?.cancel();
    task.hedge?.pending?.cancel();
    task.stopWaiting();
    this.#host.onEnded(task);
    if (task.window !== undefined) this.#leave(task.window, task.bytes);
  }

  finish(task: Task, outcome: OperationResult | KvorumError): void {
    for (const call of task.calls) this.end(call, outcome);
  }

  fail(task: Task, code: KvorumError['code'], message: string, symptom?: Symptom): void {
    this.finish(task, failure(code, message, isOutcomeUnknown(task), { symptom }));
  }

  refuse(task: Task, problem: Problem): void {
    this.finish(task, failureOf(problem, isOutcomeUnknown(task)));
  }

  /** The rest of the call's task continues. */
  cancel(call: Call): void {
    const isUnknown = call.task !== undefined && isOutcomeUnknown(call.task);
    this.end(call, failure('cancelled', 'the operation was cancelled', isUnknown));
  }

  failOnUnexpectedReply(task: Task, node: NodeId, { type }: ReplyBody): void {
    task.maybeApplied = true;
    this.fail(
      task,
      'bad-request',
      `${nodeName(node)} sent an unexpected ${type} reply to a ${operationOf(task).type} request`,
    );
  }

  /** Records an error as the explanation for the tasks that have not had an attempt yet. */
  noteTrouble(trouble: string): void {
    this.#lastError = trouble;
    for (const task of this.#tasks.values(({ attempts }) => attempts === 0)) task.lastError = trouble;
  }

  /**
   * Forgets earlier trouble when a layout arrives, so that it does not explain a later timeout. A task that waits for
   * more, such as a session, keeps its reason.
   */
  clearTrouble(): void {
    if (this.#lastError === NO_ANSWER) return;
    this.#lastError = NO_ANSWER;
    for (const task of this.#tasks.values(({ attempts }) => attempts === 0))
      if (task.stopWaiting === doNothing) task.lastError = NO_ANSWER;
  }
}

function isOutcomeUnknown(task: Task): boolean {
  const isUnknown = mayBeApplied(task);
  checkInvariant(isUnknown || !hasUnrefusedSend(task), 'a possibly executed command never ends as not-applied');
  return isUnknown;
}

/**
 * Creates an error without a stack. The core's stack would tell a caller nothing, and capturing it takes longer than an
 * operation.
 */
export function failure(
  code: KvorumError['code'],
  message: string,
  isUnknown: boolean,
  { reason, symptom }: Pick<KvorumErrorOptions, 'reason' | 'symptom'> = {},
): KvorumError {
  const errors = Error as { stackTraceLimit?: number };
  const { stackTraceLimit = 0 } = errors;
  errors.stackTraceLimit = 0;
  const error = new KvorumError(code, message, { outcome: isUnknown ? 'unknown' : 'not-applied', reason, symptom });
  errors.stackTraceLimit = stackTraceLimit;
  return error;
}

export function failureOf({ code, message, reason }: Problem, isUnknown: boolean): KvorumError {
  return failure(code, message, isUnknown, { reason });
}
