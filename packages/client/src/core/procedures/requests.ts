/** The client core and the clock as actions for procedures. State: the pacer of each group. */
import type {
  Address,
  CancelTimer,
  Change,
  Clock,
  CommandResult,
  GroupId,
  Layout,
  Random,
  ReplyBody,
  RequestBody,
  WatchStart,
  WatchTarget,
} from '@kvorum/common';
import { groupOfKey, KvorumError, PARTITIONS_MAX } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { definitionOf, shareOf, splitsOf } from '@kvorum/common/internal';
import type { ClientCore } from '../client-core.ts';
import type { Freshness } from '../levels.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Done, Operation, OperationResult } from '../state/task.ts';
import type { Subscription, SubscriptionListener } from '../watch/subscription.ts';
import { deadlinePassed, withOutcome } from '../steps/errors.ts';
import { Pacer } from '../steps/pacer.ts';
import type { Action, Callback, Steps, Stop } from '../steps/steps.ts';
import { pause, perform, run, waiting } from '../steps/steps.ts';

export type RequestCore = Pick<ClientCore, 'submit' | 'cancel' | 'whenReady' | 'watches' | 'layout'> & {
  /** Wraps an action that may start later, so that the host can still tell which call it belongs to. */
  keepCaller?<Result>(action: Action<Result>): Action<Result>;
};

/** The requests in flight to one of twelve partitions. */
export const REQUESTS_PER_GROUP_MAX = 512;

export type Reply = CommandResult | Exclude<OperationResult, { type: 'result' }>;
export type ReplyOf<Type> = Extract<Reply, { type: Type }>;

export interface Submitted {
  readonly reply: OperationResult;
  readonly group: GroupId;
}

export class Requests {
  readonly clock: Clock;
  readonly random: Random;
  readonly #core: RequestCore;
  readonly #pacers: Pacer[] = [];

  constructor({ clock, random }: Pick<ClientPorts, 'clock' | 'random'>, core: RequestCore) {
    this.clock = clock;
    this.random = random;
    this.#core = core;
  }

  readonly nowMs = (): number => this.clock.monotonicMs();

  /** The number of partitions, or the most that there can be while the layout is unknown. */
  get partitions(): number {
    const { layout } = this.#core;
    return layout === undefined ? PARTITIONS_MAX : layout.groups.length - 1;
  }

  /** The number of splits in the client's layout; 0 while the layout is unknown. */
  get splits(): number {
    const { layout } = this.#core;
    return layout === undefined ? 0 : splitsOf(layout);
  }

  /** The group of a key or lock name in the client's layout, which must be known. */
  groupOf(key: Uint8Array): GroupId {
    return groupOfKey(this.#core.layout as Layout, key);
  }

  run<Result>(steps: Steps<Result>, timeoutMs: number, done: Callback<Result>): Stop {
    return run(steps, this.nowMs, timeoutMs, done);
  }

  /**
   * Submits an operation whose reply has the given type, or one of them. `address` is that of
   * `ClientCore.submit`.
   */
  send<Type extends Reply['type']>(
    operation: Operation,
    type: Type | readonly Type[],
    address?: GroupAddress,
  ): Action<ReplyOf<Type>> {
    const submit: Action<ReplyOf<Type>> = (timeoutMs, done) =>
      submitting(this.#core, operation, { address })(timeoutMs, (outcome) => {
        if (outcome instanceof KvorumError) return done(outcome);
        const reply = outcome.reply.type === 'result' ? outcome.reply.result : outcome.reply;
        const isExpected = typeof type === 'string' ? reply.type === type : type.includes(reply.type as Type);
        done(isExpected ? (reply as ReplyOf<Type>) : unexpectedReply(operation.type, reply));
      });
    const { layout } = this.#core;
    // A renewal must not be late, and serves many leases.
    if (layout === undefined || definitionOf(operation.type).hasPriority === true) return submit;
    const target = address?.group ?? groupOfKey(layout, operation.key);
    return this.#pacerOf(target).pace(this.#core.keepCaller?.(submit) ?? submit, 'strict');
  }

