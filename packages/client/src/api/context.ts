/**
 * What the features of a client share: the core, its ports, and promises with cancellation around its callbacks.
 *
 * State: the core, the close hooks, the layout poll. Invariants: each call settles once, by the core's own deadline; the core
 * stays open until the close hooks have finished.
 */
import type { Address, Clock, GroupId, Layout, Random } from '@kvorum/common';
import { KvorumError, METADATA_GROUP, METADATA_PROTOCOL } from '@kvorum/common';
import { SystemClock } from '../adapters/system-clock.ts';
import { SystemRandom } from '../adapters/system-random.ts';
import type {
  ClientTimings,
  ConnectionEvent,
  Done,
  Freshness,
  Operation,
  OperationResult,
  Seen,
} from '../core/index.ts';
import { ClientCore, defaultClientTimings } from '../core/index.ts';
import { checkLevel, checkSignal, checkTimeout } from './arguments.ts';
import { Connections } from './connections.ts';
import type { CallOptions, GetOptions, ServedBy } from './key-value.ts';
import type { Convert } from './results.ts';
import { servedBy } from './results.ts';
import { settleOnce } from './settle-once.ts';
import type { OpenTransport } from './transport.ts';

export interface ContextOptions {
  readonly servers: readonly Address[];
  readonly transport: OpenTransport;
  readonly timeoutMs: number;
  readonly giveUpRefusedMs: number;
  readonly after: Seen | undefined;
  readonly timings?: Partial<ClientTimings> | undefined;
}

export interface Submitted {
  readonly reply: OperationResult;
  readonly group: GroupId;
}

/** Resolves once keys of `group` can be attached to the lease. Rejects with `lease-expired` if the lease has ended. */
export type PrepareLease = (lease: number, group: GroupId, options: CallOptions) => Promise<void>;

/** Runs when the client closes. A hook that returns a promise may still submit operations, and must bound its own time. */
export type CloseHook = () => Promise<void> | void;

