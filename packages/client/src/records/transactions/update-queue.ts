/**
 * Runs a client's updates of one key in call order, so that they do not conflict with each other.
 *
 * The queue only saves retries: each update is still a transaction. It is therefore safe to start the next update while
 * a slow callback is pending, which resolves callbacks that hang or that wait for another update.
 *
 * An update need not wait for the commit of the previous one: it may run ahead, as update-chain.ts describes. It keeps
 * its position meanwhile, so it runs again in its turn if the chain breaks.
 *
 * State: the queue of each key that is being updated. Invariant: every wait is bounded.
 */
import { KvorumError } from '@kvorum/common';
import { deadlineMissed } from '../../core/steps/errors.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { checkSignal, keyBytes } from '../../calls/options/arguments.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import { storedResult } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { QueuePosition } from '../../calls/key-queue.ts';
import { KeyQueue } from '../../calls/key-queue.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import type { RunOptions } from './run-transaction.ts';
import { CHAINED, ON_PROGRESS } from './run-transaction.ts';
import type { Follower, LinkOwner } from './update-chain.ts';
import { UpdateChain } from './update-chain.ts';

/** The limit on waiting updates, for all keys together. A further update that would have to wait fails with `busy`. */
export const WAITING_UPDATES_MAX = 16_384;

/** Runs the caller's callback. Rejects if the update is cancelled or times out while the callback is pending. */
export type Supervise = <Value>(callback: () => Value | Promise<Value>) => Promise<Value>;

export type Work<Result> = (options: RunOptions, supervise: Supervise) => Promise<Result>;

interface Update extends QueuePosition, LinkOwner {
  readonly keys: readonly [string];
  readonly line: Line;
  readonly signal: AbortSignal | undefined;
  readonly startMs: number;
  /** Undefined if the call has no `timeoutMs`. */
  readonly deadlineMs: number | undefined;
  readonly mayRunAhead: boolean;
  /** When the earlier updates of the key had ended. */
  turnMs?: number;
  /** Set while the update waits for its turn. With a follower, it runs ahead instead. */
  wake?: ((follower?: Follower) => void) | undefined;
}

/** What the queued updates of one key share. */
interface Line {
  readonly chain: UpdateChain<Update>;
  /** When the cluster last answered an update of the key, or a callback last ended or lost its position. */
  progressMs: number;
  /** True during the synchronous part of a callback. */
  isInCallback: boolean;
}

export class UpdateQueue {
  readonly #context: ClientContext;
  readonly #queue = new KeyQueue<Update>();

  constructor(context: ClientContext) {
    this.#context = context;
  }

  /**
   * Calls `work` after the earlier updates of `key`, with the options for its transaction. With `ahead`, it may also be
   * called before they have committed, and again if one of them fails.
   */
  async run<Result>(
    key: string,
    options: CallOptions,
    work: Work<Result>,
    start: 'in-turn' | 'ahead' = 'in-turn',
  ): Promise<Result> {
    const update = this.#newUpdate(key, options, start === 'ahead');
    const { line } = update;
    const supervise: Supervise = (callback) => this.#supervise(update, callback);
    if (!line.isInCallback && this.#queue.waitingCount >= WAITING_UPDATES_MAX && this.#queue.firstAt(key) !== undefined)
      return new Promise((_, reject) => this.#context.core.sayBusy(reject));
    try {
      // An update that a callback starts would wait for that callback.
      if (line.isInCallback) update.turnMs = update.startMs;
      else this.#join(update);
      while (update.turnMs === undefined) {
        const follower = await this.#waitForTurn(update);
        if (follower === undefined) break;
        try {
          return await work({ ...this.#callOptions(update, options), attempts: 1, [CHAINED]: follower }, supervise);
        } catch (error) {
          if (await this.#isFinal(error, update, follower)) throw error;
        }
      }
      return await work({ ...this.#callOptions(update, options), [CHAINED]: line.chain.lead(update) }, supervise);
    } finally {
      this.#queue.leave(update);
    }
  }

  #newUpdate(key: string, options: CallOptions, mayRunAhead: boolean): Update {
    const context = this.#context;
    const signal = checkSignal(options);
    const startMs = context.clock.monotonicMs();
    const deadlineMs = options.timeoutMs === undefined ? undefined : startMs + context.timeoutOf(options);
    const line: Line = this.#queue.firstAt(key)?.line ?? {
      chain: new UpdateChain(context.core, () => this.#invite(line)),
      progressMs: 0,
      isInCallback: false,
    };
    const wait: LinkOwner['wait'] = (promise) => this.#wait(update, promise);
    const update: Update = { keys: [key], line, signal, startMs, deadlineMs, mayRunAhead, wait };
    return update;
  }

  #callOptions({ line, signal, deadlineMs }: Update, options: CallOptions): RunOptions {
    const { clock } = this.#context;
    const timeoutMs = deadlineMs === undefined ? undefined : Math.max(1, deadlineMs - clock.monotonicMs());
    const onProgress = (): void => {
      line.progressMs = clock.monotonicMs();
    };
    const onServed: CallOptions['onServed'] = (served) => {
      onProgress();
      options.onServed?.(served);
    };
    return { signal, timeoutMs, onServed, [ON_PROGRESS]: onProgress };
  }

  #join(update: Update): void {
    this.#queue.join(update, () => {
      update.turnMs = this.#context.clock.monotonicMs();
      update.wake?.();
    });
  }

  async #waitForTurn(update: Update): Promise<Follower | undefined> {
    const turn = new Promise<Follower | undefined>((resolve) => {
      update.wake = (follower) => {
        update.wake = undefined;
        resolve(follower);
      };
    });
    this.#invite(update.line);
    return this.#wait(update, turn);
  }

  /** Lets the update after the chain's last link run ahead, if it waits. */
  #invite({ chain }: Line): void {
    const last = chain.followable;
    const next = last && this.#queue.nextAt(last.keys[0], last);
    if (next?.mayRunAhead === true) next.wake?.(chain.follow(next));
  }

