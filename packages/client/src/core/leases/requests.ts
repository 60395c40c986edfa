/** The client core and the clock as actions for procedures. State: the pacer of each group. */
import type { Change, Clock, CommandResult, GroupId, Layout, WatchStart, WatchTarget } from '@kvorum/common';
import { clusterVersionOf, groupOfKey, KvorumError } from '@kvorum/common';
import type { ClientCore } from '../client-core.ts';
import type { Operation, OperationResult } from '../task.ts';
import type { Subscription, SubscriptionListener } from '../watch/subscription.ts';
import { Pacer } from './pacer.ts';
import type { Action, Callback, Steps, Stop } from './steps.ts';
import { deadlinePassed, perform, run } from './steps.ts';

export type RequestCore = Pick<ClientCore, 'submit' | 'cancel' | 'whenReady' | 'watches' | 'layout'>;

export const REQUESTS_PER_GROUP_MAX = 512;
const LEASE_FEED_CLUSTER_VERSION = 3;

type Reply = CommandResult | Exclude<OperationResult, { type: 'result' }>;
export type ReplyOf<Type> = Extract<Reply, { type: Type }>;

export class Requests {
  readonly clock: Clock;
  readonly #core: RequestCore;
  readonly #pacers: Pacer[] = [];

  constructor(clock: Clock, core: RequestCore) {
    this.clock = clock;
    this.#core = core;
  }

  readonly nowMs = (): number => this.clock.monotonicMs();

  get hasLeaseFeed(): boolean {
    const { layout } = this.#core;
    return layout !== undefined && clusterVersionOf(layout) >= LEASE_FEED_CLUSTER_VERSION;
  }

  run<Result>(steps: Steps<Result>, timeoutMs: number, done: Callback<Result>): Stop {
    return run(steps, this.nowMs, timeoutMs, done);
  }

  /** Submits an operation whose reply has the given type, or one of them. `group` addresses an operation that has no key. */
  send<Type extends Reply['type']>(
    operation: Operation,
    type: Type | readonly Type[],
    group?: GroupId,
  ): Action<ReplyOf<Type>> {
    const submit: Action<ReplyOf<Type>> = (timeoutMs, done) => {
      let stopReason: KvorumError | undefined;
      const onOutcome = (outcome: OperationResult | KvorumError): void => {
        if (outcome instanceof KvorumError) return done(stopReason ? withOutcomeOf(stopReason, outcome) : outcome);
        const reply = outcome.type === 'result' ? outcome.result : outcome;
        const isExpected = typeof type === 'string' ? reply.type === type : type.includes(reply.type as Type);
        done(isExpected ? (reply as ReplyOf<Type>) : unexpectedReply(operation, reply));
      };
      const finiteMs = Math.min(timeoutMs, Number.MAX_SAFE_INTEGER);
      const call = this.#core.submit(operation, finiteMs, onOutcome, undefined, group);
      return (reason) => {
        stopReason = reason;
        this.#core.cancel(call);
      };
    };
    const { layout } = this.#core;
    // A renewal must not be late, and serves many leases.
    if (layout === undefined || operation.type === 'lease-renew') return submit;
    return (this.#pacers[group ?? groupOfKey(layout, operation.key)] ??= new Pacer(
      this.clock,
      REQUESTS_PER_GROUP_MAX,
      'strict',
    )).pace(submit);
  }

  subscribe(target: WatchTarget, start: WatchStart, listener: SubscriptionListener): Subscription {
    return this.#core.watches.subscribe(target, [start], listener);
  }

  /** Passes pushed changes to `consume` until it returns true. The result is false if changes were lost, or may be overdue. */
  follow(target: WatchTarget, start: WatchStart, consume: (changes: readonly Change[]) => boolean): Action<boolean> {
    return (timeoutMs, done) => {
      const finish: Callback<boolean> = (outcome) => {
        cancelTimer?.();
        subscription.close();
        done(outcome);
      };
      const cancelTimer =
        timeoutMs < Infinity ? this.clock.setTimer(timeoutMs, () => finish(deadlinePassed())) : undefined;
      const subscription = this.subscribe(target, start, {
        onProgress: (_group, _from, _to, changes) => {
          if (changes.length > 0 && consume(changes)) finish(true);
        },
        onReset: () => finish(false),
        onStale: () => finish(false),
        onError: finish,
      });
      return finish;
    };
  }

  layout(): Steps<Layout> {
    return perform((timeoutMs, done) => {
      const cancel = this.#core.whenReady(timeoutMs, done);
      return (reason) => {
        cancel();
        done(reason);
      };
    });
  }

  /** Waits for `delayMs`, or until the deadline. */
  pause(delayMs: number): Steps<void> {
    return perform((timeoutMs, done) => {
      const cancel = this.clock.setTimer(Math.min(delayMs, timeoutMs), () => done());
      return (reason) => {
        cancel();
        done(reason);
      };
    });
  }
}

function withOutcomeOf({ code, message, cause }: KvorumError, { outcome }: KvorumError): KvorumError {
  return new KvorumError(code, message, { cause, outcome });
}

function unexpectedReply(operation: Operation, reply: Reply): KvorumError {
  const message = `the server sent an unexpected ${reply.type} reply to a ${operation.type} request`;
  return new KvorumError('bad-request', message, { outcome: 'unknown' });
}
