/**
 * What the features of a client share: the core, its ports, and promises with cancellation around its callbacks.
 *
 * State: the core, the shutdown, the layout poll. Invariants: each call settles once, by the
 * core's own deadline; the core stays open until the close hooks have finished.
 */
import type { Address, CancelTimer, Clock, GroupId, Layout, Random } from '@kvorum/common';
import { KvorumError, METADATA_PROTOCOL } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { reportViolationsTo } from '@kvorum/common/internal';
import { backgroundClock, SystemClock } from '../adapters/system-clock.ts';
import { SystemRandom } from '../adapters/system-random.ts';
import { warnOfViolation } from '../adapters/violation-warning.ts';
import type {
  ClientTimings,
  ConnectionEvent,
  Done,
  Freshness,
  Operation,
  OperationResult,
  Seen,
} from '../core/index.ts';
import { defaultClientTimings } from '../core/index.ts';
import { clientClosed } from '../core/steps/errors.ts';
import type { Submitted } from '../core/procedures/requests.ts';
import { submitting } from '../core/procedures/requests.ts';
import type { Action, Stop } from '../core/steps/steps.ts';
import { waiting } from '../core/steps/steps.ts';
import { checkLevel, checkSignal, checkTimeout } from './options/arguments.ts';
import { toPromise } from './boundary/bridge.ts';
import { callError, namingCounter, rejectInCaller } from './boundary/call-error.ts';
import type { Calls } from './boundary/calls.ts';
import type { CloseHook } from './boundary/shutdown.ts';
import { Shutdown } from './boundary/shutdown.ts';
import { Connections } from './connections/connections.ts';
import { KeyQueue } from './key-queue.ts';
import type { CallOptions, GetOptions, ServedBy } from './key-value.ts';
import type { Convert } from './boundary/results.ts';
import { servedBy } from './boundary/results.ts';
import { TracedCore } from './boundary/tracing.ts';
import type { OpenTransport } from './connections/transport.ts';
import { outsideAttempts } from './boundary/enclosing-attempts.ts';

export interface ContextOptions {
  readonly servers: readonly Address[];
  readonly transport: OpenTransport;
  /** What the error of a failed first connection says after its cause. */
  readonly failureNotes?: readonly string[];
  readonly timeoutMs: number;
  readonly giveUpRefusedMs: number;
  readonly after: Seen | undefined;
  readonly timings?: Partial<ClientTimings> | undefined;
}

/** Resolves once the group's keys can be attached to the lease. Rejects with `lease-expired` if the lease has ended. */
export type PrepareLease = (lease: number, address: GroupAddress, options: CallOptions) => Promise<void>;

