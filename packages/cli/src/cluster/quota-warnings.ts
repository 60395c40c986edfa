/** The warnings of `status` about quotas that are reached, or nearly so. */
import type { QuotaUsage } from '@kvorum/client';
import { encodeUtf8 } from '@kvorum/common';
import { filledShareOf, QUOTA_WARNING_SHARE } from '@kvorum/common/internal';
import { showBytes } from '../text/show-bytes.ts';

export function quotaWarnings(quotas: readonly QuotaUsage[]): string[] {
  return quotas.flatMap((quota) => {
    const share = filledShareOf(quota);
    if (share < QUOTA_WARNING_SHARE) return [];
    const state = share < 1 ? `${Math.floor(100 * share)} % full` : 'reached, so writes that add data are refused';
    return `the quota of "${showBytes(encodeUtf8(quota.prefix))}" is ${state}; delete keys, or raise it with "kvorum cluster set quota"`;
  });
}