  #pacerOf(group: GroupId): Pacer {
    const requestsMax = shareOf(REQUESTS_PER_GROUP_MAX, this.partitions);
    const pacer = (this.#pacers[group] ??= new Pacer(this.clock, requestsMax));
    // A split lowers the limit.
    pacer.weightMax = requestsMax;
    return pacer;
  }

  subscribe(target: WatchTarget, start: WatchStart, listener: SubscriptionListener): Subscription {
    return this.#core.watches.subscribe(target, [start], listener);
  }

  /**
   * Passes pushed changes to `consume` until it returns true. The result is false if changes were lost or may be
   * overdue, or after `waitMs`.
   */
  follow(
    target: WatchTarget,
    start: WatchStart,
    consume: (changes: readonly Change[]) => boolean,
    waitMs = Infinity,
  ): Action<boolean> {
    return waiting((finish, timeoutMs) => {
      const subscription = this.subscribe(target, start, {
        onProgress: (_group, _from, _to, changes) => {
          if (changes.length > 0 && consume(changes)) finish(true);
        },
        onReset: () => finish(false),
        onStale: () => finish(false),
        onError: finish,
      });
      const timer =
        waitMs < timeoutMs ? this.clock.setTimer(waitMs, () => finish(false)) : this.failAfter(timeoutMs, finish);
      return [timer, () => subscription.close()];
    });
  }

  layout(): Steps<Layout> {
    return perform(waiting((finish, timeoutMs) => [this.#core.whenReady(timeoutMs, finish)]));
  }

  pause(delayMs: number): Steps<void> {
    return perform(pause(this.clock, delayMs));
  }

  failAfter(timeoutMs: number, fail: Stop): CancelTimer | undefined {
    return timeoutMs < Infinity ? this.clock.setTimer(timeoutMs, () => fail(deadlinePassed())) : undefined;
  }
}

/**
 * Submits one operation. After a stop, the core decides the outcome, because it knows whether the operation was sent.
 */
export function submitting(
  core: Pick<ClientCore, 'submit' | 'cancel'>,
  operation: Operation,
  {
    address,
    freshness,
    stallMsMax,
    hasOwnTimeout = false,
  }: {
    address?: GroupAddress | undefined;
    freshness?: Freshness | undefined;
    stallMsMax?: number;
    hasOwnTimeout?: boolean;
  },
): Action<Submitted> {
  return (timeoutMs, done) => {
    let stopReason: KvorumError | undefined;
    const onOutcome: Done = (outcome, asked) => {
      if (outcome instanceof KvorumError) done(stopReason ? withOutcome(stopReason, outcome.outcome) : outcome);
      else done({ reply: outcome, group: asked });
    };
    const call = core.submit(operation, Math.min(timeoutMs, Number.MAX_SAFE_INTEGER), onOutcome, freshness, address);
    if (stallMsMax !== undefined) call.stallMsMax = stallMsMax;
    if (hasOwnTimeout && call.stallMsMax !== 0) call.hasOwnTimeout = true;
    return (reason) => {
      stopReason = reason;
      core.cancel(call);
    };
  };
}

/**
 * Asks one node, without retries. The answer is its reply, or the reason why there is none. Fails only if the client is
 * closed.
 */
export function asking(
  core: Pick<ClientCore, 'ask'>,
  address: Address,
  body: RequestBody,
  timeoutMs: number,
): Action<{ readonly answer: ReplyBody | KvorumError }> {
  return waiting((finish) => {
    core.ask(address, body, timeoutMs, (answer) =>
      finish(answer instanceof KvorumError && answer.code === 'closed' ? answer : { answer }),
    );
    return [];
  });
}

export function unexpectedReply(asked: Operation['type'], reply: { readonly type: string }): KvorumError {
  const message = `the server sent an unexpected ${reply.type} reply to a ${asked} request`;
  return new KvorumError('bad-request', message, { outcome: 'unknown' });
}
