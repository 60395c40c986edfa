/**
 * `backup` and `restore`, on regular files, pipes and the standard streams, and `verify`.
 */
import { lstat, stat } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import type { BackupKind, Difference, TokenReport } from '@kvorum/client';
import { checkBackup, IncompleteRestore, missingPagesText, warningOf } from '@kvorum/client/internal';
import { writeNewFile } from '@kvorum/client/new-file';
import { KvorumError, nodeName } from '@kvorum/common';
import { SavedTextDecoder, UnsupportedEncoding } from '@kvorum/common/internal';
import { tokenCounts, tokenNotices } from '../access/token-report.ts';
import { counted } from '../text/counted.ts';
import type { Given } from '../arguments/command-arguments.ts';
import { sections } from '../arguments/command-spec.ts';
import type { CommandContext } from '../command.ts';
import { defineCommand } from '../command.ts';
import { exitStatus } from '../process/exit-status.ts';
import { ownDetail } from '../explain-error.ts';
import { fileFault } from '../process/file-fault.ts';
import { fileNameOf } from '../input/file-name.ts';
import { readOnce, readRepeatedly } from '../input/input-file.ts';
import type { Report } from '../output/report.ts';
import { ok } from '../output/report.ts';
import { bytesToJson, showBytes } from '../text/show-bytes.ts';
import { isSpecialFile, writeSpecialFile } from '../input/special-file.ts';
import { escapeControls } from '../text/terminal-text.ts';
import type { Word } from '../text/words.ts';
import { UsageError } from '../text/words.ts';
import { asPartialWrite } from '../process/partial-write.ts';

/** These paths cannot be opened if the stream is a socket, and look like an existing file if it is redirected to one. */
const STANDARD_OUTPUT = new Set(['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1']);
const SAMPLE_BYTES = 256;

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

const restore = defineCommand({
  name: 'restore',
  section: sections.cluster,
  summary: 'restore a backup into an empty cluster',
  arguments: [{ name: 'FILE', kind: 'text' }],
  flags: [{ name: '--no-tokens', summary: "ignore the backup's tokens and revocations" }],
  example: 'restore friday.kvorum',
  details: [
    'The cluster may differ from the original in size and number of partitions. Nothing is written unless the',
    'whole file is intact. Key versions continue above the old ones.',
    'An admin’s restore ends by merging the backup’s tokens into a secured cluster. A token that either side has revoked',
    'is revoked, even the one that runs the restore.',
    'With "-" as FILE the backup comes from standard input: gunzip < friday.kvorum.gz | kvorum client restore -',
    'To complete an interrupted restore, run it again with the same backup.',
  ],
  ifUnknown: ownDetail,
  parse: parseBackup,
  run: restoreBackup,
});

const verify = defineCommand({
  name: 'verify',
  section: sections.cluster,
  summary: 'check that all replicas hold identical data, or that a backup is intact',
  arguments: [{ name: 'FILE', kind: 'text', optional: true }],
  example: 'verify',
  details: [
    'Every member sends all of its data, while the cluster is online. Exit status 3 if keys differ: the data of a member is corrupt',
    'or belongs to another node. Run "kvorum server inspect DIR" on that machine for details.',
    'With FILE, or "-" for standard input, it checks that backup instead and shows whether it is a snapshot. That needs no server.',
  ],
  parse: (_given, file?: Word) => ({ file: file && fileNameOf(file) }),
  run: ({ file }, context) => (file === undefined ? verifyReplicas(context) : verifyFile(file, context)),
});

export const backupCommands = [backup, restore, verify];

/** The file "-" is standard output or standard input. */
interface BackupCommand {
  readonly file: string;
  /** Present for --no-tokens. */
  readonly tokens?: false;
  readonly snapshot?: boolean;
}

const KINDS: Readonly<Record<BackupKind, string>> = {
  snapshot: 'a snapshot',
  'per-partition': 'a per-partition backup',
};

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
    throw explain(error, `cannot write ${file}`);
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

