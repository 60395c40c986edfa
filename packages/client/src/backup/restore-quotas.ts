/** Installs the quotas of a backup, and removes those that an earlier restore has installed. Stateless. */
import { KvorumError } from '@kvorum/common';
import type { Quota } from '@kvorum/common/internal';
import type { RestoreOmission } from './omissions.ts';
import type { RestoreNotes } from '../history/restore-notes.ts';
import { submitChange } from '../cluster/changes/submit.ts';
import type { ClusterContext } from '../cluster/status/survey.ts';
import { survey } from '../cluster/status/survey.ts';
import type { ClientContext } from '../calls/context.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import { awaitCounts, layoutWithQuotas } from '../cluster/usage/quotas.ts';

export interface QuotaRestore {
  readonly omissions: readonly RestoreOmission[];
  /** Call it once all keys are written. A rerun may repeat it. */
  install?(): Promise<void>;
  /** The prefixes whose quotas `install` removes. */
  readonly removed?: readonly string[];
}

export const NO_QUOTAS: QuotaRestore = { omissions: [] };

/** The start of the name of a quota's note. */
const NOTE = 'quota ';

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
  saved: readonly Quota[],
  notes: RestoreNotes,
): Promise<QuotaRestore> {
  const staleNotes = notes.names.filter(
    (name) => name.startsWith(NOTE) && !saved.some((quota) => nameOf(quota) === name),
  );
  if (saved.length === 0 && staleNotes.length === 0) return NO_QUOTAS;
  const options = { timeoutMs: cluster.timeoutMs, signal: cluster.signal };
  await layoutWithLog(context, 'a backup with quotas', options);
  const { quotas: present = [] } = await layoutWithQuotas(context, options);
  const removals = present
    .filter((quota) => staleNotes.includes(nameOf(quota)) && notes.get(nameOf(quota)) === textOf(quota))
    .map(({ prefix }) => ({ prefix, bytesMax: undefined, keysMax: undefined }));
  const changes = [removals, saved].filter((quotas) => quotas.length > 0);
  const submit = async (quotas: readonly Quota[], dryRun: boolean) =>
    submitChange(cluster, await survey(cluster), { type: 'quotas', quotas }, dryRun);
  try {
    for (const quotas of changes) await submit(quotas, true);
  } catch (error) {
    if (error instanceof KvorumError && error.code === 'forbidden') return { omissions: [NOT_ADMIN] };
    throw error;
  }
  const install = async (): Promise<void> => {
    const isPresent = (quota: Quota) =>
      present.some((other) => other.prefix === quota.prefix && textOf(other) === textOf(quota));
    await Promise.all(
      saved.filter((quota) => !isPresent(quota)).map((quota) => notes.set(nameOf(quota), textOf(quota))),
    );
    for (const quotas of changes) await awaitCounts(context, await submit(quotas, false), quotas, options);
    await notes.delete(staleNotes);
  };
  return { omissions: [], install, removed: removals.map(({ prefix }) => prefix) };
}

function nameOf({ prefix }: Quota): string {
  return NOTE + prefix;
}

function textOf({ bytesMax, keysMax }: Quota): string {
  return JSON.stringify({ bytesMax, keysMax });
}
