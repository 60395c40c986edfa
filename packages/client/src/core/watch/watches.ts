/**
 * The open watches and subscriptions of a client. One timer checks them all, and keeps the process alive while any is
 * open. While all are healthy, it sleeps until the first of them could be overdue.
 *
 * State: the watchers, of which some wait for the first layout; the subscriptions; the write gate. Invariant: the timer
 * is set exactly while a watcher or subscription is open.
 */
import type { CancelTimer, Layout, WatchStart, WatchTarget } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import type { Denial } from '../routing/denial.ts';
import { clientClosed } from '../steps/errors.ts';
import type { DelayBudget } from './delayed-changes.ts';
import { SharedSubscriptions } from './shared-subscriptions.ts';
import { StartingPoints } from './starting-points.ts';
import type { SubscriptionListener } from './subscription.ts';
import { Subscription } from './subscription.ts';
import type { WatchHost } from './watch-host.ts';
import { WatchTraffic } from './watch-traffic.ts';
import type { WatcherListener, WatcherOwner, WatchSpec } from './watcher.ts';
import { Watcher } from './watcher.ts';
import { WriteGate } from './write-gate.ts';

/** The number of subscriptions that adds one tick to the interval between checks. */
const SUBSCRIPTIONS_PER_CHECK = 2000;
/** The limit on the delayed changes of all watchers, as a multiple of one watcher's buffer. */
const DELAYED_BUFFERS_MAX = 128;

export class Watches {
  readonly gate = new WriteGate();
  readonly #host: WatchHost;
  readonly #denial: () => Denial | undefined;
  /** The watchers that wait for the layout, and the subscriptions, each with its start time. */
  readonly #awaitingLayout = new Map<Watcher, number>();
  readonly #subscriptions = new Map<Subscription, number>();
  readonly #shared: SharedSubscriptions;
  readonly #traffic: WatchTraffic;
  readonly #startingPoints: StartingPoints;
  readonly #delayBudget: DelayBudget;
  #skippedChecks = 0;
  #cancelTimer: CancelTimer | undefined;
  /** Whether the timer is set for longer than `watchCheckMs`. */
  #isSleeping = false;
  #isClosed = false;

  constructor(host: WatchHost, denial: () => Denial | undefined) {
    this.#host = host;
    this.#denial = denial;
    this.#delayBudget = { bytesLeft: DELAYED_BUFFERS_MAX * host.timings.watchBufferBytes };
    this.#shared = new SharedSubscriptions(host.clock, (...args) => this.subscribe(...args));
    this.#traffic = new WatchTraffic(host, this.#subscriptions);
    this.#startingPoints = new StartingPoints(host);
  }

  /** When the pacers' queues of waiting watches last advanced. */
  get advancedMs(): number {
    return this.#traffic.advancedMs;
  }

  get isAwaitingLayout(): boolean {
    return this.#awaitingLayout.size > 0;
  }

  /** Opens a watch. For a cursor that does not fit the cluster, `onError` may be called before this returns. */
  watch(spec: WatchSpec, listener: WatcherListener): Watcher {
    const startMs = this.#host.clock.monotonicMs();
    const owner: WatcherOwner = {
      subscribe: (keys, starts, onChanges) => this.#shared.join(keys, starts, onChanges),
      delayBudget: this.#delayBudget,
      read: this.#traffic.read,
      onReady: () => this.#shared.mergeSoon(),
      delayWrites: (group) => {
        this.#wake();
        return this.gate.addBarrier(group, startMs);
      },
      onClosed: () => {
        this.#awaitingLayout.delete(watcher);
        this.#updateTimer();
      },
    };
    const watcher = new Watcher(this.#host, owner, spec, listener);
    const layout = this.#host.layout();
    if (this.#isClosed) watcher.fail(clientClosed());
    else if (layout !== undefined) watcher.begin(layout);
    else {
      this.#awaitingLayout.set(watcher, startMs);
      this.#host.refreshLayout();
      this.#updateTimer();
    }
    return watcher;
  }

  /** Follows a target without buffering or state. The layout must be known. Never calls back before it has returned. */
  subscribe(target: WatchTarget, starts: readonly WatchStart[], listener: SubscriptionListener): Subscription {
    const subscription = new Subscription(
      this.#host,
      this.#traffic,
      target,
      this.#isClosed ? [] : starts,
      listener,
      () => {
        this.#subscriptions.delete(subscription);
        this.#updateTimer();
      },
      this.#wake,
    );
    this.#subscriptions.set(subscription, this.#host.clock.monotonicMs());
    if (this.#isClosed) this.#host.clock.defer(() => subscription.fail(clientClosed()));
    this.#updateTimer();
    return subscription;
  }

  onLayout(layout: Layout): void {
    for (const subscription of this.#subscriptions.keys()) subscription.onLayout(layout);
    for (const watcher of this.#awaitingLayout.keys()) {
      this.#awaitingLayout.delete(watcher);
      watcher.begin(layout);
    }
  }

  failAll(error: KvorumError): void {
    for (const each of [...this.#awaitingLayout.keys(), ...this.#subscriptions.keys()]) each.fail(error);
  }

  close(): void {
    this.#isClosed = true;
    this.failAll(clientClosed());
  }

  /** Has the next check follow within `watchCheckMs`, or cancels it if nothing is open. */
  #updateTimer(): void {
    if (this.#awaitingLayout.size + this.#subscriptions.size === 0) {
      this.#cancelTimer?.();
      this.#cancelTimer = undefined;
    } else if (this.#cancelTimer === undefined || this.#isSleeping) this.#setTimer(this.#host.timings.watchCheckMs);
  }

  readonly #wake = (): void => {
    if (this.#isSleeping) this.#updateTimer();
  };

  #setTimer(delayMs: number): void {
    const { clock, timings } = this.#host;
    this.#cancelTimer?.();
    this.#isSleeping = delayMs > timings.watchCheckMs;
    this.#cancelTimer = clock.setTimer(delayMs, () => {
      this.#cancelTimer = undefined;
      this.#updateTimer();
      // Deferred until pending input is read: a process that was paused must not mistake unread frames for silence.
      clock.defer(() => this.#check());
    });
  }

  #check(): void {
    const nowMs = this.#host.clock.monotonicMs();
    for (const [watcher, startMs] of this.#awaitingLayout)
      if (nowMs - startMs >= this.#host.timings.watchStaleMs) watcher.onStale([], Math.round(nowMs - startMs));
    for (const group of this.gate.blockedGroups) this.#startingPoints.find(group, this.#subscriptions.keys());
    this.#skippedChecks += 1;
    if (this.#skippedChecks * SUBSCRIPTIONS_PER_CHECK < this.#subscriptions.size) return;
    this.#skippedChecks = 0;
    const denial = this.#denial();
    const { watchCheckMs, watchMoveMs } = this.#host.timings;
    let dueMs = nowMs + watchMoveMs;
    for (const [subscription, startMs] of this.#subscriptions) {
      if (denial === undefined || denial.sinceMs < startMs) dueMs = Math.min(dueMs, subscription.check(nowMs));
      else subscription.fail(new KvorumError('unauthenticated', denial.message));
    }
    this.#shared.mergeSoon();
    const hasOtherWork = this.isAwaitingLayout || !this.gate.isOpen || this.#shared.isDivided;
    if (this.#subscriptions.size > 0 && !hasOtherWork && dueMs - nowMs > watchCheckMs)
      this.#setTimer(Math.ceil(dueMs - nowMs));
  }
}
