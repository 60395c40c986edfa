/** Adds one backup to a place: checks the stream, publishes it, reads it back, records the success, and prunes. */
import { checkBackup, missingPagesText, surveyCluster, TAKEN_DURING_RESTORE } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { layoutOf } from '../command.ts';
import type { Report } from '../output/report.ts';
import { exitStatus } from '../process/exit-status.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { BackupSettings } from './backup-run.ts';
import { BackupRun } from './backup-run.ts';
import { detailOf } from './file-error.ts';
import { newName } from './names.ts';
import type { Schedule } from './retention.ts';
import { beyondOwnKeep } from './retention.ts';
import type { Series } from './series.ts';

export async function addBackup(
  series: Series,
  settings: BackupSettings,
  context: CommandContext,
): Promise<{ name: string; report: Report }> {
  const { keepMs, recipients } = settings;
  const warn = (what: string, error: unknown): undefined => {
    const warning = escapeControls(`${what}: ${detailOf(error)}`);
    if (!context.signal.aborted) context.print({ warning });
  };
  const onLeftover = (error: unknown): void => warn('some unfinished uploads were not cleaned up', error);

  const latest = (await series.list())[0]?.sequence ?? 0;
  await series.discardLeftovers(latest, onLeftover).catch(onLeftover);
  await refuseDuringRestore(context);
  const timeMs = Date.now();
  const name = newName({
    clusterId: series.clusterId,
    sequence: latest + 1,
    timeMs,
    isEncrypted: recipients.length > 0,
  });
  const run = new BackupRun(settings, context);
  let delayMs = 0;
  const onInstant = (): void => {
    delayMs = Math.max(delayMs, Date.now() - timeMs);
  };
  await series.add(name, run.encode(checked(run.read(), onInstant, context)), () => ({ delayMs, keepMs }), context);
  const refusal = await run.record();
  if (refusal !== undefined) warn('the backup is stored, but "status" will not show it', refusal);
  const { pruned, hasFailed } = await pruneExpired(series, settings, context, (error) =>
    warn('some old backups were not pruned', error),
  );
  const report = { ...run.report(series.place.locate(name), pruned), hasWritten: true };
  return { name, report: hasFailed ? { ...report, status: exitStatus.unknown } : report };
}

/** A run without --keep deletes nothing. */
async function pruneExpired(
  series: Series,
  schedule: Schedule,
  context: CommandContext,
  onError: (error: unknown) => void,
): Promise<{ pruned: number; hasFailed: boolean }> {
  const result = { pruned: 0, hasFailed: false };
  if (schedule.keepMs === undefined) return result;
  const onFailure = (error: unknown): void => {
    result.hasFailed = true;
    onError(error);
  };
  const onDelete = (): void => {
    result.pruned += 1;
  };
  try {
    const backups = [];
    for (const backup of await series.list())
      backups.push({ ...backup, keepMs: await series.keepMsOf(backup, onFailure) });
    const doomed = await series.prunable(backups, beyondOwnKeep(backups, schedule), context, onFailure);
    await series.prune(doomed, { ...context, onDelete }, onFailure);
  } catch (error) {
    onFailure(error);
  }
  return result;
}

/** Passes a backup on. If it is unfit, the stream fails in place of ending, so that nothing is published. */
async function* checked(
  chunks: AsyncIterable<Uint8Array>,
  onInstant: () => void,
  context: CommandContext,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const writer = writable.getWriter();
  const check = checkBackup(readable, { onInstant });
  // A failed check also fails the next write, which then reports it.
  check.catch(() => undefined);
  for await (const chunk of chunks) {
    await writer.write(chunk).catch(() => check);
    yield chunk;
  }
  await writer.close().catch(() => check);
  const { missing, isDuringRestore } = await check;
  if (isDuringRestore) throw new KvorumError('conflict', `no backup was stored: ${TAKEN_DURING_RESTORE}`);
  if (missing !== undefined) throw new KvorumError('conflict', `no backup was stored: ${missingPagesText(missing)}`);
  await refuseDuringRestore(context);
}

/** A backup of half the keys would become the latest one of its cluster. */
async function refuseDuringRestore(context: CommandContext): Promise<void> {
  const { client, signal, timeoutMs } = context;
  const { restore } = await surveyCluster(client, await layoutOf(context), { signal, timeoutMs });
  if (restore !== undefined)
    throw new KvorumError(
      'conflict',
      'the cluster has an unfinished restore, so backups rest until it is complete; "status" shows it',
    );
}
