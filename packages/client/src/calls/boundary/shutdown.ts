/**
 * Closes a client or a namespace: refuses new calls, gives the started ones a grace period, runs the close hooks, and
 * then ends.
 *
 * State: the hooks, and how far the close has come. Invariants: the end waits for the hooks, unless the close is
 * forced; a parent knows a namespace only by its calls and hooks, so an idle namespace needs no close to be collected.
 */
import type { Clock } from '@kvorum/common';
import type { KeepAlive } from '../../adapters/keep-alive.ts';
import { defaultClientTimings } from '../../core/index.ts';
import { Calls } from './calls.ts';

/** Runs on close. A hook that returns a promise may still submit operations, and must bound its own time. */
export type CloseHook = (isForced: boolean) => Promise<void> | void;

/** The last step of a close. */
type End = (isForced: boolean) => Promise<void>;

const endNothing: End = () => Promise.resolve();

export class Shutdown {
  readonly calls: Calls;
  readonly #clock: Clock;
  readonly #end: End;
  readonly #keepAlive: KeepAlive | undefined;
  readonly #parent: Shutdown | undefined;
  readonly #hooks = new Set<CloseHook>();
  /** Functions that cancel the grace timer and the parent's close hook. */
  readonly #cancelGrace: (() => void)[] = [];
  #isClosing = false;
  #isForced = false;
  #closed: Promise<void> | undefined;
  /** Resolves `#closed`. Set from the call of `close` until the end. */
  #onClosed: ((ended: Promise<void>) => void) | undefined;

  constructor(clock: Clock, end: End, keepAlive?: KeepAlive, parent?: Shutdown) {
    this.calls = new Calls(clock, keepAlive, parent?.calls);
    this.#clock = clock;
    this.#end = end;
    this.#keepAlive = keepAlive;
    this.#parent = parent;
  }

  /** True once `close` no longer waits for started calls. */
  get isClosing(): boolean {
    return this.#isClosing || this.#parent?.isClosing === true;
  }

  /** Returns the shutdown of a namespace, which closes by itself or together with this one. */
  nested(): Shutdown {
    return new Shutdown(this.#clock, endNothing, this.#keepAlive, this);
  }

  /**
   * Adds a hook that runs after the grace period of started calls; the hooks of `calls.onDrain` run before that period.
   * Returns a function that removes the hook. A hook that is added once `isClosing` is true never runs.
   */
  onClose(hook: CloseHook): () => void {
    this.#hooks.add(hook);
    const removeFromParent = this.#parent?.onClose(hook);
    return () => {
      this.#hooks.delete(hook);
      removeFromParent?.();
    };
  }

  /** With several calls, the grace period that ends first applies. Only the first call has a default grace period. */
  close(graceMs: number | undefined, isForced: boolean): Promise<void> {
    const isFirst = this.#closed === undefined;
    const closed = (this.#closed ??= this.calls.keepAliveUntil(new Promise((resolve) => (this.#onClosed = resolve))));
    this.#isForced ||= isForced;
    if (isFirst) this.calls.drain(() => this.#endGrace());
    if (isForced || graceMs === 0 || this.calls.isIdle || this.isClosing) this.#endGrace();
    else if (isFirst || graceMs !== undefined) this.#limitGrace(graceMs);
    if (isForced) this.#finish();
    const othersEnded = this.#isClosing ? undefined : this.calls.othersEnded();
    return othersEnded === undefined ? closed : Promise.race([othersEnded, closed]);
  }

  #limitGrace(graceMs = defaultClientTimings.closeGraceMs): void {
    this.#cancelGrace.push(this.#clock.setTimer(graceMs, () => this.#endGrace()));
    // The close of the client stops the clock.
    if (this.#parent !== undefined) this.#cancelGrace.push(this.#parent.onClose((isForced) => this.close(0, isForced)));
  }

  #endGrace(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    for (const cancel of this.#cancelGrace.splice(0)) cancel();
    // A hook may remove a later one.
    const running = [...this.#hooks].flatMap((hook) => (this.#hooks.has(hook) ? (hook(this.#isForced) ?? []) : []));
    if (running.length === 0) this.#finish();
    else void Promise.allSettled(running).then(() => this.#finish());
  }

  #finish(): void {
    const onClosed = this.#onClosed;
    this.#onClosed = undefined;
    onClosed?.(this.#end(this.#isForced));
  }
}
