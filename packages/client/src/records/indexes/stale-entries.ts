/** Deletes the entries that belong to no record, by invariant 4 of bucket-indexes.ts. Stateless. */
import { keyBytes } from '../../calls/options/arguments.ts';
import { batchesOf } from './batches.ts';
import type { RepairPlan } from './commit-plans.ts';
import { commitPlans, readStored, unchanged } from './commit-plans.ts';
import { LOWEST } from './index-encoding.ts';
import type { KeySource, ScannedKey } from './key-source.ts';
import { isVerified, readRegistration } from './registration.ts';
import { repair } from './repair.ts';
import type { StoredIndex } from './stored-index.ts';
import { markedRecords } from './unsettled-records.ts';

/** Whether the entry with this key, for this record, may be missing or stale. */
export type IsSuspect = (entryKey: string, holder: string) => boolean;

/** Returns the number of deleted entries. Only for a suspect does it read the record. */
export async function deleteStaleEntries(
  source: KeySource,
  index: StoredIndex,
  isSuspect: IsSuspect = () => true,
): Promise<number> {
  const planOf = async (scanned: ScannedKey, isFirstAttempt: boolean): Promise<RepairPlan<boolean>> => {
    const entry = isFirstAttempt ? scanned : await readStored(source, scanned.key);
    if (entry === undefined) return STAYS;
    const holder = index.holderIn(entry.value);
    const recordKey = index.format.fullKey(holder);
    const record = await readStored(source, recordKey);
    if (await index.belongsTo(scanned.key, holder, record)) return STAYS;
    // A record that exists may list the entry. An uncovered delete marks it, so that its list gets repaired.
    const covered = record === undefined || undefined;
    return {
      checks: [unchanged(scanned.key, entry), unchanged(recordKey, record)],
      operations: [{ type: 'delete', key: keyBytes(scanned.key), covered }],
      outcome: true,
    };
  };
  let deleted = 0;
  for await (const entries of batchesOf(scanEntries(source, index.marker))) {
    const suspects = entries.filter((entry) => isSuspect(entry.key, index.holderIn(entry.value)));
    deleted += (await commitPlans(source, suspects, planOf)).filter(Boolean).length;
  }
  return deleted;
}

/**
 * Follows a range delete of records. In a verified index, the servers delete the listed entries. Any other entry has a
 * mark, and the repair of its absent record deletes it.
 */
export async function deleteUnlistedEntries(source: KeySource, index: StoredIndex): Promise<void> {
  if (!index.placement.isOwn) return;
  const registration = await readRegistration(source, index);
  if (registration === undefined || !isVerified(registration)) {
    await deleteStaleEntries(source, index);
    return;
  }
  for await (const batch of batchesOf(markedRecords(source, index))) await repair(source, batch);
}

export function scanEntries(source: KeySource, marker: string): AsyncIterable<ScannedKey> {
  return source.scan({ prefix: marker, from: marker + LOWEST });
}

const STAYS: RepairPlan<boolean> = { checks: [], operations: [], outcome: false };
