/** `kvorum cluster set quota`. It asks nothing, because a quota deletes nothing. */
import type { QuotaLimits, QuotaUsage } from '@kvorum/client';
import { encodeUtf8 } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';
import { changedQuotas, filledShareOf, showSize } from '@kvorum/common/internal';
import { wholeNumber } from '../arguments/command-arguments.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { showBytes } from '../text/show-bytes.ts';
import { parseSize } from '../arguments/size.ts';
import { alignColumns } from '../text/table.ts';
import { shellWord, UsageError } from '../text/words.ts';
import type { ChangeFlags } from './change-commands.ts';
import { DRY_RUN } from './change-commands.ts';
import type { ClusterCommandContext } from './run-command.ts';

export interface QuotaFlags extends ChangeFlags {
  readonly prefix?: string | undefined;
  readonly state?: 'off' | undefined;
  readonly size?: string;
  readonly keys?: string;
}

const SIZE_MAX = 2 ** 48;
/** For a prefix without a quota, which may have been meant otherwise, as in "quota list" or "set quota 16GiB". */
const QUOTA_USAGE =
  '"kvorum cluster quota" lists the quotas, and "kvorum cluster set quota PREFIX --size SIZE" sets one';

export async function runSetQuota(
  { client, output, signal }: ClusterCommandContext,
  flags: QuotaFlags,
): Promise<Report> {
  const { dryRun = false } = flags;
  const { prefix } = flags;
  const limits = parseLimits(flags);
  const report = (quotas: readonly QuotaUsage[], ...first: string[]): Report => ({
    json: { command: 'set quota', dryRun, quotas },
    lines: [...first, ...quotaLines(quotas)],
    warning: warningOf(quotas),
  });
  if (prefix === undefined) {
    if (limits !== undefined) throw new UsageError('a quota needs a prefix, as in "set quota logs/ --size 16GiB"');
    const quotas = await client.cluster.quotas({ signal });
    return quotas.length === 0 ? report([], 'no quota is set') : report(quotas);
  }
  const name = `"${showPrefix(prefix)}"`;
  if (limits === undefined || limits === null || dryRun) {
    const all = await client.cluster.quotas({ signal });
    const present = all.filter((quota) => quota.prefix === prefix);
    const absent = present.length === 0 ? [`the prefix ${name} has no quota`] : [];
    if (dryRun && limits) {
      const { bytes = present[0]?.bytesMax, keys = present[0]?.keysMax } = limits;
      const planned = changedQuotas(all, [{ prefix, bytesMax: bytes ?? undefined, keysMax: keys ?? undefined }]);
      if ('code' in planned) throw new UsageError(planned.message);
      const use = present[0] ?? (await client.du({ prefix, limit: 1, signal }));
      const withUse = (quota: Quota) => ({ ...quota, keys: use.keys, bytes: use.bytes, isEstimate: false });
      return report(planned.filter((quota) => quota.prefix === prefix).map(withUse), DRY_RUN);
    }
    if (dryRun) return report(present, DRY_RUN, ...absent);
    if (limits === undefined && present.length === 0) return { ...report(present, ...absent), warning: QUOTA_USAGE };
    if (limits === undefined || present.length === 0) return report(present, ...absent);
  }
  const quota = await client.cluster.setQuota(prefix, limits, { signal });
  const outcome = ok(output, `the quota of ${name} is ${quota ? 'set' : 'removed'}`);
  return { ...report(quota ? [quota] : [], outcome), hasWritten: true };
}

/** A table of the quotas; nothing if there are none. */
export function quotaLines(quotas: readonly QuotaUsage[]): string[] {
  const rows = quotas.map((quota) => [
    showPrefix(quota.prefix),
    showSize(quota.bytes) + (quota.bytesMax === undefined ? '' : ` of ${showSize(quota.bytesMax)}`),
    String(quota.keys) + (quota.keysMax === undefined ? '' : ` of ${quota.keysMax}`),
    `${Math.floor(100 * filledShareOf(quota))} %${quota.isEstimate ? ' (an estimate)' : ''}`,
  ]);
  return rows.length === 0 ? [] : alignColumns([['QUOTA', 'SIZE', 'KEYS', 'FULL'], ...rows]);
}

function warningOf(quotas: readonly QuotaUsage[]): string | undefined {
  const full = quotas.filter((quota) => filledShareOf(quota) >= 1).map(({ prefix }) => `"${showPrefix(prefix)}"`);
  if (full.length > 0)
    return `at or above its quota: ${full.join(', ')}; its keys stay, but writes that add data are refused`;
  if (quotas.some(({ isEstimate }) => isEstimate))
    return 'a partition has not answered or is still counting, so the use may be higher';
  const pattern = quotas.find(({ prefix, keys }) => keys === 0 && prefix.endsWith('*'));
  return pattern && `"${showPrefix(pattern.prefix)}" is a prefix, not a pattern; set the quota without "*"`;
}

/** Parses a quota's flags. Returns undefined for no change, and null for a removal. */
function parseLimits({ state, size, keys }: QuotaFlags): QuotaLimits | null | undefined {
  if ((size ?? keys) === undefined) return state && null;
  if (state === 'off') throw new UsageError('"off" removes the quota, and takes neither --size nor --keys');
  return {
    bytes: size === 'off' ? null : size === undefined ? size : parseSize('--size', shellWord(size), 0, SIZE_MAX),
    keys: keys === 'off' ? null : keys === undefined ? keys : wholeNumber('--keys', shellWord(keys), 0),
  };
}

function showPrefix(prefix: string): string {
  return showBytes(encodeUtf8(prefix));
}
