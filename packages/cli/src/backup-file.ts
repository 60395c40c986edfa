/**
 * The commands `backup` and `restore`, on regular files, pipes and the standard streams.
 */
import { lstat, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { Client, TokenReport } from '@kvorum/client';
import { writeNewFile } from '@kvorum/client/new-file';
import { KvorumError } from '@kvorum/common';
import type { ClaimableOutput } from './claimable-output.ts';
import { counted } from './cluster/change-text.ts';
import { fileFault } from './file-fault.ts';
import { readRepeatedly } from './input-file.ts';
import type { Result } from './result.ts';
import { isSpecialFile, writeSpecialFile } from './special-file.ts';
import { TextLines, UnsupportedEncoding } from './text-lines.ts';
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
const STANDARD_OUTPUT = new Set(['-', '/dev/stdout', '/dev/fd/1', '/proc/self/fd/1']);
const SAMPLE_BYTES = 256;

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
    context.onProgress(`backup: ${counted(keys, 'key')}`);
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
  const onProgress = (restored: number): void => context.onProgress(`restore: ${counted(restored, 'key')}`);
  let report: TokenReport | undefined;
  const onTokens = (each: TokenReport): void => void (report = each);
  let start: Uint8Array = new Uint8Array();
  async function* sampled(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const chunk of chunks) {
      if (start.length < SAMPLE_BYTES) start = Buffer.concat([start, chunk]);
      yield chunk;
    }
  }
  try {
    const keys = await readRepeatedly(file, context, (read) =>
      client.restore(() => sampled(read()), { timeoutMs, signal, onProgress, tokens, onTokens }),
    );
    return { type: 'restored', file, keys, tokens: report };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw explain(error, `cannot read ${name}`);
    const { code, outcome } = error;
    const isForImport = code === 'bad-request' && isText(start);
    const message = isForImport
      ? `it is text, not a backup; to load JSON or CSV, run: kvorum client import ${file}`
      : error.detail;
    throw new KvorumError(code, `${name} was not restored: ${message}`, { cause: error, outcome });
  }
}

/** Every backup has control characters in its first block. */
function isText(start: Uint8Array): boolean {
  try {
    const lines = new TextLines(SAMPLE_BYTES);
    const text = [...lines.push(start.subarray(0, SAMPLE_BYTES)), ...lines.end()].map((line) => line.text).join('');
    return /^[\P{Cc}\t]+$/u.test(text);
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
