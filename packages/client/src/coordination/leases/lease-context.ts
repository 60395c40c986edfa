/**
 * Connects the lease engine to a client or a namespace: the admission of its actions, the step before a write that
 * names a lease, and the close hooks.
 *
 * Invariant: a promise settles only when the engine calls back, so a cancelled claim is withdrawn before its caller
 * hears of it.
 */
import type { LeaseId } from '@kvorum/common';
import type { KeptLease } from '../../core/index.ts';
import { LeaseEngine } from '../../core/index.ts';
import { clientClosed, withOutcome } from '../../core/steps/errors.ts';
import { Pacer } from '../../core/steps/pacer.ts';
import type { Action, Stop } from '../../core/steps/steps.ts';
import { checkSignal } from '../../calls/options/arguments.ts';
import { throwIfAborted, toPromise } from '../../calls/boundary/bridge.ts';
import type { Calls } from '../../calls/boundary/calls.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { RequestOptions } from './leases.ts';
import type { CloseHook } from '../../calls/boundary/shutdown.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

/**
 * The most calls in flight. Further calls with the default timeout wait in a queue, so that a burst of any size does
 * not time out.
 */
const CALLS_IN_FLIGHT_MAX = 1024;

export class LeaseContext {
  readonly engine: LeaseEngine;
  readonly calls: Calls;
  readonly scope: ClientScope;
  readonly #client: ClientContext;
  readonly #pacer: Pacer;
  /** The leases of the locks whose `run` has not ended. */
  readonly #inUse: Set<KeptLease>;
  /** How many calls have asked to renew each lease, without those of closed namespaces. */
  readonly #renewers: WeakMap<KeptLease, number>;

  /** A namespace shares the engine and all state with its `parent`. */
  constructor(scope: ClientScope, parent?: LeaseContext) {
    const client = scope.context;
    this.scope = scope;
    this.calls = scope.shutdown.calls;
    this.#client = client;
    this.engine = parent ? parent.engine : new LeaseEngine(client, client.core);
    this.#pacer = parent ? parent.#pacer : new Pacer(client.clock, CALLS_IN_FLIGHT_MAX);
    this.#inUse = parent ? parent.#inUse : new Set();
    this.#renewers = parent ? parent.#renewers : new WeakMap();
    if (parent !== undefined) return;
    client.prepareLease = async (id, address, options) => {
      if (!this.engine.isAttached(id, address.group)) await this.request(options, this.engine.attach(id, address));
    };
    client.onClose(() => this.#close());
  }

  /**
   * Ties a renewed lease to the process, which stays alive for it, and to the namespace that asked for it. The
   * namespace's close then does to the lease what the engine does to all leases when the client closes.
   */
  endOnClose(lease: KeptLease, tenure: 'owned' | 'adopted'): void {
    this.#renewers.set(lease, (this.#renewers.get(lease) ?? 0) + 1);
    if (lease.isHeld) lease.onEnd(this.calls.keepAlive());
    const { shutdown } = this.scope;
    if (shutdown === this.#client.shutdown) return;
    const onClose: CloseHook = (isForced) => {
      removeHook();
      const renewers = (this.#renewers.get(lease) ?? 1) - 1;
      this.#renewers.set(lease, renewers);
      if (!lease.isHeld || (tenure === 'adopted' && renewers > 0)) return;
      const revokes = tenure === 'owned' && !isForced && !this.#inUse.has(lease);
      const revoked = revokes ? new Promise<void>((resolve) => this.engine.discard(lease, resolve)) : undefined;
      lease.end(clientClosed());
      return revoked;
    };
    const removeHook = shutdown.onClose(onClose);
    lease.onEnd(removeHook);
    if (shutdown.isClosing || !lease.isHeld) void onClose(false);
  }

  nowMs(): number {
    return this.#client.clock.monotonicMs();
  }

  /** Starts an action of the engine, which `options.signal` stops. */
  request<Result>(options: RequestOptions, action: Action<Result>): Promise<Result> {
    if (options?.timeoutMs !== undefined) return this.#start(options, action);
    return this.#start(options, this.#pacer.pace(this.#client.core.keepCaller(action), 'patient'));
  }

  async #start<Result>(options: RequestOptions, action: Action<Result>): Promise<Result> {
    const client = this.#client;
    const signal = checkSignal(options);
    let timeoutMs = options.timeoutMs === Infinity ? Infinity : client.timeoutOf(options);
    // The client explains better than the core why no server answers.
    if (client.core.layout === undefined && !client.isClosing) {
      const startMs = client.clock.monotonicMs();
      await client.ready({ signal, timeoutMs });
      timeoutMs = Math.max(1, timeoutMs - (client.clock.monotonicMs() - startMs));
    }
    throwIfAborted(signal);
    return toPromise(action, signal, 'the operation', timeoutMs);
  }

  /** Like `request`, for an action that `close` stops instead of awaiting it. */
  async waitFor<Result>(options: RequestOptions, action: Action<Result>): Promise<Result> {
    let stop: Stop | undefined;
    const removeHook = this.calls.onDrain(() => stop?.(clientClosed()));
    try {
      return await this.request<Result>(options, (timeoutMs, done) => {
        if (!this.calls.isDraining) {
          stop = action(timeoutMs, done);
          return stop;
        }
        done(clientClosed());
        return () => undefined;
      });
    } finally {
      removeHook();
    }
  }

  /** `close` waits for `body`. If that takes too long, it lets the lease expire instead of revoking it. */
  async runHolding<Result>(lease: KeptLease, body: () => Promise<Result>): Promise<Result> {
    this.#inUse.add(lease);
    try {
      return await this.calls.runBody(body);
    } finally {
      this.#inUse.delete(lease);
    }
  }

  /** Resolves with whether the lease existed. The signal ends the wait, but not the revocation. */
  revoke(id: LeaseId, options: RequestOptions): Promise<boolean> {
    return this.#start(options, (timeoutMs, done) => {
      this.engine.revoke(id, timeoutMs, done);
      return (reason) => done(withOutcome(reason, 'unknown'));
    });
  }

  /** Returns no promise if there is nothing to revoke, so that such a client closes at once. */
  #close(): Promise<void> | undefined {
    const { core, connections, timeoutMs } = this.#client;
    for (const lease of this.#inUse) lease.end(clientClosed());
    // A revocation takes several round trips, which are long to a distant cluster.
    const waitMs = Math.min(timeoutMs, Math.max(0, ...connections.open.map((address) => core.patienceMs(address))));
    let isClosed = false;
    const closing = new Promise<void>((resolve) =>
      this.engine.close(() => {
        isClosed = true;
        resolve();
      }, waitMs),
    );
    return isClosed ? undefined : closing;
  }
}
