/**
 * Runs a client's updates of one key in call order, so that they do not conflict with each other.
 *
 * The queue only saves retries: each update is still a transaction. It is therefore safe to start the next update while a slow callback
 * is pending, which resolves callbacks that hang or that wait for another update.
 *
 * State: one line per key that is being updated. Invariants: a line exists only while an update owns it; every wait is bounded.
 */
import { KvorumError } from '@kvorum/common';
import { checkSignal } from '../arguments.ts';
import type { ClientContext } from '../context.ts';
import type { CallOptions } from '../key-value.ts';
import { settleOnce } from '../settle-once.ts';

/** For all keys together. A further update that would have to wait fails with `busy`. */
export const WAITING_UPDATES_MAX = 16_384;

/** Runs the caller's callback. Rejects if the update is cancelled or times out while the callback is pending. */
export type Supervise = <Value>(callback: () => Value | Promise<Value>) => Promise<Value>;

interface Update {
  readonly signal: AbortSignal | undefined;
  /** Undefined if the call has no `timeoutMs`. */
  readonly deadlineMs: number | undefined;
}

interface Line {
  readonly key: string;
  /** The waiting updates in call order, each with the function that starts it. */
  readonly waiting: Map<Update, () => void>;
  owner: Update | undefined;
  /** When the cluster last answered an update of the key, or a callback last ended or lost its turn. */
  progressMs: number;
  /** True during the synchronous part of a callback. */
  isInCallback: boolean;
}

export class UpdateQueue {
  readonly #context: ClientContext;
  readonly #lines = new Map<string, Line>();
  #waitingCount = 0;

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
    const update = { signal, deadlineMs };
    const line = this.#lines.get(key) ?? this.#open(key, update);
    // An update that a callback starts would wait for that callback.
    if (line.owner !== update && !line.isInCallback) await this.#wait(line, update);
    try {
      const timeoutMs = deadlineMs === undefined ? undefined : Math.max(1, deadlineMs - clock.monotonicMs());
      const onServed: CallOptions['onServed'] = (served) => {
        line.progressMs = clock.monotonicMs();
        options.onServed?.(served);
      };
      return await work({ signal, timeoutMs, onServed }, (callback) => this.#supervise(line, update, callback));
    } finally {
      this.#passTurn(line, update);
    }
  }

  #open(key: string, owner: Update): Line {
    const line: Line = { key, waiting: new Map(), owner, progressMs: 0, isInCallback: false };
    this.#lines.set(key, line);
    return line;
  }

  /** Without a deadline, an update waits while the line makes progress. An outage fails all waiters together, not one per timeout. */
  #wait(line: Line, update: Update): Promise<undefined> {
    const context = this.#context;
    const { clock } = context;
    if (this.#waitingCount >= WAITING_UPDATES_MAX) return new Promise((_, reject) => context.core.sayBusy(reject));
    return settleOnce<undefined>(update.signal, (settle) => {
      const startMs = clock.monotonicMs();
      const leftMs = (): number =>
        (update.deadlineMs ?? Math.max(startMs, line.progressMs) + context.timeoutMs) - clock.monotonicMs();
      const onTimer = (): void => {
        if (leftMs() > 0) cancelTimer = clock.setTimer(leftMs(), onTimer);
        else if (update.deadlineMs !== undefined) settle(timedOut('waited for earlier updates of the key'));
        else settle(new KvorumError('unavailable', 'the cluster has not answered an earlier update of the key'));
      };
      let cancelTimer = clock.setTimer(leftMs(), onTimer);
      const onClose = (): void => settle(new KvorumError('closed', 'the client is closed'));
      const removeHook = context.onClose(onClose);
      line.waiting.set(update, () => settle(undefined));
      this.#waitingCount += 1;
      if (context.isClosing) onClose();
      const release = (): void => {
        cancelTimer();
        removeHook();
        line.waiting.delete(update);
        this.#waitingCount -= 1;
      };
      return { cancel: cancelled, release };
    });
  }

  async #supervise<Value>(line: Line, update: Update, callback: () => Value | Promise<Value>): Promise<Value> {
    const { clock, timeoutMs } = this.#context;
    // Half the timeout, so that the waiters see progress before they time out.
    const cancelPatience = clock.setTimer(timeoutMs / 2, () => {
      line.progressMs = clock.monotonicMs();
      this.#passTurn(line, update);
    });
    try {
      const result = callIn(line, callback);
      await settleOnce<undefined>(update.signal, (settle) => {
        const onEnd = (): void => settle(undefined);
        result.then(onEnd, onEnd);
        const leftMs = update.deadlineMs === undefined ? undefined : update.deadlineMs - clock.monotonicMs();
        const onTimer = (): void => settle(timedOut('waited for its function'));
        const cancelTimer = leftMs === undefined ? undefined : clock.setTimer(Math.max(0, leftMs), onTimer);
        return { cancel: cancelled, release: () => cancelTimer?.() };
      });
      return await result;
    } finally {
      cancelPatience();
      line.progressMs = clock.monotonicMs();
    }
  }

  #passTurn(line: Line, update: Update): void {
    if (line.owner !== update) return;
    const [next] = line.waiting;
    line.owner = next?.[0];
    if (next === undefined) this.#lines.delete(line.key);
    else next[1]();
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
  return new KvorumError('unavailable', `the deadline passed while the update ${activity}; nothing was written`);
}

function cancelled(): KvorumError {
  return new KvorumError('cancelled', 'the update was cancelled');
}