  /**
   * Whether the failure of an update that has run ahead is final. An exception of the callback counts only
   * if the value that it received was committed, and is still current.
   */
  async #isFinal(error: unknown, update: Update, follower: Follower): Promise<boolean> {
    if (error instanceof KvorumError)
      return error.code !== 'conflict' && (error.retryable || error.outcome === 'unknown' || isStop(error));
    const key = keyBytes(update.keys[0]);
    const version = await follower.previousVersion(key);
    if (version === undefined) return false;
    const found = await this.#context.call(() => ({ type: 'get', key }), this.#callOptions(update, {}), storedResult);
    return (found?.version ?? 0) === version;
  }

  /**
   * Without a deadline, an update waits while the line makes progress. An outage fails all waiters together, not one
   * per timeout.
   */
  #wait<Value>(update: Update, promise: Promise<Value>): Promise<Value> {
    const context = this.#context;
    const { clock } = context;
    const { startMs, deadlineMs, line } = update;
    const leftMs = (): number =>
      (deadlineMs ?? Math.max(startMs, line.progressMs) + context.timeoutMs) - clock.monotonicMs();
    const wait = waiting<Value>((finish) => {
      void promise.then(finish);
      const expire = (): void => {
        if (deadlineMs !== undefined) finish(timedOut('waited for earlier updates of the key'));
        else finish(new KvorumError('unavailable', 'the cluster has not answered an earlier update of the key'));
      };
      return [setDeadline(clock, leftMs, expire), context.failOnClose(finish)];
    });
    return toPromise(wait, update.signal, 'the update');
  }

  async #supervise<Value>(update: Update, callback: () => Value | Promise<Value>): Promise<Value> {
    const { line } = update;
    const { clock, timeoutMs } = this.#context;
    const startMs = clock.monotonicMs();
    // Half the timeout, so that the waiters see progress before they time out. It starts in the update's turn.
    const patienceMs = (): number =>
      timeoutMs / 2 - (update.turnMs === undefined ? 0 : clock.monotonicMs() - Math.max(startMs, update.turnMs));
    const cancelPatience = setDeadline(clock, patienceMs, () => {
      line.progressMs = clock.monotonicMs();
      this.#queue.leave(update);
    });
    try {
      const result = callIn(line, callback);
      const leftMs = (): number => (update.deadlineMs ?? Infinity) - clock.monotonicMs();
      const end = waiting<void>((finish) => {
        void Promise.allSettled([result]).then(() => finish());
        return [setDeadline(clock, leftMs, () => finish(timedOut('waited for its function')))];
      });
      await toPromise(end, update.signal, 'the update');
      return await result;
    } finally {
      cancelPatience();
      line.progressMs = clock.monotonicMs();
    }
  }
}

function callIn<Value>(line: Line, callback: () => Value | Promise<Value>): Promise<Value> {
  line.isInCallback = true;
  const result = new Promise<Value>((resolve) => resolve(callback()));
  line.isInCallback = false;
  // Nobody awaits the result of an update that is already cancelled.
  result.catch(() => undefined);
  return result;
}

function isStop({ code }: KvorumError): boolean {
  return code === 'cancelled' || code === 'closed';
}

function timedOut(activity: string): KvorumError {
  return deadlineMissed(`while the update ${activity}; nothing was written`);
}
