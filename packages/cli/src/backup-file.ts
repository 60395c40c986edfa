/**
 * The commands `backup` and `restore`, on regular files, pipes and the standard streams.
 */
import { lstat, open, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { addAbortSignal } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Client, TokenReport } from '@kvorum/client';
import { writeNewFile } from '@kvorum/client/new-file';
import { KvorumError } from '@kvorum/common';
import type { ClaimableOutput } from './claimable-output.ts';
import { fileFault } from './file-fault.ts';
import type { Result } from './result.ts';
import { isSpecialFile, readSpecialFile, writeSpecialFile } from './special-file.ts';
import { chunksOf, withSpool } from './spool.ts';
import { isTerminal } from './style.ts';
import { UsageError } from './words.ts';

export interface BackupContext {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Standard input; undefined where it carries the commands. */
  readonly input: Readable | undefined;
  readonly output: Pick<ClaimableOutput, 'writeExclusively'>;
  /** Told how far a long command is. */
  readonly onProgress: (text: string) => void;
}

/** These paths cannot be opened if the stream is a socket, and look like an existing file if it is redirected to one. */
const STANDARD_INPUT = new Set(['-', '/dev/stdin', '/dev/fd/0', '/proc/self/fd/0']);
const STANDARD_OUTPUT = new Set(['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1']);

/** The file "-" is standard output or standard input. */
export interface BackupCommand {
  readonly file: string;
  /** Present for --no-tokens. */
  readonly tokens?: false;
}

export async function saveBackup(
  client: Client,
  { file, tokens }: BackupCommand,
  context: BackupContext,
): Promise<Result> {
  const { timeoutMs, signal } = context;
  let keys = 0;
  let bytes = 0;
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => void (report = each);
  const onProgress = (saved: number): void => {
    keys = saved;
    context.onProgress(`backup: ${keys} keys`);
  };
  async function* chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of client.backup({ timeoutMs, signal, onProgress, tokens, onTokens })) {
      bytes += chunk.length;
      yield chunk;
    }
  }
  try {
    await writeTo(file, chunks(), context);
  } catch (error) {
    throw explain(error, `cannot write ${file}`);
  }
  return { type: 'saved', file, keys, bytes, tokens: report };
}

async function writeTo(
  file: string,
  chunks: AsyncIterable<Uint8Array>,
  { output, signal }: BackupContext,
): Promise<void> {
  if (STANDARD_OUTPUT.has(file)) return output.writeExclusively(chunks);
  const stats = await stat(file).catch(() => undefined);
  if (stats !== undefined && isSpecialFile(stats))
    return pipeline(chunks, await writeSpecialFile(file, stats, signal), { signal });
  const isTaken = (await lstat(file).catch(() => undefined)) !== undefined;
  if (isTaken) throw new UsageError(`${file} already exists; a backup never overwrites a file`);
  await writeNewFile(file, chunks);
}

export async function restoreBackup(
  client: Client,
  { file, tokens }: BackupCommand,
  context: BackupContext,
): Promise<Result> {
  const { timeoutMs, signal } = context;
  const name = file === '-' ? 'standard input' : file;
  const onProgress = (restored: number): void => context.onProgress(`restore: ${restored} keys`);
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => void (report = each);
  try {
    const keys = await readFrom(file, context, (read) =>
      client.restore(read, { timeoutMs, signal, onProgress, tokens, onTokens }),
    );
    return { type: 'restored', file, keys, tokens: report };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw explain(error, `cannot read ${name}`);
    const { code, message, outcome } = error;
    throw new KvorumError(code, `${name} was not restored: ${message}`, { cause: error, outcome });
  }
}

async function readFrom<T>(
  file: string,
  { input, signal }: BackupContext,
  use: (read: () => AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  if (STANDARD_INPUT.has(file)) return withSpool(untilAborted(pipedInput(input), signal), use);
  const stats = await stat(file);
  if (isSpecialFile(stats)) {
    const stream = readSpecialFile(file, stats);
    return withSpool(untilAborted(stream, signal), use).finally(() => stream.destroy());
  }
  const handle = await open(file);
  return use(() => chunksOf(handle)).finally(() => handle.close());
}

/** Listens to the signal only once the stream is being read, since until then nothing would handle its error. */
async function* untilAborted(stream: Readable, signal: AbortSignal): AsyncGenerator<Uint8Array, void, undefined> {
  yield* addAbortSignal(signal, stream) as AsyncIterable<Uint8Array>;
}

function pipedInput(input: Readable | undefined): Readable {
  if (input === undefined)
    throw new UsageError('standard input carries the commands here, so it cannot carry a backup; name a file');
  if (isTerminal(input))
    throw new UsageError('a backup is binary and is not read from a terminal; pipe one in, or name a file');
  return input;
}

/** Turns the errors of files and streams into those that a session shows. Returns others unchanged. */
function explain(error: unknown, what: string): unknown {
  if (!(error instanceof Error)) return error;
  if (error.name === 'AbortError') return new KvorumError('cancelled', 'it was cancelled');
  if (!('syscall' in error)) return error;
  const fault = error as NodeJS.ErrnoException;
  return new UsageError(`${what}: ${fault.code === 'EEXIST' ? 'it already exists' : fileFault(fault)}`);
}
