/**
 * Decides how long a node must be available without a break before it is given leadership. The wait grows with each _failure_: an outage
 * in which the node lost a group that it led. Other outages do not count, since the fault may be this node's own. A reply that
 * is delayed behind bulk data is no outage, because every busy link has those: it only calls for the shortest wait.
 *
 * State: each node's last outage and delay, and its recent failures. Invariants: an outage counts once, however many groups it affects; after a
 * first failure, such as a restart, the wait is `leaderWarmUpMs`.
 */
import type { NodeId, Timings } from '@kvorum/common';

const GROWTH = 4;
const FAILURES_MAX = 4;

export type ProbationTimings = Pick<Timings, 'leaderWarmUpMs' | 'leaderFailureMemoryMs'>;

interface History {
  unavailableMs: number;
  delayedMs: number;
  /** When another node last took over one of its groups. */
  replacedMs: number;
  /** The number of failures as of `failedMs`, the time of the last one. */
  failures: number;
  failedMs: number;
  isOutageCounted: boolean;
}

export class Probation {
  readonly #timings: ProbationTimings;
  readonly #histories = new Map<NodeId, History>();

  constructor(timings: ProbationTimings) {
    this.#timings = timings;
  }

  /** Whether the node has yet to be available for long enough. */
  has(node: NodeId, nowMs: number): boolean {
    const history = this.#historyOf(node);
    return this.#isAfterOutage(history, nowMs) || nowMs - history.delayedMs < this.#timings.leaderWarmUpMs;
  }

  #isAfterOutage(history: History, nowMs: number): boolean {
    const repeats = Math.max(0, this.#failuresOf(history, nowMs) - 1);
    return nowMs - history.unavailableMs < this.#timings.leaderWarmUpMs * GROWTH ** repeats;
  }

  onUnavailable(node: NodeId, nowMs: number): void {
    const history = this.#historyOf(node);
    history.isOutageCounted &&= this.#isAfterOutage(history, nowMs);
    history.unavailableMs = nowMs;
    this.#countFailure(history, nowMs);
  }

  onDelayed(node: NodeId, nowMs: number): void {
    this.#historyOf(node).delayedMs = nowMs;
  }

  onReplaced(leader: NodeId, nowMs: number): void {
    const history = this.#historyOf(leader);
    history.replacedMs = nowMs;
    this.#countFailure(history, nowMs);
  }

  /**
   * Counts an outage as a failure if it cost the node a leadership. This node may learn of the outage and of the new leader in either
   * order.
   */
  #countFailure(history: History, nowMs: number): void {
    const { isOutageCounted, replacedMs, unavailableMs } = history;
    if (isOutageCounted || Math.abs(replacedMs - unavailableMs) >= this.#timings.leaderWarmUpMs) return;
    history.failures = Math.min(this.#failuresOf(history, nowMs) + 1, FAILURES_MAX);
    history.failedMs = nowMs;
    history.isOutageCounted = true;
  }

  #failuresOf({ failures, failedMs }: History, nowMs: number): number {
    return Math.max(0, failures - Math.floor((nowMs - failedMs) / this.#timings.leaderFailureMemoryMs));
  }

  #historyOf(node: NodeId): History {
    let history = this.#histories.get(node);
    if (history === undefined) {
      history = {
        unavailableMs: -Infinity,
        delayedMs: -Infinity,
        replacedMs: -Infinity,
        failures: 0,
        failedMs: 0,
        isOutageCounted: false,
      };
      this.#histories.set(node, history);
    }
    return history;
  }
}
