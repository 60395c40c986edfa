/** The command `backup`. */
import { lstat, stat } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import type { BackupKind, TokenReport } from '@kvorum/client';
import { writeNewFile } from '@kvorum/client/new-file';
import { tokenCounts, tokenNotices } from '../access/token-report.ts';
import { counted } from '../text/counted.ts';
import type { Given } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand } from '../command.ts';
import { fileNameOf } from '../input/file-name.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { isSpecialFile, writeSpecialFile } from '../input/special-file.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { explainFileError } from '../backup/file-error.ts';
import { restore } from './restore.ts';
import { verify } from './verify.ts';

/** These paths cannot be opened if the stream is a socket, and look like an existing file if it is redirected to one. */
const STANDARD_OUTPUT = new Set(['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1']);

const backup = defineCommand({
  name: 'backup',
  section: sections.cluster,
  summary: 'write all keys and values to a new file, while the cluster is online',
  arguments: [{ name: 'FILE', kind: 'text' }],
  flags: [
    { name: '--snapshot', summary: 'fail also on a cluster that has no snapshots' },
    { name: '--allow-per-partition', summary: 'if the snapshot fails, save the partitions one by one, and warn' },
    { name: '--no-tokens', summary: 'leave out the tokens and revocations' },
  ],
  example: 'backup friday.kvorum',
  details: [
    'The backup is a snapshot: one instant of the whole cluster, with every write acknowledged before it began. Writers pause briefly.',
    'If no snapshot can be taken, it fails. Only a cluster without snapshots, such as one of release 0.2, is saved partition by partition.',
    '--timeout is the wait for one answer: the backup outlasts a lost connection or node, and says what it waits for.',
    'FILE appears when the backup is complete, and only its owner can read it.',
    'An admin’s backup of a secured cluster also holds the hashes of the tokens, and the revocations.',
    'With "-" as FILE the backup goes to standard output: kvorum client backup - | gzip > friday.kvorum.gz',
  ],
  parse: (given, file) => ({ ...parseBackup(given, file), ...parseSnapshot(given) }),
  run: saveBackup,
});

export const backupCommands = [backup, restore, verify];

/** The file "-" is standard output or standard input. */
interface BackupCommand {
  readonly file: string;
  /** Present for --no-tokens. */
  readonly tokens?: false;
  readonly snapshot?: boolean;
}

function parseBackup({ flags }: Given, file: Word): BackupCommand {
  return { file: fileNameOf(file), ...(flags.has('--no-tokens') && { tokens: false }) };
}

function parseSnapshot({ flags }: Given): Pick<BackupCommand, 'snapshot'> {
  const [isRequired, isOptional] = [flags.has('--snapshot'), flags.has('--allow-per-partition')];
  if (isRequired && isOptional)
    throw new UsageError('--snapshot and --allow-per-partition contradict each other; pass one of them');
  return isRequired || isOptional ? { snapshot: isRequired } : {};
}

async function saveBackup({ file, tokens, snapshot }: BackupCommand, context: CommandContext): Promise<Report> {
  const { client, output, timeoutMs, signal } = context;
  let keys = 0;
  let bytes = 0;
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => void (report = each);
  let kind: BackupKind | undefined;
  let warning: string | undefined;
  const onKind = (...reported: [BackupKind, string?]): void => void ([kind, warning] = reported);
  const onProgress = (saved: number): void => {
    keys = saved;
    context.onProgress(`backup: ${counted(keys, 'key')}`);
  };
  const onWait = (message: string): void => {
    // With the backup on standard output, programs read the JSON result from standard error.
    if (!context.isJson || !STANDARD_OUTPUT.has(file)) output.notice(escapeControls(message));
  };
  const options = { timeoutMs, signal, onProgress, tokens, onTokens, snapshot, onKind, onWait };
  async function* chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of client.backup(options)) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  try {
    await writeTo(file, chunks(), context);
  } catch (error) {
    throw explainFileError(error, `cannot write ${file}`);
  }
  const place = file === '-' ? 'on standard output' : `in ${file}`;
  return {
    json: { command: 'backup', file, keys, bytes, kind, tokens: report },
    ...(warning !== undefined && { warning }),
    lines: [ok(output, `${counted(keys, 'key')}${tokenCounts(report)}, ${bytes} bytes ${place}`)],
    hasWritten: !STANDARD_OUTPUT.has(file),
    notices: tokenNotices(report),
  };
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
