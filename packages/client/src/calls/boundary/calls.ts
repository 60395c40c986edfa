/**
 * The boundary between the application and the client: admits calls, counts those in progress for a graceful close,
 * traces them, and names their errors. The steps within a call do not pass through here, so a call that has started can
 * finish while new ones are refused. For a client of `open`, the calls also keep the process alive.
 *
 * State: the calls in progress, the iterators that are being read, the drain, and the bodies of `run` that wait for it.
 * Invariants: each `begin` is followed by one `end`; the calls and hooks of a namespace are also those of its parent.
 */
import type { CancelTimer, Clock } from '@kvorum/common';
import type { KeepAlive } from '../../adapters/keep-alive.ts';
import { clientClosed } from '../../core/steps/errors.ts';
import { callError, rejectInCaller } from './call-error.ts';
import type { RunningBody } from './nested-runs.ts';
import { enclosingBodies } from './nested-runs.ts';
import { isTracing, traceCall, traceIteration } from './tracing.ts';

/**
 * How a call relates to `close`. `finite`: refused afterwards, and awaited. `waiting`: may wait indefinitely, so it is
 * not awaited. `cleanup`: awaited, and never refused.
 */
export type CallKind = 'finite' | 'waiting' | 'cleanup';

export interface Boundary {
  /** Whether `close` refuses new calls. */
  readonly isRefusing: boolean;
  run<Result>(operation: string, key: unknown, start: () => Promise<Result>, kind?: CallKind): Promise<Result>;
  /** Each `next` counts as a call, and so does a short pause after it. Only the first one can be refused. */
  iterate<Items extends AsyncIterator<unknown>>(operation: string, key: unknown, items: Items, kind?: CallKind): Items;
}

/** How long a consumer may take to ask for another item before `close` treats its iterator as abandoned. */
const READING_PAUSE_MS_MAX = 250;

/** A boundary that does nothing, for the steps of a call that has already been admitted. */
export const withinCall: Boundary = {
  isRefusing: false,
  run: (_operation, _key, start) => start(),
  iterate: (_operation, _key, items) => items,
};

export class Calls implements Boundary {
  readonly #clock: Clock;
  readonly #keepAlive: KeepAlive | undefined;
  readonly #parent: Calls | undefined;
  readonly #drainHooks = new Set<() => void>();
  #open = 0;
  /** The iterators whose consumers are handling an item, and when the latest of those items was returned. */
  #pausedIterators = 0;
  #lastItemMs = 0;
  #cancelIdleCheck: CancelTimer | undefined;
  readonly #closingBodies = new Set<RunningBody>();
  readonly #onOthersEnded: (() => void)[] = [];
  #isDraining = false;
  #isInHooks = false;
  #onIdle: (() => void) | undefined;

  constructor(clock: Clock, keepAlive?: KeepAlive, parent?: Calls) {
    this.#clock = clock;
    this.#keepAlive = keepAlive;
    this.#parent = parent;
  }

  /** True from the call of `close` on. */
  get isDraining(): boolean {
    return this.#isDraining || this.#parent?.isDraining === true;
  }

  /**
   * Whether a new call is refused because the client is closing. Calls from a body of `run` are still admitted, so that
   * it can finish. So are calls from the listeners of a signal that a drain hook aborts.
   */
  get isRefusing(): boolean {
    if (this.#parent?.isRefusing === true) return true;
    return this.#isDraining && !this.#isInHooks && enclosingBodies(this).length === 0;
  }

  get isIdle(): boolean {
    return this.#open === 0 && this.#pauseLeftMs <= 0;
  }

  get #pauseLeftMs(): number {
    return this.#pausedIterators === 0 ? 0 : this.#lastItemMs + READING_PAUSE_MS_MAX - this.#clock.monotonicMs();
  }

  /** Whether these are the `other` calls, or those of a namespace within them. */
  isWithin(other: object): boolean {
    return this === other || this.#parent?.isWithin(other) === true;
  }

  begin(): void {
    this.#open += 1;
    this.#keepAlive?.begin();
    this.#parent?.begin();
  }

