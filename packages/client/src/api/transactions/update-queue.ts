/**
 * Runs a client's updates of one key in call order, so that they do not conflict with each other.
 *
 * The queue only saves retries: each update is still a transaction. It is therefore safe to start the next update while a slow callback
 * is pending, which resolves callbacks that hang or that wait for another update.
 *
 * State: one line per key that is being updated. Invariants: a line exists only while an update owns it; every wait is bounded.
 */
import { KvorumError } from '@kvorum/common';
import { setDeadline, waiting } from '../../core/procedures/steps.ts';
import { checkSignal } from '../arguments.ts';
import { toPromise } from '../bridge.ts';
import type { ClientContext } from '../context.ts';
import type { CallOptions } from '../key-value.ts';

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
  #wait(line: Line, update: Update): Promise<void> {
    const context = this.#context;
    const { clock } = context;
    if (this.#waitingCount >= WAITING_UPDATES_MAX) return new Promise((_, reject) => context.core.sayBusy(reject));
    const startMs = clock.monotonicMs();
    const leftMs = (): number =>
      (update.deadlineMs ?? Math.max(startMs, line.progressMs) + context.timeoutMs) - clock.monotonicMs();
    const turn = waiting<void>((finish) => {
      line.waiting.set(update, finish);
      this.#waitingCount += 1;
      const leave = (): void => {
        line.waiting.delete(update);
        this.#waitingCount -= 1;
      };
      const expire = (): void => {
        if (update.deadlineMs !== undefined) finish(timedOut('waited for earlier updates of the key'));
        else finish(new KvorumError('unavailable', 'the cluster has not answered an earlier update of the key'));
      };
      return [leave, setDeadline(clock, leftMs, expire), context.failOnClose(finish)];
    });
    return toPromise(turn, update.signal, 'the update');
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
