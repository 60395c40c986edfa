/** What the command line learns about a backup or a restore, beyond the library's results. */
import type { TokenReport } from '../cluster/access/access.ts';
import type { BackupTokenOptions } from './backup.ts';
import type { RestoreOmission } from './omissions.ts';

export interface Summary {
  /** The keys that were restored, with the pages of large values. */
  readonly keys?: number;
  /** The keys that were saved or restored, counted as `du` does. */
  readonly userKeys: number;
  /** The keys that a restore has left out as expired, counted in the same way. */
  readonly expired?: number | undefined;
  /** The names of the restored settings. */
  readonly settings?: readonly string[] | undefined;
  /** The names of the settings, quotas and tokens of an earlier restore that a restore has undone. */
  readonly reset?: readonly string[];
  /** All that a restore has left out without being asked to. */
  readonly omissions?: readonly RestoreOmission[];
  /** Whether a backup was taken during an unfinished restore. */
  readonly isDuringRestore?: boolean;
  /** The keys whose links have no pages in the backup. */
  readonly missing?: readonly Uint8Array[] | undefined;
  /** Says that a backup lacks the settings, or which of its own settings a restored cluster keeps. */
  readonly warning?: string | undefined;
}

/** An internal option: called at the end, in place of a process warning about settings. */
export const ON_SUMMARY = Symbol('onSummary');

export interface SummaryOptions {
  readonly [ON_SUMMARY]?: (summary: Summary) => void;
}

export function reportSummary(summary: Summary, options: SummaryOptions): void {
  const onSummary = options[ON_SUMMARY];
  if (onSummary !== undefined) onSummary(summary);
  else if (summary.warning !== undefined)
    process.emitWarning(summary.warning, { type: 'KvorumWarning', code: 'KVORUM_SETTINGS_OMITTED' });
}

export function reportTokens(report: TokenReport | undefined, { onTokens }: BackupTokenOptions): void {
  if (report === undefined) return;
  if (onTokens !== undefined) onTokens(report);
  else if (report.status === 'omitted' && report.reason !== 'not-requested')
    process.emitWarning(report.message, { type: 'KvorumWarning', code: 'KVORUM_TOKENS_OMITTED' });
}
