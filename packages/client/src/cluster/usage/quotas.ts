/**
 * Implements `cluster.quotas` and `cluster.setQuota`. The layout holds the limits, and each group knows its own use.
 * Stateless.
 */
import type { Layout } from '@kvorum/common';
import { KvorumError, NO_KEY } from '@kvorum/common';
import type { GroupUse, Quota } from '@kvorum/common/internal';
import { addUse, noUse } from '@kvorum/common/internal';
import { badArgument, badRequest, checkInteger, rangeBytes } from '../../calls/options/arguments.ts';
import type { ClusterOptions } from '../cluster.ts';
import { submitChange } from '../changes/submit.ts';
import type { ClusterContext } from '../status/survey.ts';
import { survey } from '../status/survey.ts';
import type { ClientContext } from '../../calls/context.ts';
import { refreshLayout, layoutWithLog } from '../../calls/current-layout.ts';
import { afterWrite } from '../../calls/boundary/after-write.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import { checkSize } from '../../calls/options/size.ts';
import { refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import type { QuotaAdministration, QuotaLimits, QuotaUsage } from './usage.ts';
import { Partition } from '../../partitions/partition.ts';
import { inHeirs } from '../../partitions/walk.ts';

const POLL_MS_MAX = 50;
const LIMIT_MAX = 2 ** 48;

export function quotaAdministration(
  context: ClientContext,
  clusterOf: (options: ClusterOptions) => Promise<ClusterContext>,
): QuotaAdministration {
  return {
    async quotas(options = {}) {
      const layout = await layoutWithQuotas(context, options);
      const answers = layout.quotas === undefined ? [] : await askGroups(context, layout, true, options);
      return layout.quotas?.map((quota) => usageOf(quota, answers)) ?? [];
    },
    async setQuota(given, limits, options = {}) {
      if (typeof given !== 'string') throw badArgument('the prefix of a quota must be a string', given);
      const prefix = textDecoder.decode(rangeBytes(given, 'the prefix'));
      const change = limits === null ? { bytes: null, keys: null } : checkLimits(limits);
      await layoutWithLog(context, 'a quota', options);
      const cluster = await clusterOf(options);
      const before = await survey(cluster);
      const quotaIn = ({ quotas }: Layout) => quotas?.find((each) => each.prefix === prefix);
      const { bytes = quotaIn(before.layout)?.bytesMax, keys = quotaIn(before.layout)?.keysMax } = change;
      const quotas = [{ prefix, bytesMax: bytes ?? undefined, keysMax: keys ?? undefined }];
      const layout = await submitChange(cluster, before, { type: 'quotas', quotas }, false);
      return afterWrite('the quota is changed, but not every partition has confirmed it', async () => {
        const counts = await awaitCounts(context, layout, quotas, options);
        const quota = quotaIn(layout);
        // A new quota was just counted after a flush, so its usage is current.
        const isCurrent = quotaIn(before.layout) === undefined || counts.includes(undefined);
        return quota && usageOf(quota, isCurrent ? counts : await askGroups(context, layout, true, options));
      });
    },
  };
}

/**
 * Returns the layout with the current quotas. The cached one may lack the latest change, so this asks a majority of the
 * nodes.
 */
export async function layoutWithQuotas(context: ClientContext, options: ClusterOptions): Promise<Layout> {
  return refreshLayout(context, context.core.layout ?? (await context.ready(options)), options);
}

function checkLimits(limits: QuotaLimits<number | string>): QuotaLimits {
  refuseUnknownOptions('cluster.setQuota', limits ?? null, { bytes: true, keys: true });
  if (limits.bytes === undefined && limits.keys === undefined)
    throw badRequest('a quota needs bytes or keys; pass null to remove it');
  const { bytes, keys } = limits;
  checkInteger('keys', keys ?? 0, 0, LIMIT_MAX);
  return { bytes: bytes === undefined || bytes === null ? bytes : checkSize('bytes', bytes, 0, LIMIT_MAX), keys };
}

/** A group's use of the quotas; undefined if it does not answer. */
type Answer = readonly GroupUse[] | undefined;

/**
 * Waits until every leader has the layout and has counted these quotas, or a group does not answer. Returns the stored
 * use.
 */
export async function awaitCounts(
  context: ClientContext,
  layout: Layout,
  changed: readonly Quota[],
  options: ClusterOptions,
): Promise<Answer[]> {
  for (let pauseMs = 4; ; pauseMs = Math.min(2 * pauseMs, POLL_MS_MAX)) {
    const answers = await askGroups(context, layout, false, options);
    const awaited = changed.filter(({ prefix }) => layout.quotas?.some((quota) => quota.prefix === prefix));
    if (answers.includes(undefined) || !awaited.some((quota) => usageOf(quota, answers).isEstimate))
      return answers.map((uses) => uses?.map((use) => ({ ...use, pending: noUse() })));
    await new Promise<void>((resolve) => context.clock.setTimer(pauseMs, resolve));
    // Another admin may have removed a quota meanwhile.
    const latest = await layoutWithQuotas(context, options);
    if (latest.epoch > layout.epoch) layout = latest;
  }
}

async function askGroups(
  context: ClientContext,
  layout: Layout,
  isExact: boolean,
  options: ClusterOptions,
): Promise<Answer[]> {
  const query = { type: 'quota-use', key: NO_KEY, epoch: layout.epoch, isExact } as const;
  const ask = async (partition: Partition) => (await partition.ask(context, query, 'quota-use', options)).uses;
  const unlessSilent = (error: unknown): Answer[] => {
    if (error instanceof KvorumError && error.retryable && error.code !== 'cancelled') return [undefined];
    throw error;
  };
  return (await Promise.all(Partition.all(layout).map((each) => inHeirs(each, ask).catch(unlessSilent)))).flat();
}

function usageOf(quota: Quota, answers: readonly Answer[]): QuotaUsage {
  const uses = answers.map((answer) => answer?.find(({ prefix }) => prefix === quota.prefix));
  const sum = noUse();
  for (const use of uses) if (use !== undefined) addUse(addUse(sum, use.stored), use.pending);
  return { ...quota, ...sum, isEstimate: uses.some((use) => use?.isCounted !== true) };
}
