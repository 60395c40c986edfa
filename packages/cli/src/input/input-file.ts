/**
 * Reads the FILE of `restore` and `import`: a regular file, a FIFO, a device or standard input.
 */
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import type { Readable } from 'node:stream';
import { addAbortSignal } from 'node:stream';
import { isSpecialFile, readSpecialFile } from './special-file.ts';
import { chunksOf, withSpool } from '../scratch/spool.ts';
import { isTerminal } from '../text/style.ts';
import { UsageError } from '../text/words.ts';

interface InputContext {
  readonly signal: AbortSignal;
  /** Standard input; undefined where it carries the commands. */
  readonly input: Readable | undefined;
}

/** These paths cannot be opened if the stream is a socket. */
const STANDARD_INPUT = new Set(['-', '/dev/stdin', '/dev/fd/0', '/proc/self/fd/0']);

export async function* readOnce(
  file: string,
  { input, signal }: InputContext,
): AsyncGenerator<Uint8Array, void, undefined> {
  const stream = STANDARD_INPUT.has(file) ? pipedInput(input) : await openFile(file);
  yield* addAbortSignal(signal, stream) as AsyncIterable<Uint8Array>;
}

/** `use` must finish the first pass before it begins another. */
export async function readRepeatedly<T>(
  file: string,
  context: InputContext,
  use: (read: () => AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  if (STANDARD_INPUT.has(file) || isSpecialFile(await stat(file))) return withSpool(readOnce(file, context), use);
  const handle = await open(file);
  return use(() => chunksOf(handle)).finally(() => handle.close());
}

async function openFile(file: string): Promise<Readable> {
  const stats = await stat(file);
  return isSpecialFile(stats) ? readSpecialFile(file, stats) : createReadStream(file);
}

function pipedInput(input: Readable | undefined): Readable {
  if (input === undefined)
    throw new UsageError('standard input carries the commands here, so it cannot carry the data; name a file');
  if (isTerminal(input)) throw new UsageError('the data is not read from a terminal; pipe it in, or name a file');
  return input;
}
