/**
 * The quotas as the nodes' statuses report them, which needs no quorum. Stateless.
 */
import type { NodeStatus, QuotaStatus } from '@kvorum/common/internal';
import { fieldsOf, filledShareOf, QUOTA_WARNING_SHARE } from '@kvorum/common/internal';
import type { NodeAnswer } from './node-answer.ts';

/**
 * Returns the quotas and their use. Each node reports the whole cluster's; this takes the report with the latest
 * layout, the fewest estimates, and then the most bytes.
 */
export function viewQuotas(answers: readonly Pick<NodeAnswer, 'status'>[]): QuotaStatus[] {
  const reports = answers.map(({ status }) => {
    const quotas = [fieldsOf<NodeStatus>(status?.raw).quotas].flat().filter(isQuota);
    const estimates = quotas.filter(({ isEstimate }) => isEstimate).length;
    return { quotas, epoch: status?.epoch ?? -1, estimates, bytes: quotas.reduce((sum, { bytes }) => sum + bytes, 0) };
  });
  // A status that was fetched with a token with prefixes lacks some quotas.
  return (
    reports.sort(
      (a, b) =>
        b.epoch - a.epoch || b.quotas.length - a.quotas.length || a.estimates - b.estimates || b.bytes - a.bytes,
    )[0]?.quotas ?? []
  );
}

/** Warns of the quotas that are reached, or nearly so. */
export function quotaWarnings(quotas: readonly QuotaStatus[]): string[] {
  return quotas.flatMap((quota) => {
    const share = filledShareOf(quota);
    if (share < QUOTA_WARNING_SHARE) return [];
    const state = share < 1 ? `${Math.floor(100 * share)} % full` : 'reached, so writes that add data are refused';
    return `the quota of "${quota.prefix}" is ${state}; delete keys, or raise it with "kvorum cluster set quota"`;
  });
}

function isQuota(value: unknown): value is QuotaStatus {
  const { prefix, keys, bytes, keysMax = 0, bytesMax = 0 } = fieldsOf<QuotaStatus>(value);
  return typeof prefix === 'string' && [keys, bytes, keysMax, bytesMax].every(Number.isFinite);
}
