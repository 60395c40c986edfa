/** What the command line learns about a backup or a restore, beyond the library's results. */
import { nameStartOf } from '@kvorum/common/internal';
import type { TokenReport } from '../access/access.ts';
import type { BackupTokenOptions } from './backup.ts';
import type { BackupEntry } from './backup-file.ts';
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
  /** The names of the settings and quotas of an earlier restore that a restore has undone. */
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

/** The fields of a result. `keys` counts each page of a large value; `userKeys` is present if it differs from that. */
export function keyCounts(keys: number, userKeys: number): { readonly keys: number; readonly userKeys?: number } {
  return userKeys === keys ? { keys } : { keys, userKeys };
}

/** Counts the keys of all Redis databases, but no pages, chunks, owner records or staged imports. */
export function countUserKeys(entries: readonly Pick<BackupEntry, 'key'>[]): number {
  return entries.filter(({ key }) => {
    const start = nameStartOf(key);
    return start === 0 || (start !== undefined && /[1-9a-f]/.test(String.fromCharCode(key[start - 1] ?? 0)));
  }).length;
}
