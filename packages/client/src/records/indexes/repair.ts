/**
 * Repairs the entries of records in batches, for `reindex()` and for settling. It is safe beside writers and other
 * repairs. Stateless.
 */
import { commitPlans } from './commit-plans.ts';
import type { KeySource } from './key-source.ts';
import { markerExists } from './markers.ts';
import type { Repair, RepairHints } from './repair-plan.ts';
import { RepairPlanner } from './repair-plan.ts';

export type { Repair } from './repair-plan.ts';

/** Duplicates and invalid records are marked afterwards. The records that are in no list are repaired. */
export interface RepairResult {
  /** The number of entries that were written. */
  readonly written: number;
  /** In a registered index, such a record has been covered or marked since the caller read it. */
  readonly changed: readonly Repair[];
  readonly duplicates: readonly (Repair & { readonly holder: string })[];
  readonly invalid: readonly Repair[];
}

const NO_HINTS: RepairHints = { hasTtls: true, areListsComplete: false };

/**
 * Repairs records in one index. It reads and plans for all of them at once, so the caller bounds their number. Rejects
 * with `conflict` if the index has been dropped.
 */
export async function repair(source: KeySource, repairs: readonly Repair[], hints = NO_HINTS): Promise<RepairResult> {
  const planOf = (each: Repair, isFirstAttempt: boolean) => new RepairPlanner(source, each, hints).plan(isFirstAttempt);
  const outcomes = await commitPlans(source, repairs, planOf, repairs[0] && markerExists(repairs[0].index));
  let written = 0;
  const changed: Repair[] = [];
  const duplicates: RepairResult['duplicates'][number][] = [];
  const invalid: Repair[] = [];
  for (const [at, outcome] of outcomes.entries()) {
    const each = repairs[at] as Repair;
    if (outcome.type === 'changed') changed.push(each);
    if (outcome.type === 'invalid') invalid.push(each);
    if (outcome.type !== 'repaired') continue;
    written += outcome.written;
    if (outcome.rival !== undefined) duplicates.push({ ...each, holder: outcome.rival });
  }
  return { written, changed, duplicates, invalid };
}
