/**
 * `restore --prefix`: reads a part of a backup, previews how the cluster differs from it, has that confirmed on a
 * terminal, and applies the plan of that preview. Unlike a whole restore, it ends no lease and resets no watch.
 */
import { restoreMarksOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { shapeOf, toBytes } from '@kvorum/redis/internal';
import { pluralize } from '@kvorum/common/internal';
import { explainFileError } from '../backup/file-error.ts';
import type { Source } from '../backup/source.ts';
import { withBackup } from '../backup/source.ts';
import { DRY_RUN } from '../cluster/change-commands.ts';
import { confirmChange } from '../cluster/confirm.ts';
import type { CommandContext } from '../command.ts';
import { connectOnce, layoutOf } from '../command.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { exitStatus } from '../process/exit-status.ts';
import { asPartialWrite } from '../process/partial-write.ts';
import { isTerminal } from '../text/style.ts';
import { UsageError } from '../text/words.ts';
import { quote } from '../transfer/entry.ts';
import { compare } from './compare.ts';
import { deleteObstacle } from './coverage.ts';
import type { Job } from './job.ts';
import { nameOf, storedPrefixOf } from './job.ts';
import { Counts, keyMessage, planLines, summaryJson, warningsOf } from './messages.ts';
import type { PartOptions } from './options.ts';
import { PlanWriter } from './plan-writer.ts';
import { Plan } from './plan.ts';
import { Progress } from './progress.ts';
import { SavedPart } from './saved-part.ts';

/** The most keys that a preview lists for each outcome. A dry run lists all, and skipped keys are always listed. */
const SHOWN_KEYS_MAX = 20;

export async function restorePart(source: Source, options: PartOptions, context: CommandContext): Promise<Report> {
  const { input, output, signal } = context;
  const part = new SavedPart(options);
  const plan = new Plan();
  try {
    const { job, file } = await prepare(source, options, part, context);
    const obstacle = deleteObstacle(job);
    if (options.deletes && obstacle !== undefined) throw deleteRefusal(obstacle);

    const planned = await preview(job, plan, context);
    for (const warning of warningsOf(job)) context.print({ warning });
    const summary = { json: summaryJson(job, file, planned, true), lines: planLines(job, planned) };
    if (part.keyCount === 0 && !options.deletes) return { json: summary.json, status: exitStatus.mismatch };
    if (options.dryRun) return { ...summary, lines: [...summary.lines, DRY_RUN] };
    context.print(summary);
    if (planned.writes > 0 && !options.yes && input !== undefined && isTerminal(input))
      await confirmChange({ input, output, signal });
    await output.flushed();

    const done = await apply(job, plan, planned, context);
    const outcome = `${pluralize(done.created, 'key')} created, ${done.overwritten} overwritten, ${done.deleted} deleted`;
    const isComplete = done.skipped === 0 && job.backup.isDuringRestore !== true;
    return {
      json: summaryJson(job, file, done, false),
      lines: [isComplete ? ok(output, outcome) : `${outcome}, ${done.skipped} skipped; the restore is incomplete`],
      hasWritten: done.writes > 0,
      status: isComplete ? exitStatus.done : exitStatus.mismatch,
    };
  } catch (error) {
    throw asCancellation(error, signal);
  } finally {
    await Promise.all([part.close(), plan.close()]);
  }
}

/** Checks the access to the cluster, and then loads the backup, which may take long. */
async function prepare(source: Source, options: PartOptions, part: SavedPart, context: CommandContext) {
  const { client, timeoutMs, signal } = context;
  await connectOnce(context);
  const layout = await layoutOf(context);
  const probe = client.keys({ prefix: storedPrefixOf(options), limit: 1, timeoutMs, signal });
  await probe.next();
  await probe.return?.();

  const progress = new Progress(context);
  const target = { client, timeoutMs, signal, shape: shapeOf(layout), overwrite: false, dryRun: false };
  let { file } = source;
  try {
    const backup = await withBackup(source, context, (read, chosen) => {
      file = chosen;
      return part.load(read, progress, signal);
    });
    return { job: { options, backup, part, layout, target, progress } satisfies Job, file };
  } catch (error) {
    const name = file === '-' ? 'standard input' : file;
    if (!(error instanceof KvorumError)) throw explainFileError(error, `cannot read ${name}`);
    throw new KvorumError(error.code, `${name} was not restored: ${error.detail}`, { cause: error });
  }
}

/** Fills the plan and lists its keys. Rejects if the backup or the cluster is unfit for it. */
async function preview(job: Job, plan: Plan, context: CommandContext): Promise<Counts> {
  const { client, output, timeoutMs, signal } = context;
  const counts = new Counts();
  let unlisted = 0;
  let keyWithTtl: string | undefined;
  for await (const decisions of compare(job)) {
    for (const decision of decisions) {
      const count = counts.add(decision);
      if (!('reason' in decision)) {
        if (decision.saved?.ttlMs !== undefined) keyWithTtl = decision.key;
        await plan.add(decision);
      } else if (decision.reason === 'equal' || decision.reason === 'expired') continue;
      else if (decision.reason === 'missing' && job.options.deletes)
        throw deleteRefusal(`the backup is incomplete: it lacks the members of ${quote(nameOf(decision.key))}`);
      const isListed = count <= SHOWN_KEYS_MAX || job.options.dryRun || decision.action === 'skip';
      if (isListed) context.print(keyMessage(decision, true));
      else unlisted += 1;
    }
    await output.drained();
  }
  if (unlisted > 0 && !context.isJson) context.print({ lines: [`... and ${unlisted} more; --dry-run lists all`] });
  // A cluster without TTLs refuses this read, before any key is written.
  if (keyWithTtl !== undefined) await client.ttl(toBytes(keyWithTtl), { timeoutMs, signal });
  return counts;
}

async function apply(job: Job, plan: Plan, planned: Counts, context: CommandContext): Promise<Counts> {
  const { client, timeoutMs, signal } = context;
  const done = planned.withoutWrites();
  const writer = new PlanWriter(job, (decision) => {
    done.add(decision);
    if (decision.action === 'skip') context.print(keyMessage(decision, false));
  });
  try {
    await writer.apply(plan, planned.writes);
    // A run without writes sets the marks too, because it may complete an interrupted one.
    for await (const marks of job.part.marks()) await restoreMarksOf(client, marks, { timeoutMs, signal });
    return done;
  } catch (error) {
    const { mayHaveWritten } = writer;
    const failure = asCancellation(error, context.signal);
    const cause = mayHaveWritten ? asPartialWrite(failure, 'cannot read the temporary copy of the backup') : failure;
    if (!(cause instanceof KvorumError)) throw cause;
    const state = mayHaveWritten
      ? `${done.writes} of ${pluralize(planned.writes, 'change')} are confirmed`
      : 'nothing was changed';
    const when = cause.reason === 'quota' ? ' when the quota has room' : '';
    const remedy = `to complete the restore, run it again with the same backup${when}`;
    throw new KvorumError(cause.code, `${cause.detail}; ${state}: ${remedy}`, {
      cause,
      outcome: mayHaveWritten ? 'unknown' : 'not-applied',
      symptom: cause.symptom,
    });
  }
}

function deleteRefusal(cause: string): UsageError {
  return new UsageError(`--delete is refused: ${cause}. Nothing was changed; omit --delete, or use another backup`);
}

/** Replaces the error of an aborted signal, and returns others unchanged. */
function asCancellation(error: unknown, signal: AbortSignal): unknown {
  return signal.aborted && !(error instanceof KvorumError)
    ? new KvorumError('cancelled', 'the restore was cancelled')
    : error;
}
