/** The command `prune`. */
import { pluralize } from '@kvorum/common/internal';
import { sections } from '../arguments/command-spec.ts';
import type { Given } from '../arguments/command-arguments.ts';
import { parseDuration } from '../arguments/duration.ts';
import { chooseCluster } from '../backup/choose-backup.ts';
import { detailOf } from '../backup/file-error.ts';
import { backupsAmong } from '../backup/names.ts';
import type { PlaceOptions } from '../backup/open-place.ts';
import { instanceRoleFlag, isPlace, openPlace, parsePlaceOptions } from '../backup/open-place.ts';
import { GOOD_BACKUPS_MIN, Series } from '../backup/series.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand } from '../command.ts';
import { ownDetail } from '../explain-error.ts';
import { fileNameOf } from '../input/file-name.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { exitStatus } from '../process/exit-status.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';

export const prune = defineCommand({
  name: 'prune',
  section: sections.cluster,
  summary: 'delete the old backups in a folder or at s3://BUCKET/PATH',
  arguments: [{ name: 'DESTINATION', kind: 'text' }],
  flags: [
    { name: '--older-than', value: 'DURATION', summary: 'delete the backups above this age, such as 30d; required' },
    { name: '--cluster-id', value: 'ID', summary: 'choose the cluster, if the destination has backups of several' },
    { name: '--dry-run', summary: 'only list the backups that would be deleted' },
    instanceRoleFlag,
  ],
  example: 'prune backups/ --older-than 30d',
  details: [
    'It deletes the backups of every schedule, whatever --keep they were taken with, but never the last three good ones.',
    'It judges the age by this machine’s clock, and needs no server. Exit status 3 if a backup cannot be checked or deleted.',
  ],
  ifUnknown: ownDetail,
  parse: parsePrune,
  run: pruneByAge,
});

interface PruneCommand extends PlaceOptions {
  readonly destination: string;
  readonly ageMs: number;
  readonly clusterId: string | undefined;
  readonly dryRun: boolean;
}

function parsePrune(given: Given, destination: Word): PruneCommand {
  const { flags } = given;
  const age = flags.get('--older-than');
  if (age === undefined) throw new UsageError('prune needs an age, such as --older-than 30d');
  return {
    destination: fileNameOf(destination),
    ageMs: parseDuration('--older-than', age),
    clusterId: flags.get('--cluster-id')?.text,
    dryRun: flags.has('--dry-run'),
    ...parsePlaceOptions(given),
  };
}

async function pruneByAge(command: PruneCommand, context: CommandContext): Promise<Report> {
  const { destination, ageMs, dryRun } = command;
  const series = await openSeries(command, context);
  const backups = await series.list();
  const old = backups.filter(({ timeMs }) => Date.now() - timeMs > ageMs);
  let hasFailed = false;
  const onSkip = (error: unknown): void => {
    hasFailed = true;
    context.print({ warning: escapeControls(detailOf(error)) });
  };
  const files: string[] = [];
  const onDelete = (name: string): void => {
    files.push(series.place.locate(name));
  };
  const doomed = await series.prunable(backups, old, context, onSkip);
  if (dryRun) for (const { name } of doomed) onDelete(name);
  else await series.prune(doomed, { ...context, onDelete }, onSkip).catch(onSkip);

  const spared = old.length - doomed.length;
  const outcome = `${dryRun ? 'would prune' : 'pruned'} ${files.length} of ${pluralize(backups.length, 'backup')}`;
  const reason = `kept ${pluralize(spared, 'old backup')}, because a backup stays until ${GOOD_BACKUPS_MIN} good ones follow it`;
  return {
    json: { command: 'prune', destination, dryRun, pruned: files.length, spared, files },
    lines: [
      ...files.map(escapeControls),
      hasFailed ? `${outcome}; the pruning is incomplete` : ok(context.output, outcome),
    ],
    notices: spared > 0 ? [reason] : [],
    hasWritten: !dryRun && files.length > 0,
    status: hasFailed ? exitStatus.mismatch : exitStatus.done,
  };
}

async function openSeries(command: PruneCommand, context: CommandContext): Promise<Series> {
  const { destination, clusterId } = command;
  if (!(await isPlace(destination)))
    throw new UsageError(`${destination} is not a folder; prune needs a folder of backups or s3://BUCKET/PATH`);
  const place = await openPlace(destination, command, context);
  return new Series(place, chooseCluster(destination, backupsAmong(await place.list()), clusterId));
}