/** Node.js fires a longer timer at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const doNothing = (): void => undefined;

export class ClientContext {
  readonly core: ClientCore;
  readonly connections: Connections;
  readonly random: Random = new SystemRandom();
  /** The default timeout of an operation. */
  readonly timeoutMs: number;
  /** Awaited before each write that names a lease. The lease feature installs it. */
  prepareLease: PrepareLease = () => Promise.resolve();
  readonly #clock = new SystemClock();
  readonly #giveUpRefusedMs: number;
  readonly #closeHooks = new Set<CloseHook>();
  /** Runs from the first layout until `close`, and never keeps the process alive. */
  #layoutPoll: NodeJS.Timeout | undefined;
  #isClosing = false;

  constructor({ servers, transport, timeoutMs, giveUpRefusedMs, after, timings: overrides }: ContextOptions) {
    this.timeoutMs = timeoutMs;
    this.#giveUpRefusedMs = giveUpRefusedMs;
    const dialMsMax = Math.min(Math.max(defaultClientTimings.dialMsMax, timeoutMs), TIMER_MS_MAX);
    this.connections = new Connections(servers, transport, dialMsMax);
    const { dialer, connectTimeoutMs } = this.connections.transport;
    const timings = { ...defaultClientTimings, connectTimeoutMs, dialMsMax, ...overrides };
    const ports = { clock: this.#clock, random: this.random, dialer, timings };
    this.core = new ClientCore(ports, servers, (event) => this.#onEvent(event), after);
  }

  get clock(): Clock {
    return this.#clock;
  }

  /** True from the call of `close` on. */
  get isClosing(): boolean {
    return this.#isClosing;
  }

  /** The validated timeout of a call. */
  timeoutOf(options: CallOptions): number {
    return checkTimeout(options.timeoutMs ?? this.timeoutMs);
  }

  /** Resolves with the layout, and connects first if necessary. */
  ready(options: CallOptions): Promise<Layout> {
    const timeoutMs = this.timeoutOf(options);
    const { core, connections } = this;
    return settleOnce(options.signal, (settle) => {
      const stop = core.whenReady(timeoutMs, (outcome) =>
        settle(outcome instanceof KvorumError ? connections.explain(outcome) : outcome),
      );
      const cancelTimer = this.#clock.setTimer(Math.min(this.#giveUpRefusedMs, timeoutMs), () => {
        if (core.layout === undefined && connections.doAllSeedsRefuse)
          settle(connections.explain(new KvorumError('unavailable', '')));
      });
      const unwatch = this.watchSeeds(settle);
      const release = (): void => {
        stop();
        cancelTimer();
        unwatch();
      };
      return { cancel: () => new KvorumError('cancelled', 'connecting was cancelled'), release };
    });
  }

  /** The groups that hold keys. */
  async dataGroups(options: CallOptions): Promise<GroupId[]> {
    const { groups } = this.core.layout ?? (await this.ready(options));
    return groups.map(({ id }) => id).filter((id) => id !== METADATA_GROUP);
  }

  /** Runs an operation. `group` addresses one that is not routed by its key. Throws if the options are invalid. */
  submit(operation: Operation, options: CallOptions, freshness?: Freshness, group?: GroupId): Promise<Submitted> {
    const signal = checkSignal(options);
    const timeoutMs = this.timeoutOf(options);
    const { core } = this;
    return settleOnce(signal, (settle) => {
      let failed: KvorumError | undefined;
      const onOutcome: Done = (outcome, asked) => {
        if (!(outcome instanceof KvorumError)) return settle({ reply: outcome, group: asked });
        failed = outcome;
        settle(core.layout === undefined ? this.connections.explain(failed) : failed);
      };
      const call = core.submit(operation, timeoutMs, onOutcome, freshness, group);
      const unwatch = this.watchSeeds((error) => {
        settle(error);
        core.cancel(call);
      });
      return {
        // The core knows whether the operation was sent.
        cancel: () => {
          core.cancel(call);
          return failed ?? new KvorumError('cancelled', 'the operation was cancelled');
        },
        release: unwatch,
      };
    });
  }

  /** Runs an operation that is routed by its key, with a single promise. What `create` or `convert` throws rejects it. */
  call<Result>(create: () => Operation, options: GetOptions, convert: Convert<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const { core } = this;
      // Checked first, so that overload costs no allocation.
      if (core.isBusy) return core.sayBusy(reject);
      const signal = checkSignal(options);
      const operation = create();
      if (this.#isClosing) throw new KvorumError('closed', 'the client is closed');
      const freshness = operation.type === 'get' ? checkLevel(options) : undefined;
      const done = this.#settler(resolve, reject, options, convert);
      if (signal !== undefined || core.layout === undefined) {
        this.submit(operation, options, freshness).then(({ reply, group }) => done(reply, group), reject);
        return;
      }
      // The common case: only the core can end the call.
      core.submit(operation, this.timeoutOf(options), done, freshness);
    });
  }

  /** Describes who served a reply, and reports it to `onServed`. */
  servedBy(reply: OperationResult, group: GroupId, options: GetOptions): ServedBy {
    const by = servedBy(reply, group, this.core.layout?.groups[group]?.protocol ?? METADATA_PROTOCOL, options);
    options.onServed?.(by);
    return by;
  }

  /** Returns a function that removes the hook. A hook that is added once `isClosing` is true never runs. */
  onClose(hook: CloseHook): () => void {
    this.#closeHooks.add(hook);
    return () => this.#closeHooks.delete(hook);
  }

  /** Call it once. */
  async close(): Promise<void> {
    this.#isClosing = true;
    const running = [...this.#closeHooks].flatMap((hook) => hook() ?? []);
    if (running.length > 0) await Promise.allSettled(running);
    clearInterval(this.#layoutPoll);
    this.core.close();
    this.#clock.release();
    await this.connections.close();
  }

  /** Separate from `call`, so that an operation in flight retains none of its arguments. */
  #settler<Result>(
    resolve: (result: Result) => void,
    reject: (error: unknown) => void,
    options: GetOptions,
    convert: Convert<Result>,
  ): Done {
    return (outcome, group) => {
      if (outcome instanceof KvorumError) return reject(outcome);
      try {
        resolve(convert(outcome, this.servedBy(outcome, group, options)));
      } catch (error) {
        reject(error);
      }
    };
  }

  /** A failure of the seeds matters only until the first layout has arrived. */
  watchSeeds(onFailure: (error: KvorumError) => void): () => void {
    if (this.core.layout !== undefined) return doNothing;
    return this.connections.watchSeeds((error) => {
      if (this.core.layout === undefined) onFailure(error);
    });
  }

  #onEvent(event: ConnectionEvent): void {
    if (event.type === 'layout')
      this.#layoutPoll ??= setInterval(() => this.core.pollLayout(), defaultClientTimings.layoutPollMs).unref();
    this.connections.onEvent(event);
  }
}
