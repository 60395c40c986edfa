/**
 * `kvorum cluster set history` and `kvorum cluster purge history`.
 *
 * Invariant: nothing that can drop retained changes is sent without confirmation.
 */
import type { HistoryChange, HistorySettings } from '@kvorum/client';
import { encodeUtf8, showDuration } from '@kvorum/common';
import { showSize } from '@kvorum/common/internal';
import { HISTORY_AGE_MS_MAX, HISTORY_AGE_MS_MIN, HISTORY_BYTES_MAX, HISTORY_BYTES_MIN } from '@kvorum/common/internal';
import { parseDuration } from '../duration.ts';
import type { Report } from '../report.ts';
import { ok } from '../report.ts';
import { showBytes } from '../show-bytes.ts';
import { parseSize } from '../size.ts';
import { alignColumns } from '../table.ts';
import { shellWord } from '../words.ts';
import type { ChangeFlags } from './change-commands.ts';
import { DRY_RUN, showPlan } from './change-commands.ts';
import { confirmChange } from './confirm.ts';
import type { ClusterCommandContext } from './run-command.ts';

export interface HistoryFlags extends ChangeFlags {
  readonly state?: 'on' | 'off' | undefined;
  readonly age?: string;
  readonly size?: string;
  /** False clears the list. */
  readonly keepPrevious?: readonly string[] | false;
}

/** The library's ranges are checked here too, so that a bad value is refused before the plan. */
const ageRange = { minMs: HISTORY_AGE_MS_MIN, maxMs: HISTORY_AGE_MS_MAX };

const NOT_UNIFORM = 'the partitions have different settings, because a change was interrupted; repeat that change';

export function parseHistoryChange({ state, age, size, keepPrevious }: HistoryFlags): HistoryChange {
  return {
    enabled: state && state === 'on',
    ageMs: age === undefined ? undefined : parseDuration('--age', shellWord(age), ageRange),
    bytes: size === undefined ? undefined : parseSize('--size', shellWord(size), HISTORY_BYTES_MIN, HISTORY_BYTES_MAX),
    keepPrevious: keepPrevious === false ? [] : keepPrevious?.map((text) => shellWord(text).bytes),
  };
}

export async function runSetHistory(context: ClusterCommandContext, flags: HistoryFlags): Promise<Report> {
  const { client, output, signal } = context;
  const change = parseHistoryChange(flags);
  const before = await client.cluster.setHistory({}, { signal });
  const report = (settings: HistorySettings, lines: readonly string[]): Report => ({
    json: { command: 'set history', dryRun: flags.dryRun ?? false, ...settings },
    lines,
    warning: settings.isUniform ? undefined : NOT_UNIFORM,
  });
  if (Object.values(change).every((value) => value === undefined)) return report(before, settingLines(before));

  if (!(await approve(context, flags, lossesOf(change, before)))) return report(before, [DRY_RUN]);
  const after = await client.cluster.setHistory(change, { signal });
  const outcome =
    change.enabled === false ? 'history is off, and its changes are dropped' : 'the history settings are changed';
  return report(after, [ok(output, outcome), ...settingLines(after)]);
}

export async function runPurgeHistory(context: ClusterCommandContext, flags: ChangeFlags): Promise<Report> {
  const { client, output, signal } = context;
  const { retainedBytes } = await client.cluster.setHistory({}, { signal });
  const json = { command: 'purge history', dryRun: flags.dryRun ?? false, purgedBytes: retainedBytes };
  const plan = `Drop the whole history (${showSize(retainedBytes)}). The current keys and the settings stay.`;
  if (!(await approve(context, flags, [plan]))) return { json, lines: [DRY_RUN] };
  await client.cluster.purgeHistory({ signal });
  return { json, lines: [ok(output, 'the history is purged')] };
}

/** What the change can drop. While the partitions' settings differ, `before` describes only one of them. */
function lossesOf({ enabled, ageMs, bytes }: HistoryChange, before: HistorySettings): string[] {
  if (before.isUniform && !before.enabled) return [];
  if (enabled === false) return [`Turn history off, and drop the whole history (${showSize(before.retainedBytes)}).`];
  const losses: string[] = [];
  if (ageMs !== undefined && (ageMs < before.ageMs || !before.isUniform))
    losses.push(`Drop the changes that are older than ${showDuration(ageMs)}.`);
  if (bytes !== undefined && (bytes < before.bytes || !before.isUniform))
    losses.push(`Drop the oldest changes of each partition that exceeds its share of ${showSize(bytes)}.`);
  return losses;
}

/** Shows the losses, if any, and has them confirmed. False for a dry run. */
async function approve(context: ClusterCommandContext, flags: ChangeFlags, losses: string[]): Promise<boolean> {
  const { yes = false, dryRun = false } = flags;
  if (losses.length === 0) return !dryRun;
  const effect = 'Dropped changes cannot be listed or reverted to, and a watch that needs them is reset.';
  showPlan(context, [...losses, effect], !yes && !dryRun);
  if (!yes && !dryRun) await confirmChange(context);
  return !dryRun;
}

function settingLines({ enabled, ageMs, bytes, keepPrevious, retainedBytes }: HistorySettings): string[] {
  return alignColumns([
    ['history', enabled ? 'on' : 'off'],
    ['age', showDuration(ageMs)],
    ['size', showSize(bytes)],
    ['keep previous', keepPrevious.map((prefix) => `"${showBytes(encodeUtf8(prefix))}"`).join(' ') || 'none'],
    ['retained', showSize(retainedBytes)],
  ]);
}
