/**
 * Decides how many keys an entry may expire, so that it is quick to apply and a write waits little behind it. The leader puts the number
 * into the entry, so all replicas expire the same keys. Stateless.
 *
 * 1. An entry may expire `expiriesPerTurnMax` keys.
 * 2. It may expire as many more as its commands can set deadlines, so that expiry keeps up with any rate of writes.
 * 3. Where a round trip is long, the entries of overdue groups grow until the node expires a minimum number of keys per second.
 * 4. Entries have no limit of their own in a group without deadlines, and before cluster version 3.
 */
import type { GroupId, Layout, Limits } from '@kvorum/common';
import { clusterVersionOf } from '@kvorum/common';
import type { LoggedCommand } from '../state/batch.ts';
import { deadlinesMaxOf } from '../state/growing-commands.ts';

/** Rule 3: the node expires `expiriesPerTurnMax` keys in this time. Applying them takes far less, so a busy CPU does not enlarge entries. */
const PERIOD_MS = 32;

export interface ExpiryBudgetHost {
  readonly replicas: ReadonlyMap<GroupId, { readonly applied: { readonly hasOverdue?: boolean } | undefined }>;
  layout(): Layout;
}

export class ExpiryBudget {
  readonly #host: ExpiryBudgetHost;
  readonly #limits: Limits;

  constructor(host: ExpiryBudgetHost, limits: Limits) {
    this.#host = host;
    this.#limits = limits;
  }

  /** The `expiredKeysMax` of an entry. The group's next deadline is `dueInMs` after its last applied entry. */
  limitOf(dueInMs: number, elapsedMs: number, commands: readonly LoggedCommand[]): number | undefined {
    if (dueInMs === Infinity || clusterVersionOf(this.#host.layout()) < 3) return undefined;
    const isOverdue = dueInMs <= 0;
    const periods = isOverdue && elapsedMs > PERIOD_MS ? elapsedMs / PERIOD_MS / this.#overdueGroups() : 1;
    let limit = Math.ceil(this.#limits.expiriesPerTurnMax * Math.max(1, periods));
    for (const logged of commands)
      if (logged.type === 'execute') limit += isOverdue ? deadlinesMaxOf(logged.commands) : logged.commands.length;
    return limit;
  }

  /** This node applies the entries of the groups that it follows, too. */
  #overdueGroups(): number {
    let count = 0;
    for (const { applied } of this.#host.replicas.values()) if (applied?.hasOverdue === true) count += 1;
    return Math.max(1, count);
  }
}
