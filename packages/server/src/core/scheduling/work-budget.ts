/**
 * Bounds the work that a turn does beyond the size of its entries: expiry, revocations and range deletes. When many
 * groups have such entries, they apply them in different turns, so a client's request runs between two of them instead
 * of waiting for all.
 *
 * 1. Once the turn's budget is spent, a replica postpones the entries that no request on this node waits for.
 * 2. After such a turn the node pauses that work for a _rest_. A write needs several turns on several nodes, which then
 *    follow each other quickly. A node that has lately had no request is _idle_, and does not rest.
 * 3. Postponed replicas queue, and the first one always applies its entries when the rest ends.
 * 4. A replica with more than a few entries postpones nothing, so that followers keep up with their leaders.
 *    That includes a follower's full batch of deferred entries (batched-apply.ts).
 *
 * State: the work of this turn, the cost of recent work, the time of the last request, whether the node rests, the
 * queue, and the replicas that have left the queue and not applied yet.
 */
import type { Clock, GroupId, Limits } from '@kvorum/common';
import { KEY_WORK_BYTES } from '../state/state-machine.ts';

const POSTPONED_ENTRIES_MAX = 8;
/** The work of a turn ends after this time, or after `expiriesPerTurnMax` keys. */
const TURN_MS_MAX = 2;
/**
 * The length of a rest: `factor` times that of the work on `expiriesPerTurnMax` keys, so a saturated machine rests
 * longer.
 */
const REST = { factor: 3, msMin: 1, msMax: 16 };
const IDLE_AFTER_MS = 250;
/**
 * The cost is a moving average. It begins high, so the first few thousand keys go slowly: the JIT compiler needs the
 * CPU then.
 */
const COST = { msAtFirst: 8, msMax: 16, averagedTurns: 32 };

export class WorkBudget {
  readonly #clock: Pick<Clock, 'setTimer' | 'monotonicMs'>;
  readonly #bytesMax: number;
  readonly #wake: (group: GroupId) => void;
  readonly #queue = new Set<GroupId>();
  readonly #granted = new Set<GroupId>();
  #spentShare = 0;
  #costMs = COST.msAtFirst;
  #isResting = false;
  /** The time of the last request; undefined from that request until `isIdle` reads the clock. */
  #requestMs: number | undefined;

  constructor(clock: Pick<Clock, 'setTimer' | 'monotonicMs'>, limits: Limits, wake: (group: GroupId) => void) {
    this.#clock = clock;
    this.#bytesMax = limits.expiriesPerTurnMax * KEY_WORK_BYTES;
    this.#wake = wake;
  }

  /** How long the work of `expiriesPerTurnMax` keys has lately taken. */
  get costMs(): number {
    return this.#costMs;
  }

  get isIdle(): boolean {
    const nowMs = this.#clock.monotonicMs();
    return nowMs - (this.#requestMs ??= nowMs) >= IDLE_AFTER_MS;
  }

  /** Called when a replica gets a request, or applies one that another node got. */
  onRequest(): void {
    this.#requestMs = undefined;
  }

  /** Returns true if the group must not apply its entries now. It is then woken in a later turn. */
  postpones(group: GroupId, entries: number): boolean {
    if (entries <= 0) return false;
    const isGranted = this.#granted.delete(group);
    const isSpent = this.#isResting || this.#spentShare >= 1;
    const mustWait = !isGranted && isSpent && entries <= POSTPONED_ENTRIES_MAX;
    if (mustWait) this.#queue.add(group);
    else this.#queue.delete(group);
    return mustWait;
  }

  charge(workBytes: number, durationMs: number): void {
    const turns = workBytes / this.#bytesMax;
    this.#spentShare += Math.max(turns, durationMs / TURN_MS_MAX);
    const changeMs = (durationMs - turns * this.#costMs) / Math.max(turns, COST.averagedTurns);
    this.#costMs = Math.min(COST.msMax, this.#costMs + changeMs);
  }

  endTurn(): void {
    const isSpent = this.#spentShare >= 1;
    this.#spentShare = 0;
    if (this.#isResting) return;
    if (!isSpent || this.isIdle) return this.#grantFirst();
    this.#isResting = true;
    this.#clock.setTimer(Math.max(REST.msMin, Math.min(REST.msMax, REST.factor * this.#costMs)), () => {
      this.#isResting = false;
      this.#grantFirst();
    });
  }

  #grantFirst(): void {
    if (this.#queue.size === 0) return;
    const first = this.#queue.values().next().value as GroupId;
    this.#queue.delete(first);
    this.#granted.add(first);
    this.#wake(first);
  }
}
