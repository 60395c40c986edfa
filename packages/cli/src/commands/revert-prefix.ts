/**
 * `revert --prefix`: previews the revert, has it confirmed on a terminal, and applies the plan of that preview.
 *
 * Invariant: the command that continues a revert of several transactions is printed before the first of them.
 */
import type { RevertedKey, RevertPrefixResult, RevertProgress } from '@kvorum/client';
import { hideTokens } from '@kvorum/client';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import { pluralize, readPhrase } from '@kvorum/common/internal';
import { DRY_RUN } from '../cluster/change-commands.ts';
import { confirmChange } from '../cluster/confirm.ts';
import type { Given } from '../arguments/command-arguments.ts';
import { atMostOne } from '../arguments/command-arguments.ts';
import type { FlagSpec } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { connect, connectOnce } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import { ownDetail } from '../explain-error.ts';
import { patternHint } from '../text/hints.ts';
import { copyableCommand } from '../writes/copyable-command.ts';
import type { Message, Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { isTerminal } from '../text/style.ts';
import { UsageError } from '../text/words.ts';
import { idempotencyFlag } from '../arguments/write-flags.ts';
import { showValue, valueToJson } from '../text/show-value.ts';

/** The most keys that a preview lists. Only a dry run lists more of the keys that it would write. */
const SHOWN_KEYS_MAX = 50;
const SHOWN_VALUE_BYTES_MAX = 100;
const PROGRESS_MS = 1000;

const reasons: Record<NonNullable<RevertedKey['reason']>, string> = {
  changed: 'changed after the preview',
  missing: 'cannot be restored: the history lacks its value',
  expired: 'has expired by now; --restore-ttl revives it',
  leased: 'cannot be restored: it had a lease',
  excluded: 'cannot be restored: the history lacks its changes',
};

export const prefixRevertFlags: readonly FlagSpec[] = [
  { name: '--prefix', summary: 'revert every key that begins with KEY; omit VERSION' },
  { name: '--to', value: 'MOMENT', summary: 'how long ago, such as 10m, or a time such as 2030-01-31T09:00:00Z' },
  { name: '--dry-run', summary: 'only show what would change' },
  { name: '--plan', value: 'PLAN', summary: 'in place of --to: apply a dry run, or continue after an interruption' },
  { name: '--partial', summary: 'leave out the partitions whose history is too short' },
  { name: '--yes', summary: 'do not ask for confirmation' },
  { name: '--all', summary: 'allow an empty prefix, which reverts every key' },
];

export type PrefixRevert = ReturnType<typeof parsePrefixRevert>;

export function parsePrefixRevert({ operands, flags }: Given) {
  const [to, plan] = [flags.get('--to')?.text, flags.get('--plan')?.text];
  if (!flags.has('--prefix') || operands.length > 1 || (to ?? plan) === undefined)
    throw new UsageError('give a version or a moment: revert KEY VERSION, or revert --prefix PREFIX --to MOMENT');
  atMostOne(flags, ['--to', '--plan']);
  for (const flag of ['--if-version', idempotencyFlag.name]) atMostOne(flags, ['--prefix', flag]);
  const prefix = operands[0]?.bytes ?? new Uint8Array();
  if (prefix.length === 0 && !flags.has('--all'))
    throw new UsageError('an empty prefix would revert every key; add --all to confirm that; nothing was applied');
  return {
    prefix,
    goal: {
      to,
      plan,
      restoreTtl: flags.has('--restore-ttl') || undefined,
      partial: flags.has('--partial') || undefined,
    },
    dryRun: flags.has('--dry-run'),
    yes: flags.has('--yes'),
    mode: 'foreground' as const,
    ifUnknown: ownDetail,
  };
}

export async function revertPrefix(args: PrefixRevert, context: CommandContext): Promise<Report> {
  const { prefix, dryRun } = args;
  const { client, output, input, signal } = context;
  await connectOnce(context);
  const call = { ...(await connect(context)), all: true };
  let writes = 0;
  const show = (key: RevertedKey, isPreview: boolean): Promise<unknown> | undefined => {
    if (key.action !== 'skip') writes += 1;
    const isShown = key.action === 'skip' || (isPreview && (dryRun || writes <= SHOWN_KEYS_MAX));
    if (!isShown) return undefined;
    context.print(keyMessage(key, isPreview));
    return output.drained();
  };

  const preview = await client
    .revertPrefix(prefix, { ...call, ...args.goal, dryRun: true, onKey: (key) => show(key, true) })
    .catch((error: unknown) => {
      throw withEarliestMoment(error, args, context);
    });
  const total = preview.restored + preview.deleted;
  const again = commandOf(prefix, ['--plan', preview.plan], context);
  const plan = { json: summaryJson(prefix, preview, true), lines: planLines(preview, dryRun) };
  if (total + preview.skipped === 0) context.print({ warning: patternHint('revert', prefix, '--prefix') });
  if (dryRun)
    return {
      ...plan,
      lines: [...plan.lines, DRY_RUN],
      notices: total === 0 ? [] : ['To apply this plan:', `  ${again}`],
    };
  context.print(plan);
  if (total > 0 && !args.yes && input !== undefined && isTerminal(input))
    await confirmChange({ input, output, signal });
  if (!preview.isAtomic) context.print({ warning: `If the revert is interrupted, this continues it: ${again}` });
  await output.flushed();

  const result = total === 0 ? preview : await apply(preview.plan);
  const { restored, deleted, skipped, withoutTtl, excluded, skippedPartitions = [] } = result;
  const outcome = `${pluralize(restored, 'key')} restored${withoutTtl ? ` (${withoutTtl} without TTL)` : ''}, ${deleted} deleted`;
  const isComplete = skipped === 0 && excluded.length === 0 && skippedPartitions.length === 0;
  return {
    json: summaryJson(prefix, result, false),
    lines: [isComplete ? ok(output, outcome) : `${outcome}, ${skipped} skipped; the prefix is only partly reverted`],
    hasWritten: restored + deleted > 0,
    status: isComplete ? exitStatus.done : exitStatus.mismatch,
  };

  function apply(fixed: string): Promise<RevertPrefixResult> {
    let shownMs = -Infinity;
    const onProgress = ({ restored, deleted }: RevertProgress): void => {
      if (preview.isAtomic || restored + deleted === 0 || performance.now() - shownMs < PROGRESS_MS) return;
      shownMs = performance.now();
      output.notice(`${restored + deleted} of ${pluralize(total, 'key')} reverted`);
    };
    return client.revertPrefix(prefix, { ...call, plan: fixed, onProgress, onKey: (key) => show(key, false) });
  }
}

/** Offers the preview of the earliest moment, if the history does not reach back to the given one. */
function withEarliestMoment(error: unknown, { prefix, goal }: PrefixRevert, context: CommandContext): unknown {
  if (!(error instanceof KvorumError) || goal.to === undefined) return error;
  const earliest = readPhrase(error.detail, 'earliest-moment');
  if (earliest === undefined) return error;
  const command = commandOf(
    prefix,
    ['--to', earliest, ...(goal.restoreTtl ? ['--restore-ttl'] : []), '--dry-run'],
    context,
  );
  return new KvorumError(error.code, `${error.detail}. To preview a revert to it, run: ${command}`, { cause: error });
}

function valueText(value: Uint8Array): string {
  return `${showBytes(value.subarray(0, SHOWN_VALUE_BYTES_MAX))}${value.length > SHOWN_VALUE_BYTES_MAX ? '...' : ''}`;
}

function keyMessage(reverted: RevertedKey, isPreview: boolean): Message {
  const { key, action, reason } = reverted;
  const shown = showValue(reverted, valueText);
  const last = reason === undefined ? shown : reasons[reason];
  return {
    json: {
      command: 'revert',
      preview: isPreview,
      action,
      ...bytesToJson('key', key),
      ...valueToJson(reverted),
      reason,
    },
    lines: [[action, showBytes(key), ...(last === undefined ? [] : [last])].join('\t')],
  };
}

function planLines(preview: RevertPrefixResult, listsAll: boolean): string[] {
  const { to, restored, deleted, skipped, excluded, isAtomic, skippedPartitions = [] } = preview;
  const total = restored + deleted;
  const how = total === 0 ? '' : isAtomic ? ', in one transaction' : ', in several transactions';
  return [
    ...(listsAll || total <= SHOWN_KEYS_MAX ? [] : [`... and ${total - SHOWN_KEYS_MAX} more; --dry-run lists all`]),
    ...excluded.map(
      (prefix) =>
        `The keys under "${showBytes(encodeUtf8(prefix))}" cannot be restored: the history lacks their changes.`,
    ),
    ...(skippedPartitions.length === 0
      ? []
      : [
          `The keys of partition${skippedPartitions.length > 1 ? 's' : ''} ${skippedPartitions.join(', ')} stay as they are: the history is too short. "restore BACKUP --prefix PREFIX" takes the deleted ones from a backup made before that moment; --overwrite also replaces changed keys, in all partitions.`,
        ]),
    ...ttlLines(preview),
    `Revert to ${to.toISOString()}: restore ${pluralize(restored, 'key')}, delete ${deleted} and skip ${skipped}${how}.`,
  ];
}

function ttlLines({ withoutDeadline = 0, withoutTtl = 0 }: RevertPrefixResult): string[] {
  const lines = [];
  const kept = withoutDeadline - withoutTtl;
  if (kept > 0)
    lines.push(`${pluralize(kept, 'key')} would keep the present TTL: the history lacks the earlier deadline.`);
  if (withoutTtl > 0) {
    const remedy = '--restore-ttl restores a TTL that was written with its value, but none that touch has set';
    lines.push(`${pluralize(withoutTtl, 'key')} had a TTL, and would come back without one; ${remedy}.`);
  }
  return lines;
}

function summaryJson(prefix: Uint8Array, result: RevertPrefixResult, preview: boolean): object {
  const { to, plan, restored, deleted, skipped, withoutDeadline, withoutTtl, excluded, isAtomic: atomic } = result;
  const counts = { restored, deleted, skipped, withoutDeadline, withoutTtl };
  return {
    command: 'revert',
    preview,
    ...bytesToJson('prefix', prefix),
    to: to.toISOString(),
    plan,
    ...counts,
    excluded,
    atomic,
    skippedPartitions: result.skippedPartitions,
  };
}

/** Returns a `revert --prefix` command to copy. */
function commandOf(prefix: Uint8Array, goal: readonly string[], context: CommandContext): string {
  return hideTokens(copyableCommand(['revert', '--prefix', prefix.length === 0 ? '--all' : prefix, ...goal], context));
}
