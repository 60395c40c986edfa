/** The warning of a node that has found more downtime than one credit may count. Stateless. */
import type { ReplicaFigures } from '@kvorum/common/internal';
import { CREDIT_MS_MAX } from '../replication/ticks/downtime-credit.ts';

const DAY_MS = 86_400_000;

export function describeUncredited(groups: readonly ReplicaFigures[]): string | undefined {
  const uncreditedMs = Math.max(0, ...groups.map((group) => group.uncreditedMs ?? 0));
  return uncreditedMs === 0 ? undefined : uncreditedWarning(uncreditedMs);
}

export function uncreditedWarning(uncreditedMs: number): string {
  const days = (ms: number): number => Math.round((10 * ms) / DAY_MS) / 10;
  return (
    `the clocks show ${days(CREDIT_MS_MAX + uncreditedMs)} days of downtime, and TTLs have counted only ` +
    `${days(CREDIT_MS_MAX)}; if the clocks are right, the remaining keys expire ${days(uncreditedMs)} days late`
  );
}
