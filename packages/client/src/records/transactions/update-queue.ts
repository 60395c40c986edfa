/**
 * Runs a client's updates of one key in call order, so that they do not conflict with each other.
 *
 * The queue only saves retries: each update is still a transaction. It is therefore safe to start the next update while
 * a slow callback is pending, which resolves callbacks that hang or that wait for another update.
 *
 * State: the queue of each key that is being updated. Invariant: every wait is bounded.
 */
import { KvorumError } from '@kvorum/common';
import { deadlineMissed } from '../../core/steps/errors.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { checkSignal } from '../../calls/options/arguments.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { QueuePosition } from '../../calls/key-queue.ts';
import { KeyQueue } from '../../calls/key-queue.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { ON_PROGRESS } from './run-transaction.ts';

/** The limit on waiting updates, for all keys together. A further update that would have to wait fails with `busy`. */
export const WAITING_UPDATES_MAX = 16_384;

/** Runs the caller's callback. Rejects if the update is cancelled or times out while the callback is pending. */
export type Supervise = <Value>(callback: () => Value | Promise<Value>) => Promise<Value>;

interface Update extends QueuePosition {
  readonly line: Line;
  readonly signal: AbortSignal | undefined;
  /** Undefined if the call has no `timeoutMs`. */
  readonly deadlineMs: number | undefined;
}

/** What the queued updates of one key share. */
interface Line {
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

  /** Calls `work` after the earlier updates of `key`, with the options for its transaction. */
  async run<Result>(
    key: string,
    options: CallOptions,
    work: (options: CallOptions, supervise: Supervise) => Promise<Result>,
  ): Promise<Result> {
    const { clock } = this.#context;
    const signal = checkSignal(options);
    const deadlineMs =
      options.timeoutMs === undefined ? undefined : clock.monotonicMs() + this.#context.timeoutOf(options);
    const earlier = this.#queue.firstAt(key);
    const line = earlier?.line ?? { progressMs: 0, isInCallback: false };
    const update = { keys: [key], line, signal, deadlineMs };
    try {
      if (earlier === undefined) this.#queue.join(update, () => undefined);
      // An update that a callback starts would wait for that callback.
      else if (!line.isInCallback) await this.#wait(update);
      const timeoutMs = deadlineMs === undefined ? undefined : Math.max(1, deadlineMs - clock.monotonicMs());
      const onProgress = (): void => {
        line.progressMs = clock.monotonicMs();
      };
      const onServed: CallOptions['onServed'] = (served) => {
        onProgress();
        options.onServed?.(served);
      };
      const callOptions = { signal, timeoutMs, onServed, [ON_PROGRESS]: onProgress };
      return await work(callOptions, (callback) => this.#supervise(update, callback));
    } finally {
      this.#queue.leave(update);
    }
  }

  /**
   * Without a deadline, an update waits while the line makes progress. An outage fails all waiters together, not one
   * per timeout.
   */
  #wait(update: Update): Promise<void> {
    const context = this.#context;
    const { clock } = context;
    if (this.#queue.waitingCount >= WAITING_UPDATES_MAX)
      return new Promise((_, reject) => context.core.sayBusy(reject));
    const startMs = clock.monotonicMs();
    const leftMs = (): number =>
      (update.deadlineMs ?? Math.max(startMs, update.line.progressMs) + context.timeoutMs) - clock.monotonicMs();
    const wait = waiting<void>((finish) => {
      this.#queue.join(update, finish);
      const expire = (): void => {
        if (update.deadlineMs !== undefined) finish(timedOut('waited for earlier updates of the key'));
        else finish(new KvorumError('unavailable', 'the cluster has not answered an earlier update of the key'));
      };
      return [setDeadline(clock, leftMs, expire), context.failOnClose(finish)];
    });
    return toPromise(wait, update.signal, 'the update');
  }

  async #supervise<Value>(update: Update, callback: () => Value | Promise<Value>): Promise<Value> {
    const { line } = update;
    const { clock, timeoutMs } = this.#context;
    // Half the timeout, so that the waiters see progress before they time out.
    const cancelPatience = clock.setTimer(timeoutMs / 2, () => {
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

function timedOut(activity: string): KvorumError {
  return deadlineMissed(`while the update ${activity}; nothing was written`);
}
