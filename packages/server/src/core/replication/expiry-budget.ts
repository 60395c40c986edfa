/**
 * Paces expiry at the leader, so that it takes a small share of a node's time and a write waits little behind it. The leader puts the
 * number of keys that an entry may expire into the entry, so all replicas expire the same keys. Stateless.
 *
 * 1. A full entry expires `expiriesPerTurnMax` keys, or fewer where they are slow to apply.
 * 2. A group with overdue keys earns one full entry per interval, however many entries it has. The node's overdue groups share one rate.
 * 3. Where a round trip is longer than the interval, entries grow beyond full ones.
 * 4. An entry may expire as many more keys as its commands can set deadlines, so that expiry keeps up with any rate of writes.
 * 5. Entries have no limit of their own in a group without deadlines, and before cluster version 3.
 */
import type { GroupId, Layout, Limits } from '@kvorum/common';
import type { LoggedCommand } from '../state/batch.ts';
import { deadlinesMaxOf } from '../state/growing-commands.ts';
import { supports } from '../versions/features.ts';

/** Rule 1. A much smaller entry would cost more to replicate than to apply. */
const FULL_ENTRY = { ms: 1.5, shareMin: 1 / 8 };
/** Rule 2: the node expires `expiriesPerTurnMax` keys per period, which is this many times as long as applying them takes. */
const PERIOD = { factor: 8, msMin: 2 };
/** Rule 3 has a longer period, so that short delays do not enlarge entries. */
const GROWTH_PERIOD_MS_MIN = 32;

export interface ExpiryBudgetHost {
  readonly replicas: ReadonlyMap<GroupId, { readonly applied: { readonly hasOverdue?: boolean } | undefined }>;
  layout(): Layout;
  /** How long it has lately taken to apply the expiry of `expiriesPerTurnMax` keys. */
  costMs(): number;
}

export class ExpiryBudget {
  readonly #host: ExpiryBudgetHost;
  readonly #limits: Limits;

  constructor(host: ExpiryBudgetHost, limits: Limits) {
    this.#host = host;
    this.#limits = limits;
  }

  /** The time in which an overdue group earns a full entry. */
  intervalMs(): number {
    return this.#isInForce ? this.#fullShare * this.#periodMs * this.#overdueGroups() : 0;
  }

  /** The `expiredKeysMax` of an entry. The group's next deadline is `dueInMs` after its last applied entry. */
  limitOf(dueInMs: number, elapsedMs: number, commands: readonly LoggedCommand[]): number | undefined {
    if (dueInMs === Infinity || !this.#isInForce) return undefined;
    const isOverdue = dueInMs <= 0;
    let limit = Math.ceil(this.#limits.expiriesPerTurnMax * (isOverdue ? this.#earnedIn(elapsedMs) : this.#fullShare));
    for (const logged of commands)
      if (logged.type === 'execute') limit += isOverdue ? deadlinesMaxOf(logged.commands) : logged.commands.length;
    return limit;
  }

  get #isInForce(): boolean {
    return supports(this.#host.layout(), 'expiryLimits');
  }

  /** A full entry, as a share of `expiriesPerTurnMax`. */
  get #fullShare(): number {
    return Math.max(FULL_ENTRY.shareMin, Math.min(1, FULL_ENTRY.ms / this.#host.costMs()));
  }

  get #periodMs(): number {
    return Math.max(PERIOD.msMin, PERIOD.factor * this.#host.costMs());
  }

  /** Rules 2 and 3, as a share of `expiriesPerTurnMax`. */
  #earnedIn(elapsedMs: number): number {
    const [ownMs, periodMs] = [elapsedMs / this.#overdueGroups(), this.#periodMs];
    return Math.max(Math.min(this.#fullShare, ownMs / periodMs), ownMs / Math.max(GROWTH_PERIOD_MS_MIN, periodMs));
  }

  /** This node applies the entries of the groups that it follows, too. */
  #overdueGroups(): number {
    let count = 0;
    for (const { applied } of this.#host.replicas.values()) if (applied?.hasOverdue === true) count += 1;
    return Math.max(1, count);
  }
}
