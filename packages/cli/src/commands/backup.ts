/** The command `backup`. */
import { lstat, stat } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { writeNewFile } from '@kvorum/client/new-file';
import type { Given } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import { parseDuration } from '../arguments/duration.ts';
import { addBackup } from '../backup/add-backup.ts';
import { readRecipients } from '../backup/age/keys.ts';
import { Agent } from '../backup/agent.ts';
import type { BackupSettings } from '../backup/backup-run.ts';
import { BackupRun } from '../backup/backup-run.ts';
import { explainFileError } from '../backup/file-error.ts';
import type { PlaceOptions } from '../backup/open-place.ts';
import { instanceRoleFlag, isPlace, openPlace, parsePlaceOptions } from '../backup/open-place.ts';
import { Series } from '../backup/series.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand, layoutOf } from '../command.ts';
import { ownDetail } from '../explain-error.ts';
import { fileNameOf } from '../input/file-name.ts';
import { isSpecialFile, writeSpecialFile } from '../input/special-file.ts';
import type { Report } from '../output/report.ts';
import { exitStatus } from '../process/exit-status.ts';
import { outputFault } from '../process/file-fault.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { prune } from './prune.ts';
import { restore } from './restore.ts';
import { verify } from './verify.ts';

/**
 * These paths cannot be opened if the stream is a socket, and look like an existing file if it is redirected to one.
 */
const STANDARD_OUTPUT = new Set(['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1']);
const INTERVALS = { minMs: 1000, maxMs: 365 * 86_400_000 };

const backup = defineCommand({
  name: 'backup',
  section: sections.cluster,
  summary: 'write all keys and values to a new file, while the cluster is online',
  arguments: [{ name: 'FILE', kind: 'text' }],
  flags: [
    { name: '--every', value: 'DURATION', summary: 'keep running, and add a backup at this interval, such as 1h' },
    {
      name: '--keep',
      value: 'DURATION',
      summary: 'keep this backup that long, and delete those that have outlived their own --keep',
    },
    {
      name: '--recipient',
      value: 'KEY',
      summary: 'encrypt for this public key of age, or a file of them; may be repeated',
    },
    { name: '--snapshot', summary: 'fail also on a cluster that has no snapshots' },
    { name: '--allow-per-partition', summary: 'if the snapshot fails, save the partitions one by one, and warn' },
    { name: '--no-tokens', summary: 'leave out the tokens and revocations' },
    { name: '--no-settings', summary: 'leave out the settings of the history and of keyspace events' },
    instanceRoleFlag,
  ],
  example: 'backup friday.kvorum',
  details: [
    'The backup is a snapshot: one instant of the whole cluster, with every write acknowledged before it began. Writers pause briefly.',
    'If no snapshot can be taken, it fails. Only a cluster without snapshots, as under a protocol of the lab, is saved partition by partition.',
    '--timeout is the wait for one answer: the backup outlasts a lost connection or node, and says what it waits for.',
    'FILE appears when the backup has ended, and only its owner can read it.',
    'Only an admin can save the settings, the hashes of the tokens and the revocations. Exit status 3 if the stored backup lacks any.',
    '',
    'With "-" as FILE the backup goes to standard output:',
    '  kvorum client backup - | gzip > friday.kvorum.gz',
    '',
    'FILE may be a folder or s3://BUCKET/PATH, where each backup gets a new name and is read back:',
    '  kvorum client backup backups/ --every 1h --keep 7d',
    '',
    'S3 needs AWS_REGION or AWS_ENDPOINT_URL. It takes the first of these credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,',
    'AWS_PROFILE, AWS_WEB_IDENTITY_TOKEN_FILE, a container’s credential endpoint, and --instance-role.',
  ],
  inNamespace: 'refused',
  ifUnknown: ownDetail,
  parse: (given, file) => ({ ...parseBackup(given, file), ...parseSnapshot(given), ...parsePlaceOptions(given) }),
  run: saveBackup,
});

export const backupCommands = [backup, restore, verify, prune];

interface BackupCommand extends Omit<BackupSettings, 'recipients'>, PlaceOptions {
  /** A file, a place, or "-" for standard output. */
  readonly file: string;
  /** Public keys, and files of them. */
  readonly recipientValues: readonly string[] | undefined;
  readonly mode?: 'foreground';
}

function parseBackup({ flags, flagValues }: Given, word: Word): BackupCommand {
  const file = fileNameOf(word);
  const every = flags.get('--every');
  const keep = flags.get('--keep');
  if ((every ?? keep) !== undefined && STANDARD_OUTPUT.has(file))
    throw new UsageError('--every and --keep need a folder or s3://BUCKET/PATH, not standard output');
  return {
    file,
    everyMs: every && parseDuration('--every', every, INTERVALS),
    keepMs: keep && parseDuration('--keep', keep),
    recipientValues: flagValues.get('--recipient')?.map(fileNameOf),
    ...(every && { mode: 'foreground' }),
    ...(flags.has('--no-tokens') && { tokens: false }),
    ...(flags.has('--no-settings') && { settings: false }),
  };
}

function parseSnapshot({ flags }: Given): Pick<BackupCommand, 'snapshot'> {
  const [isRequired, isOptional] = [flags.has('--snapshot'), flags.has('--allow-per-partition')];
  if (isRequired && isOptional)
    throw new UsageError('--snapshot and --allow-per-partition contradict each other; pass one of them');
  return isRequired || isOptional ? { snapshot: isRequired } : {};
}

async function saveBackup(command: BackupCommand, context: CommandContext): Promise<Report> {
  const { file, everyMs, keepMs, recipientValues = [] } = command;
  const settings = { ...command, recipients: await readRecipients(recipientValues, context) };
  if (everyMs === undefined && keepMs === undefined && !(await isPlace(file))) return saveFile(file, settings, context);
  const place = await openPlace(file, command, context);
  if (everyMs !== undefined) {
    await new Agent(place, { ...settings, everyMs }, context).run();
    return { status: exitStatus.interrupted };
  }
  const series = new Series(place, (await layoutOf(context)).clusterId);
  return (await addBackup(series, settings, context)).report;
}

async function saveFile(file: string, settings: BackupSettings, context: CommandContext): Promise<Report> {
  const run = new BackupRun(settings, context);
  // With the backup on standard output, programs read the JSON result from standard error.
  const showsWaits = !context.isJson || !STANDARD_OUTPUT.has(file);
  try {
    await writeTo(file, run.encode(run.read({ showsWaits })), context);
  } catch (error) {
    throw explainFileError(error, `cannot write ${file}`, outputFault);
  }
  await run.record();
  return { ...run.report(file), hasWritten: !STANDARD_OUTPUT.has(file) };
}

async function writeTo(
  file: string,
  chunks: AsyncIterable<Uint8Array>,
  { output, signal }: CommandContext,
): Promise<void> {
  if (STANDARD_OUTPUT.has(file)) return output.writeExclusively(chunks);
  const stats = await stat(file).catch(() => undefined);
  if (stats !== undefined && isSpecialFile(stats))
    return pipeline(chunks, await writeSpecialFile(file, stats, signal), { signal });
  const isTaken = (await lstat(file).catch(() => undefined)) !== undefined;
  if (isTaken) throw new UsageError(`${file} already exists; a backup never overwrites a file`);
  await writeNewFile(file, chunks);
}
