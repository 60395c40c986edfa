/** How old and how large a group's history may be. Stateless. */
import type { HistoryPolicy } from '@kvorum/common/internal';
import { HISTORY_HOLD_MS } from '@kvorum/common/internal';
import type { HistoryTable } from './history-table.ts';
import { countAt } from './lineage.ts';
import type { Summary } from './summary.ts';

/** With less disk space to spare than this, even a larger budget shrinks. */
const AMPLE_BYTES = 2 ** 30;
/**
 * The factor by which a hold raises the size limit. A revert records about as much as it undoes. The rest is for other
 * writers.
 */
const HELD_SIZE_FACTOR = 3;

/** The policy as the holds extend it. They extend nothing on a disk that is too short for the policy itself. */
export function policyInForce({ policy, holds }: Summary, spareBytes: number | undefined): HistoryPolicy {
  return holds.size === 0 ? policy : heldPolicy(policy, spareBytes);
}

/** The largest budget that a hold could bring. */
export function ceilingOf(table: HistoryTable, spareBytes: number | undefined): number {
  return budgetOf(heldPolicy(table.summary.policy, spareBytes), sharesOf(table), spareBytes);
}

/** The number of groups among which this one divides the policy's size: rule 4 of lineage.ts. */
export function sharesOf({ summary, placement }: HistoryTable): number {
  const { header, lineage, spans, openNumber } = summary;
  if (lineage === undefined || placement === undefined || header.shares === 0) return header.shares;
  return countAt(lineage, placement.counts, spans[0]?.first ?? openNumber);
}

function heldPolicy(policy: HistoryPolicy, spareBytes = Infinity): HistoryPolicy {
  if (spareBytes < Math.min(policy.bytes, AMPLE_BYTES)) return policy;
  return { ...policy, ageMs: policy.ageMs + HISTORY_HOLD_MS, bytes: policy.bytes * HELD_SIZE_FACTOR };
}

/**
 * The group's share of the policy's size. It shrinks to nothing with the space that the fullest member has to spare.
 */
export function budgetOf({ isEnabled, bytes }: HistoryPolicy, shares: number, spareBytes = Infinity): number {
  if (!isEnabled || shares === 0) return 0;
  return Math.floor((bytes * Math.min(1, spareBytes / Math.min(bytes, AMPLE_BYTES))) / shares);
}