  end(): void {
    this.#open -= 1;
    this.#keepAlive?.end();
    if (this.#isDraining && this.#open <= this.#closingBodies.size) this.#clock.defer(this.#checkIdle);
    this.#parent?.end();
  }

  /** Keeps the process alive for work that `close` does not await. Call the result once, when that work has ended. */
  keepAlive(): () => void {
    this.#keepAlive?.begin();
    return () => this.#keepAlive?.end();
  }

  keepAliveUntil<Result>(settled: Promise<Result>): Promise<Result> {
    return this.#keepAlive === undefined ? settled : settled.finally(this.keepAlive());
  }

  run<Result>(
    operation: string,
    key: unknown,
    start: () => Promise<Result>,
    kind: CallKind = 'finite',
  ): Promise<Result> {
    if (isTracing()) return traceCall(operation, () => this.#run(operation, key, start, kind));
    return this.#run(operation, key, start, kind);
  }

  #run<Result>(operation: string, key: unknown, start: () => Promise<Result>, kind: CallKind): Promise<Result> {
    // The caller may reuse its array.
    const named = key instanceof Uint8Array ? new Uint8Array(key) : key;
    let result: Promise<Result>;
    try {
      if (kind !== 'cleanup' && this.isRefusing) throw clientClosed();
      result = this.#count(kind, start);
    } catch (error) {
      return rejectInCaller(error, operation, named);
    }
    const isCounted = kind !== 'waiting';
    return result.then(isCounted ? this.#endWith : undefined, (error: unknown) => {
      if (isCounted) this.end();
      throw callError(error, operation, named);
    });
  }

  iterate<Items extends AsyncIterator<unknown>>(
    operation: string,
    key: unknown,
    items: Items,
    kind: CallKind = 'finite',
  ): Items {
    const [read, finish] = [items.next.bind(items), items.return?.bind(items)];
    let isPaused = false;
    const setPaused = (isNowPaused: boolean): void => {
      if (isNowPaused !== isPaused) this.#countPause(isNowPaused);
      isPaused = isNowPaused;
    };
    const next = async (): Promise<IteratorResult<unknown>> => {
      setPaused(false);
      const result = await read();
      setPaused(kind === 'finite' && result.done !== true);
      return result;
    };
    if (finish !== undefined)
      items.return = (value) => {
        setPaused(false);
        return this.keepAliveUntil(finish(value));
      };
    let nextKind = kind;
    items.next = () => {
      const result = this.#run(operation, key, next, nextKind);
      if (kind === 'finite' && !this.isRefusing) nextKind = 'cleanup';
      return result;
    };
    if (isTracing()) traceIteration(operation, items);
    return items;
  }

  #countPause(hasBegun: boolean): void {
    this.#pausedIterators += hasBegun ? 1 : -1;
    if (hasBegun) this.#lastItemMs = this.#clock.monotonicMs();
    if (this.#parent !== undefined) this.#parent.#countPause(hasBegun);
  }

  /** Runs the body of a lock's `run`, and the release that follows it. */
  async runBody<Result>(body: () => Promise<Result>): Promise<Result> {
    this.begin();
    try {
      return await body();
    } finally {
      this.end();
    }
  }

  /** Calls `hook` when `close` is called, unless that has happened. Returns a function that removes the hook. */
  onDrain(hook: () => void): () => void {
    this.#drainHooks.add(hook);
    const removeFromParent = this.#parent?.onDrain(hook);
    return () => {
      this.#drainHooks.delete(hook);
      removeFromParent?.();
    };
  }

  /** Refuses new calls and runs the hooks. `onIdle` is called when the last call in progress has ended. */
  drain(onIdle: () => void): void {
    this.#isDraining = true;
    this.#onIdle = onIdle;
    this.#isInHooks = true;
    for (const hook of this.#drainHooks) hook();
    this.#isInHooks = false;
    this.#drainHooks.clear();
    if (this.#pauseLeftMs > 0) this.#checkIdle();
  }

  /**
   * A body of `run` cannot wait for its own end. For a caller in one, returns a promise that resolves once all other
   * calls have ended.
   */
  othersEnded(): Promise<void> | undefined {
    const bodies = enclosingBodies(this);
    if (bodies.length === 0) return undefined;
    for (const body of bodies) this.#closingBodies.add(body);
    this.#clock.defer(this.#checkIdle);
    return new Promise((resolve) => this.#onOthersEnded.push(resolve));
  }

  /** The call counts while `start` runs, because a function of the application may close the client from there. */
  #count<Result>(kind: CallKind, start: () => Promise<Result>): Promise<Result> {
    if (kind === 'waiting') return this.keepAliveUntil(start());
    this.begin();
    try {
      return start();
    } catch (error) {
      this.end();
      throw error;
    }
  }

  readonly #endWith = <Result>(result: Result): Result => {
    this.end();
    return result;
  };

  /** Checks whether the drain is complete. It runs one turn after the last call has ended. */
  readonly #checkIdle = (): void => {
    this.#cancelIdleCheck?.();
    const pauseLeftMs = this.#pauseLeftMs;
    if (pauseLeftMs > 0) {
      this.#cancelIdleCheck = this.#clock.setTimer(Math.ceil(pauseLeftMs), this.#checkIdle);
      return;
    }
    for (const body of this.#closingBodies) if (body.held === undefined) this.#closingBodies.delete(body);
    if (this.#open <= this.#closingBodies.size) for (const resolve of this.#onOthersEnded.splice(0)) resolve();
    if (this.#open === 0) this.#onIdle?.();
  };
}
