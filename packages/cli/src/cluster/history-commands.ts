/**
 * `kvorum cluster set history` and `kvorum cluster purge history`.
 *
 * Invariant: nothing that can drop retained changes is sent without confirmation.
 */
import type { HistoryChange, HistorySettings, PurgeHolder, PurgeOptions } from '@kvorum/client';
import { encodeUtf8, KvorumError, nodeName, showDuration } from '@kvorum/common';
import { showSize } from '@kvorum/common/internal';
import { HISTORY_AGE_MS_MAX, HISTORY_AGE_MS_MIN, HISTORY_BYTES_MAX, HISTORY_BYTES_MIN } from '@kvorum/common/internal';
import { parseDuration } from '../arguments/duration.ts';
import type { EscapesFlag } from '../arguments/escapes-flag.ts';
import { keyBytesOf } from '../arguments/escapes-flag.ts';
import { exitStatus } from '../process/exit-status.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { showBytes } from '../text/show-bytes.ts';
import { parseSize } from '../arguments/size.ts';
import { alignColumns } from '../text/table.ts';
import { escapeControls } from '../text/terminal-text.ts';
import { shellWord } from '../text/words.ts';
import type { ChangeFlags } from './change-commands.ts';
import { DRY_RUN, showPlan } from './change-commands.ts';
import { confirmChange } from './confirm.ts';
import type { ClusterCommandContext } from './run-command.ts';

export interface HistoryFlags extends ChangeFlags, EscapesFlag {
  readonly state?: 'on' | 'off' | undefined;
  readonly age?: string;
  readonly size?: string;
  /** False clears the list. */
  readonly keepPrevious?: readonly string[] | false;
  readonly exclude?: readonly string[] | false;
}

export interface PurgeFlags extends ChangeFlags, EscapesFlag {
  readonly key?: string | undefined;
  /** Whether `key` is a prefix. */
  readonly prefix?: boolean;
  readonly wait?: boolean;
}

const PROGRESS_MS = 5000;

/** The library's ranges are checked here too, so that a bad value is refused before the plan. */
const ageRange = { minMs: HISTORY_AGE_MS_MIN, maxMs: HISTORY_AGE_MS_MAX };

const NOT_UNIFORM = 'the partitions have different settings, because a change was interrupted; repeat that change';

export function parseHistoryChange(flags: HistoryFlags): HistoryChange {
  const { state, age, size, keepPrevious, exclude } = flags;
  const prefixesOf = (list: HistoryFlags['exclude']) =>
    list === false ? [] : list?.map((text) => keyBytesOf(text, flags));
  return {
    enabled: state && state === 'on',
    ageMs: age === undefined ? undefined : parseDuration('--age', shellWord(age), ageRange),
    bytes: size === undefined ? undefined : parseSize('--size', shellWord(size), HISTORY_BYTES_MIN, HISTORY_BYTES_MAX),
    keepPrevious: prefixesOf(keepPrevious),
    exclude: prefixesOf(exclude),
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

  if (!(await approve(context, flags, lossesOf(change, before)))) {
    const size = change.bytes === undefined ? [] : [`The size would be ${showSize(change.bytes)}.`];
    return report(before, [...size, DRY_RUN]);
  }
  const after = await client.cluster.setHistory(change, { signal });
  const outcome =
    change.enabled === false ? 'history is off, and its changes are dropped' : 'the history settings are changed';
  return { ...report(after, [ok(output, outcome), ...settingLines(after)]), hasWritten: true };
}

export async function runPurgeHistory(context: ClusterCommandContext, flags: PurgeFlags): Promise<Report> {
  const { client, output, signal } = context;
  const { wait, dryRun = false } = flags;
  const { selection, subject } = purgeTarget(flags);
  const { retainedBytes } = await client.cluster.setHistory({}, { signal });
  const json = { command: 'purge history', dryRun, purgedBytes: subject === undefined ? retainedBytes : undefined };
  const dropped = subject ?? `the whole history (${showSize(retainedBytes)})`;
  const plan = `Drop ${dropped}, and erase its values from the nodes' files. The current values and the settings stay.`;
  if (!(await approve(context, flags, [plan]))) return { json, lines: [DRY_RUN] };

  let shownMs = performance.now();
  const onProgress = (holders: readonly PurgeHolder[]): void => {
    if (performance.now() - shownMs < PROGRESS_MS) return;
    shownMs = performance.now();
    for (const holder of holders) output.notice(`waiting for ${holderLine(holder)}`);
  };
  const { holders } = await client.cluster.purgeHistory({ ...selection, wait, onProgress, signal });
  const purged = `${subject ?? 'the history'} is purged`;
  const report = { json: { ...json, holders }, hasWritten: true };
  if (holders === undefined) return { ...report, lines: [ok(output, `${purged}; the nodes go on erasing its values`)] };
  if (holders.length === 0)
    return { ...report, lines: [ok(output, `${purged}, and its values are erased on all nodes`)] };
  return {
    ...report,
    lines: [`${purged}, but these nodes still have its bytes:`, ...holders.map((holder) => `  ${holderLine(holder)}`)],
    status: exitStatus.mismatch,
  };
}

/**
 * Returns what the flags select for a purge, and its name in messages. The subject is undefined for the whole history.
 */
function purgeTarget(flags: PurgeFlags): { selection: PurgeOptions; subject?: string } {
  const { key, prefix } = flags;
  if (key === undefined && !prefix) return { selection: {} };
  const bytes = keyBytesOf(key ?? '', flags);
  // An unset shell variable must not widen the purge.
  if (bytes.length === 0)
    throw new KvorumError('bad-request', 'the key or prefix is empty; omit it to purge the whole history');
  const subject = `the history of the ${prefix ? 'prefix' : 'key'} "${showBytes(bytes)}"`;
  return { selection: prefix ? { prefix: bytes } : { key: bytes }, subject };
}

function holderLine({ node, address, reason }: PurgeHolder): string {
  return escapeControls(`${nodeName(node)} (${address}): ${reason}`);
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

function settingLines(settings: HistorySettings): string[] {
  const { enabled, ageMs, bytes, keepPrevious, exclude, retainedBytes, heldForMs } = settings;
  const held = `by a revert, for up to ${Math.ceil(heldForMs / 60_000)}m; the history may exceed its age and size`;
  const shown = (prefixes: readonly string[]): string =>
    prefixes.map((prefix) => `"${showBytes(encodeUtf8(prefix))}"`).join(' ') || 'none';
  return alignColumns([
    ['history', enabled ? 'on' : 'off'],
    ['age', showDuration(ageMs)],
    ['size', showSize(bytes)],
    ['keep previous', shown(keepPrevious)],
    ['exclude', shown(exclude)],
    ['retained', showSize(retainedBytes)],
    ...(heldForMs > 0 ? [['held', held]] : []),
  ]);
}