/** The longest timer delay that Node.js supports. A longer timer fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const NAMED_BUSY_ERRORS_MAX = 32;

const doNothing = (): void => undefined;

export class ClientContext {
  readonly core: TracedCore;
  readonly connections: Connections;
  readonly random: Random = new SystemRandom();
  /** The default timeout of an operation. */
  readonly timeoutMs: number;
  /** Awaited before each write that names a lease. The lease feature installs it. */
  prepareLease: PrepareLease = () => Promise.resolve();
  readonly #clock = new SystemClock();
  readonly shutdown: Shutdown;
  readonly calls: Calls;
  /**
   * The queue of this client's transactions that have had a conflict. Only the first at a key reserves it, so a client
   * takes one place in the leader's queue.
   */
  readonly keyQueue = new KeyQueue();
  /**
   * How many more transactions reserve instead of only queueing. It is reset when another writer causes a conflict for
   * a queued one.
   */
  reservingTransactions = 0;
  readonly #giveUpRefusedMs: number;
  /** Runs from the first layout until `close`, and never keeps the process alive. */
  #cancelLayoutPoll: CancelTimer | undefined;
  #busyCallers = 0;

  constructor(options: ContextOptions) {
    const { servers, transport, failureNotes, timeoutMs, giveUpRefusedMs, after, timings: overrides } = options;
    reportViolationsTo(warnOfViolation);
    this.timeoutMs = timeoutMs;
    this.#giveUpRefusedMs = giveUpRefusedMs;
    const dialMsMax = Math.min(Math.max(defaultClientTimings.dialMsMax, timeoutMs), TIMER_MS_MAX);
    this.connections = new Connections(servers, transport, dialMsMax, failureNotes);
    const { dialer, connectTimeoutMs, keepAlive } = this.connections.transport;
    if (keepAlive !== undefined) this.#clock.release();
    this.shutdown = new Shutdown(this.#clock, (isForced) => this.#disconnect(isForced), keepAlive);
    this.calls = this.shutdown.calls;
    const timings = { ...defaultClientTimings, connectTimeoutMs, dialMsMax, ...overrides };
    const ports = { clock: this.#clock, random: this.random, dialer, timings };
    this.core = new TracedCore(ports, servers, (event) => this.#onEvent(event), after);
  }

  get clock(): Clock {
    return this.#clock;
  }

  /** True once `close` no longer waits for started calls. */
  get isClosing(): boolean {
    return this.shutdown.isClosing;
  }

  /** The validated timeout of a call. */
  timeoutOf(options: CallOptions): number {
    return checkTimeout(options.timeoutMs ?? this.timeoutMs);
  }

  /** Resolves with the layout, and connects first if necessary. */
  ready(options: CallOptions): Promise<Layout> {
    const timeoutMs = this.timeoutOf(options);
    const { core, connections } = this;
    const connect = waiting<Layout>((finish) => [
      core.whenReady(timeoutMs, (outcome) =>
        finish(outcome instanceof KvorumError ? connections.explain(outcome) : outcome),
      ),
      this.#clock.setTimer(Math.min(this.#giveUpRefusedMs, timeoutMs), () => {
        if (core.layout === undefined && connections.doAllSeedsRefuse)
          finish(connections.explain(new KvorumError('unavailable', '')));
      }),
      this.watchSeeds(finish),
      this.onClose(() => finish(clientClosed())),
    ]);
    return toPromise(connect, options.signal, 'connecting');
  }

  /**
   * Fails a `waiting` action when the client closes, or at once if it is closing. Returns a function that removes the
   * hook.
   */
  failOnClose(fail: Stop): () => void {
    if (this.isClosing) fail(clientClosed());
    return this.onClose(() => fail(clientClosed()));
  }

  /** Runs an operation. `address` is that of `ClientCore.submit`. Throws if the options are invalid. */
  submit(
    operation: Operation,
    options: CallOptions,
    freshness?: Freshness,
    address?: GroupAddress,
  ): Promise<Submitted> {
    const signal = checkSignal(options);
    const { core, connections } = this;
    const submit: Action<Submitted> = (timeoutMs, done) => {
      let seedFailure: KvorumError | undefined;
      const unwatch = this.watchSeeds((error) => {
        seedFailure = error;
        stop(error);
      });
      const hasOwnTimeout = options.timeoutMs !== undefined;
      const stop = submitting(core, operation, { address, freshness, hasOwnTimeout })(timeoutMs, (outcome) => {
        unwatch();
        const isUnconnected = outcome instanceof KvorumError && core.layout === undefined;
        done(seedFailure ?? (isUnconnected ? connections.explain(outcome) : outcome));
      });
      return stop;
    };
    return toPromise(submit, signal, 'the operation', this.timeoutOf(options));
  }

  /**
   * Runs an operation that is routed by its key, and allocates only one promise. An exception from `create` or
   * `convert` rejects that promise. `method` and `key` label an error that occurs before the operation exists.
   * `address` is that of `ClientCore.submit`.
   */
  call<Result>(
    create: () => Operation,
    options: GetOptions,
    convert: Convert<Result>,
    method = 'call',
    key?: unknown,
    address?: GroupAddress,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const { core } = this;
      // Checked first, so that overload costs few allocations.
      if (core.isBusy) return this.#rejectAsBusy(resolve, reject, method, key);
      try {
        const signal = checkSignal(options);
        const operation = create();
        if (this.isClosing) throw clientClosed();
        const freshness = operation.type === 'get' ? checkLevel(options) : undefined;
        const timeoutMs = this.timeoutOf(options);
        const done = this.#settler(resolve, operation, options, convert);
        this.calls.begin();
        // The common case: only the core can end the call.
        if (signal === undefined && core.layout !== undefined)
          core.submit(operation, timeoutMs, done, freshness, address);
        else
          this.submit(operation, options, freshness, address).then(
            ({ reply, group }) => done(reply, group),
            (error: KvorumError) => done(error, 0),
          );
      } catch (error) {
        throw callError(error, method, key);
      }
    });
  }

  /** Describes who served a reply, and reports it to `onServed`. */
  servedBy(reply: OperationResult, group: GroupId, options: GetOptions): ServedBy {
    const by = servedBy(reply, group, this.core.layout?.groups[group]?.protocol ?? METADATA_PROTOCOL, options);
    if (options.onServed !== undefined) reportServed(options, by);
    return by;
  }

  /** Adds a hook that runs when the connection closes. Returns a function that removes the hook. */
  onClose(hook: CloseHook): () => void {
    return this.shutdown.onClose(hook);
  }

  #disconnect(isForced: boolean): Promise<void> {
    this.#cancelLayoutPoll?.();
    this.core.close();
    this.#clock.release();
    this.connections.transport.keepAlive?.close();
    return this.connections.close(isForced);
  }

  /** Separate from `call`, so that an operation in flight retains none of its arguments. */
  #settler<Result>(
    resolve: (result: Result | Promise<never>) => void,
    operation: Operation,
    options: GetOptions,
    convert: Convert<Result>,
  ): Done {
    return (outcome, group) => {
      this.calls.end();
      if (outcome instanceof KvorumError) return resolve(failureOf(operation, outcome));
      try {
        resolve(convert(outcome, this.servedBy(outcome, group, options)));
      } catch (error) {
        resolve(failureOf(operation, error));
      }
    };
  }

  /**
   * A stack costs more than a put. Under overload, the callers beyond the first of a turn therefore share one plain
   * error.
   */
  #rejectAsBusy(
    resolve: (result: Promise<never>) => void,
    reject: (error: unknown) => void,
    method: string,
    key: unknown,
  ): void {
    if (this.#busyCallers === NAMED_BUSY_ERRORS_MAX) return this.core.sayBusy(reject);
    this.#busyCallers += 1;
    this.core.sayBusy((error) => {
      this.#busyCallers = 0;
      resolve(rejectInCaller(error, method, key));
    });
  }

  /** A failure of the seeds matters only until the first layout has arrived. */
  watchSeeds(onFailure: (error: KvorumError) => void): () => void {
    if (this.core.layout !== undefined) return doNothing;
    return this.connections.watchSeeds((error) => {
      if (this.core.layout === undefined) onFailure(error);
    });
  }

  #onEvent(event: ConnectionEvent): void {
    if (event.type === 'layout' && this.#cancelLayoutPoll === undefined) this.#scheduleLayoutPoll();
    this.connections.onEvent(event);
  }

  #scheduleLayoutPoll(): void {
    this.#cancelLayoutPoll = backgroundClock.setTimer(defaultClientTimings.layoutPollMs, () => {
      this.#scheduleLayoutPoll();
      this.core.pollLayout();
    });
  }
}

/** Separate from `servedBy`, so that a call without `onServed` allocates no closure context. */
function reportServed(options: CallOptions, served: ServedBy): void {
  outsideAttempts(() => options.onServed?.(served));
}

function failureOf({ type, key }: Operation, error: unknown): Promise<never> {
  if (error instanceof KvorumError && error.code === 'out-of-range' && error.key !== undefined)
    return rejectInCaller(namingCounter(error), type, error.key);
  return rejectInCaller(error, type === 'cas-version' ? 'cas' : type, key);
}
