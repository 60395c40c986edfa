/** `kvorum cluster set backup-interval`, which says how often the cluster expects a backup. */
import { recordBackup } from '@kvorum/client/internal';
import { showDuration } from '@kvorum/common';
import { parseDuration } from '../arguments/duration.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { shellWord } from '../text/words.ts';
import type { ChangeFlags } from './change-commands.ts';
import { DRY_RUN } from './change-commands.ts';
import type { ClusterCommandContext } from './run-command.ts';

export async function runSetBackupInterval(
  { client, output, signal, timeoutMs }: ClusterCommandContext,
  interval: string,
  { dryRun = false }: ChangeFlags,
): Promise<Report> {
  const everyMs = interval === 'off' ? null : parseDuration('the interval', shellWord(interval));
  const json = { command: 'set backup-interval', dryRun, everyMs };
  const expected = everyMs === null ? 'no backups until an agent runs' : `a backup every ${showDuration(everyMs)}`;
  if (dryRun) return { json, lines: [`The cluster would expect ${expected}.`, DRY_RUN] };
  const error = await recordBackup(client, { everyMs: everyMs ?? 0, signal, timeoutMs });
  if (error !== undefined) throw error;
  return { json, lines: [ok(output, `the cluster expects ${expected}`)], hasWritten: true };
}