async function restoreBackup({ file, tokens }: BackupCommand, context: CommandContext): Promise<Report> {
  const { client, timeoutMs, signal } = context;
  const name = file === '-' ? 'standard input' : file;
  const onProgress = (restored: number): void => context.onProgress(`restore: ${counted(restored, 'key')}`);
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => void (report = each);
  let kind: BackupKind | undefined;
  let warning: string | undefined;
  const onKind = (...reported: [BackupKind, string?]): void => void ([kind, warning] = reported);
  let start: Uint8Array = new Uint8Array();
  async function* sampled(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    const isSecondPass = start.length > 0;
    try {
      for await (const chunk of chunks) {
        if (start.length < SAMPLE_BYTES) start = Buffer.concat([start, chunk]);
        yield chunk;
      }
    } catch (error) {
      throw isSecondPass ? asPartialWrite(error, `cannot read ${name}`) : error;
    }
  }
  const reportOf = (keys: number, missing?: readonly Uint8Array[]): Report => ({
    ...(warning !== undefined && { warning }),
    notices: tokenNotices(report),
    hasWritten: true,
    ...outcomeOf(
      context,
      { command: 'restore', file, keys, kind, tokens: report },
      `${counted(keys, 'key')}${tokenCounts(report)}${kind ? `, from ${KINDS[kind]}` : ''}`,
      missing,
    ),
  });
  try {
    const keys = await readRepeatedly(file, context, (read) =>
      client.restore(() => sampled(read()), { timeoutMs, signal, onProgress, tokens, onTokens, onKind }),
    );
    return reportOf(keys);
  } catch (error) {
    if (error instanceof IncompleteRestore) return reportOf(error.restored, error.missing);
    if (!(error instanceof KvorumError)) throw explain(error, `cannot read ${name}`);
    const { code, outcome } = error;
    const isForImport = code === 'bad-request' && isText(start);
    const message = isForImport
      ? `it is text, not a backup; to load JSON or CSV, run: kvorum client import ${file}`
      : error.detail;
    throw new KvorumError(code, `${name} was not restored: ${message}`, { cause: error, outcome });
  }
}

async function verifyFile(file: string, context: CommandContext): Promise<Report> {
  const { kind, keys, clusterId, madeMs, missing } = await checkBackup(readOnce(file, context)).catch(
    (error: unknown) => {
      throw explain(error, `cannot read ${file}`);
    },
  );
  const taken = new Date(madeMs).toJSON();
  const warning = warningOf(kind);
  return {
    ...(warning !== undefined && { warning }),
    ...outcomeOf(
      context,
      { command: 'verify', file, keys, kind, clusterId, madeMs },
      `${counted(keys, 'key')} in ${KINDS[kind]} of cluster ${clusterId}, taken ${taken}`,
      missing,
    ),
  };
}

/** Builds the report about a backup file. `missing` has the keys whose links have no pages in the file. */
function outcomeOf({ output }: CommandContext, json: object, line: string, missing?: readonly Uint8Array[]): Report {
  if (missing === undefined) return { json, lines: [ok(output, line)] };
  return {
    json: { ...json, missing: missing.map((key) => bytesToJson('key', key)) },
    lines: [`${line}, but ${escapeControls(missingPagesText(missing))}`],
    status: exitStatus.mismatch,
  };
}

async function verifyReplicas({
  client,
  output,
  timeoutMs,
  signal,
  onProgress: tell,
}: CommandContext): Promise<Report> {
  const onProgress = (keys: number): void => tell(`verify: ${counted(keys, 'key')}`);
  const { keys, differing, differences } = await client.verify({ timeoutMs, signal, onProgress });
  const json = { command: 'verify', keys, differing, differences: differences.map(differenceToJson) };
  const all = counted(keys, 'key');
  if (differing === 0)
    return { json, lines: [ok(output, `${all} ${keys === 1 ? 'is' : 'are'} the same on all members`)] };
  const summary = output.paintData('red', `${differing} of ${all} ${keys === 1 ? 'differs' : 'differ'}`);
  return { json, lines: [...differences.map(differenceLine), summary], status: exitStatus.mismatch };
}

/** Every backup has control characters in its first block. */
function isText(start: Uint8Array): boolean {
  try {
    return /^[\P{Cc}\t\r\n]+$/u.test(new SavedTextDecoder().decode(start.subarray(0, SAMPLE_BYTES), true));
  } catch (error) {
    if (error instanceof UnsupportedEncoding) return false;
    throw error;
  }
}

/** Turns the errors of files and streams into those that a session shows. Returns others unchanged. */
function explain(error: unknown, what: string): unknown {
  if (!(error instanceof Error)) return error;
  if (error.name === 'AbortError') return new KvorumError('cancelled', 'it was cancelled');
  if (!('syscall' in error)) return error;
  const fault = error as NodeJS.ErrnoException;
  return new UsageError(`${what}: ${fault.code === 'EEXIST' ? 'it already exists' : fileFault(fault)}`);
}

function differenceLine({ group, key, versions }: Difference): string {
  const has = [...versions].map(
    ([node, version]) => `${nodeName(node)} ${version === 0 ? 'nothing' : `version ${version}`}`,
  );
  return `${showBytes(key)}, group ${group}: ${has.join(', ')}`;
}

function differenceToJson({ group, key, versions }: Difference): object {
  const byName = Object.fromEntries([...versions].map(([node, version]) => [nodeName(node), version]));
  return { ...bytesToJson('key', key), group, versions: byName };
}
