/** Installs the quotas of a backup. Stateless. */
import { KvorumError } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';
import type { RestoreOmission } from '../backup/omissions.ts';
import { submitChange } from '../cluster/submit.ts';
import type { ClusterContext } from '../cluster/survey.ts';
import { survey } from '../cluster/survey.ts';
import type { ClientContext } from '../context.ts';
import { requireFeature } from '../current-layout.ts';
import { awaitCounts } from './quotas.ts';

export interface QuotaRestore {
  readonly omissions: readonly RestoreOmission[];
  /** Call it once all keys are written. A rerun may repeat it. */
  install?(): Promise<void>;
}

export const NO_QUOTAS: QuotaRestore = { omissions: [] };

const NOT_ADMIN: RestoreOmission = {
  part: 'quotas',
  code: 'forbidden',
  message:
    'the quotas of the backup were not restored: only an admin can do that, with "kvorum cluster set quota"; ' +
    'to restore without quotas, use --no-quotas (quotas: false)',
};

/** Changes nothing, and rejects if the cluster cannot take the quotas. */
export async function prepareQuotaRestore(
  context: ClientContext,
  cluster: ClusterContext,
  saved: readonly Quota[] = [],
): Promise<QuotaRestore> {
  if (saved.length === 0) return NO_QUOTAS;
  const options = { timeoutMs: cluster.timeoutMs, signal: cluster.signal };
  await requireFeature(context, 'quotas', 'a backup with quotas', options);
  const submit = async (quotas: readonly Quota[], dryRun: boolean) =>
    submitChange(cluster, await survey(cluster), { type: 'quotas', quotas }, dryRun);
  try {
    await submit(saved, true);
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'forbidden') return { omissions: [NOT_ADMIN] };
    throw error;
  }
  const install = async (): Promise<void> => {
    await awaitCounts(context, await submit(saved, false), saved, options);
  };
  return { omissions: [], install };
}
