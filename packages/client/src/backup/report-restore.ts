/** Tells the caller of a restore how it has ended. Stateless. */
import type { TokenReport } from '../cluster/access/access.ts';
import type { SettingsOutcome } from './saved-settings.ts';
import type { QuotaRestore } from './restore-quotas.ts';
import type { RestoreOptions } from './backup.ts';
import type { BackupFacts } from './check-backup.ts';
import type { RestoreOmission } from './omissions.ts';
import { IncompleteRestoreError, omittedKeys, omittedTokens } from './omissions.ts';
import type { SummaryOptions } from './summary.ts';
import { reportSummary, reportTokens } from './summary.ts';

/** What a restore has done with each part of a backup. */
interface Outcomes {
  /** The number of keys that it has left out as expired. */
  readonly expired: number;
  readonly tokens: TokenReport | undefined;
  /** The names of an earlier restore's tokens. */
  readonly removedTokens: readonly string[];
  readonly quotas: QuotaRestore;
  readonly settings: SettingsOutcome | undefined;
}

/** Throws an `IncompleteRestoreError` for the omissions that no callback of the caller has been told of. */
export function reportRestore(
  backup: BackupFacts,
  { expired, tokens, removedTokens, quotas, settings }: Outcomes,
  options: RestoreOptions & SummaryOptions,
): void {
  const tokenOmissions = omittedTokens(tokens);
  if (options.onTokens !== undefined || tokenOmissions.length === 0) reportTokens(tokens, options);
  const omissions = [...omittedKeys(backup), ...tokenOmissions, ...quotas.omissions, ...(settings?.omissions ?? [])];
  const { missing } = backup;
  const removedQuotas = quotas.removed?.map((prefix) => `quota ${JSON.stringify(prefix)}`) ?? [];
  const summary = {
    keys: backup.keys - (missing?.length ?? 0),
    userKeys: backup.userKeys - expired - (missing?.length ?? 0),
    expired: backup.hasTtls && expired,
    missing,
    omissions,
    settings: backup.settings && settings?.restored,
    reset: [...(settings?.reset ?? []), ...removedQuotas, ...removedTokens.map((name) => `token ${name}`)],
    warning: settings?.warning,
  };
  reportSummary(summary, options);
  const [first, ...others] = omissions.filter((omission) => !isHandled(omission, options));
  if (first !== undefined) throw new IncompleteRestoreError(first, others);
}

function isHandled({ part }: RestoreOmission, { onTokens, onKind }: RestoreOptions): boolean {
  return (part === 'tokens' && onTokens !== undefined) || (part === 'keys' && onKind !== undefined);
}
