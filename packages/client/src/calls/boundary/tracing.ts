/**
 * Publishes the application's calls on the tracing channel `kvorum:call`.
 *
 * State: the trace of the present asynchronous context, by which a request finds its call. Invariants: subscribers get
 * no argument, no result and no original error, because each may hold a value; the context is tracked only while a
 * traced call is pending, because tracking slows every promise of the process before Node.js 24.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import type { Address, ErrorCode, NodeId } from '@kvorum/common';
import { isSameAddress, KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import type { Done, Freshness, Operation } from '../../core/index.ts';
import { ClientCore } from '../../core/index.ts';
import type { Action } from '../../core/steps/steps.ts';
import type { Call } from '../../core/state/task.ts';
import { failure } from '../../core/data-path/tasks.ts';

/**
 * The message of the tracing channel `kvorum:call`. All events of a call get the same object, which is complete in the
 * last ones. At `start` and `end`, only `operation` is known. The events run in the caller's asynchronous context.
 *
 * An iterator such as `scan` is one call, from its first `next()` until it ends. `watch` and `mirror` end when they are
 * ready, and `connect` appears as `ready`. `close`, `status`, background work and a call's own steps, such as the reads
 * of a transaction, are not published.
 */
export interface CallTrace {
  /** The method, as in `KvorumError.operation`: for example `get`, `bucket.put` or `mutex.run`. */
  readonly operation: string;
  /**
   * The node that served the call's last request, or the one that was asked last. Undefined if no partition was asked.
   */
  readonly node: NodeId | undefined;
  /** The address of that node. */
  readonly address: Address | undefined;
  /**
   * The most attempts that one of the call's requests, or its transaction, took. 0 if the call failed before its first
   * attempt.
   */
  readonly attempts: number;
  /** `ok`, the code of a `KvorumError`, or `error` for any other exception. Undefined until the call has ended. */
  readonly outcome: 'ok' | ErrorCode | 'error' | undefined;
  /**
   * Stands in for the call's error, whose message may quote a value. A `KvorumError` keeps its `code` and `outcome`.
   */
  readonly error?: Error;
}

type Trace = { -readonly [Field in keyof CallTrace]: CallTrace[Field] };

const channel = tracingChannel<unknown, Trace>('kvorum:call');
const current = new AsyncLocalStorage<Trace | undefined>();
let pending = 0;

export function isTracing(): boolean {
  return channel.hasSubscribers;
}

/**
 * Publishes the events of `tracePromise`, which itself would reveal the result and the error. `start` must reject, not
 * throw.
 */
export function traceCall<Result>(operation: string, start: () => Promise<Result>): Promise<Result> {
  return begin(operation, (trace) => step(trace, start, () => true));
}

/** Traces an iteration as one call, from its first `next` until it ends or its consumer leaves it. */
export function traceIteration(operation: string, items: AsyncIterator<unknown>): void {
  type Read = () => Promise<IteratorResult<unknown>>;
  const isLast = ({ done }: IteratorResult<unknown>): boolean => done === true;
  let advance = (first: Read): ReturnType<Read> =>
    begin(operation, (trace) => {
      const inCall = AsyncLocalStorage.snapshot();
      advance = (read) => inCall(() => step(trace, read, isLast));
      return advance(first);
    });
  for (const name of ['next', 'return', 'throw'] as const) {
    const method = items[name]?.bind(items);
    if (method !== undefined) items[name] = (value?: unknown) => advance(() => method(value));
  }
}

/** Reports an attempt of the transaction that the caller is in. */
export function traceAttempt(attempt: number): void {
  const trace = current.getStore();
  if (trace !== undefined) trace.attempts = Math.max(trace.attempts, attempt);
}

/** Adds the node and the attempts of each request to the trace of its call. */
export class TracedCore extends ClientCore {
  override submit(
    operation: Operation,
    timeoutMs: number,
    done: Done,
    wanted?: Freshness,
    address?: GroupAddress,
  ): Call {
    if (pending === 0) return super.submit(operation, timeoutMs, done, wanted, address);
    return this.#submitTraced(operation, timeoutMs, done, wanted, address);
  }

  /**
   * Binds an action to its caller's trace. A queued action would otherwise start in the context of the call whose end
   * let it run.
   */
  keepCaller<Result>(action: Action<Result>): Action<Result> {
    return pending === 0 ? action : AsyncLocalStorage.bind(action);
  }

  /**
   * Submits an operation of a traced call. It is separate from `submit`, so that the hot path allocates no closure
   * context.
   */
  #submitTraced(operation: Operation, timeoutMs: number, done: Done, wanted?: Freshness, address?: GroupAddress): Call {
    const trace = current.getStore();
    // The core may call back before it returns the call.
    let call: Call | undefined = undefined;
    const onDone: Done = (outcome, asked) => {
      if (trace !== undefined && trace.outcome === undefined && call?.task !== undefined) {
        const { attempts, link } = call.task;
        const node = this.layout?.nodes.find(({ id, address }) =>
          outcome instanceof KvorumError ? link && isSameAddress(address, link.address) : id === outcome.served.node,
        );
        if (node !== undefined) [trace.node, trace.address] = [node.id, { ...node.address }];
        trace.attempts = Math.max(trace.attempts, attempts);
      }
      // A reply arrives in the context of its socket, and `done` may submit the call's next request.
      if (pending === 0) done(outcome, asked);
      else current.run(trace, done, outcome, asked);
    };
    call = super.submit(operation, timeoutMs, onDone, wanted, address);
    return call;
  }
}

function begin<Result>(operation: string, start: (trace: Trace) => Result): Result {
  const trace: Trace = { operation, node: undefined, address: undefined, attempts: 0, outcome: undefined };
  return channel.start.runStores(trace, () => {
    const result = start(trace);
    channel.end.publish(trace);
    return result;
  });
}

/**
 * Runs one step of a traced call. The promises form a single chain, so that an error keeps its caller's stack and an
 * unhandled rejection stays unhandled.
 */
function step<Result>(
  trace: Trace,
  start: () => Promise<Result>,
  isLast: (result: Result) => boolean,
): Promise<Result> {
  const leave = (): void => {
    pending -= 1;
    if (pending === 0) current.disable();
  };
  pending += 1;
  return current.run(trace, start).then(
    (result) => {
      leave();
      if (isLast(result)) end(trace, undefined);
      return result;
    },
    (error: unknown) => {
      leave();
      end(trace, standInFor(error, trace.operation));
      throw error;
    },
  );
}

function end(trace: Trace, error: Error | undefined): void {
  if (trace.outcome !== undefined) return;
  if (error === undefined) {
    trace.outcome = 'ok';
    trace.attempts ||= 1;
  } else {
    trace.outcome = error instanceof KvorumError ? error.code : 'error';
    trace.error = error;
    channel.error.publish(trace);
  }
  channel.asyncStart.publish(trace);
  channel.asyncEnd.publish(trace);
}

function standInFor(error: unknown, operation: string): Error {
  if (!(error instanceof KvorumError)) return new Error(`${operation} failed with an exception`);
  return failure(error.code, `${operation} failed with ${error.code}`, error.outcome === 'unknown');
}
