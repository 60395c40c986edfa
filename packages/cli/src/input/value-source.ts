/**
 * Values that stand somewhere else: @FILE, and "-" for standard input.
 */
import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { KvorumError, defaultLimits } from '@kvorum/common';
import { fileFault } from '../process/file-fault.ts';
import { fileNameOf } from './file-name.ts';
import { readInput } from '../process/standard-streams.ts';
import type { Word } from '../text/words.ts';
import { UsageError, withoutPrefix } from '../text/words.ts';

/** A value that was read from elsewhere. */
interface Origin {
  /** "-", or "@" and an absolute path. */
  readonly source: string;
  readonly bytes: Uint8Array;
}

/** How files and standard input are read for a command. */
export class ValueSource {
  readonly #input: Readable | undefined;
  readonly #origins = new WeakMap<Word, Origin>();
  #inputTaken = false;

  /** `input` is what "-" reads; undefined where standard input carries the commands. */
  constructor(input?: Readable) {
    this.#input = input;
  }

  async read(word: Word): Promise<Uint8Array> {
    if (word.literal || !/^(?:-$|@.)/s.test(word.text)) return word.bytes;
    const path = word.text === '-' ? undefined : fileNameOf(withoutPrefix(word, '@'));
    const bytes = await (path === undefined ? this.#readInput() : readFile(path));
    this.#origins.set(word, { source: path === undefined ? '-' : `@${resolve(path)}`, bytes });
    return bytes;
  }

  /** Returns where a word's value came from, if `read` has taken it from a file or standard input. */
  originOf(word: Word): Origin | undefined {
    return this.#origins.get(word);
  }

  async #readInput(): Promise<Uint8Array> {
    if (this.#input === undefined) {
      throw new UsageError(
        '"-" reads standard input, which already carries the commands; use @FILE, or "\\x2d" for a dash',
      );
    }
    if (this.#inputTaken) throw new UsageError('"-" can stand for one value only');
    this.#inputTaken = true;
    return collect(readInput(this.#input), 'standard input');
  }
}

async function readFile(path: string): Promise<Uint8Array> {
  try {
    const file = await open(path);
    // The stream closes the file.
    return await collect(file.createReadStream(), path);
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw new UsageError(
      `cannot read ${path}: ${fileFault(error as NodeJS.ErrnoException)} (a value that begins with "@" goes after "--")`,
    );
  }
}

async function collect(stream: AsyncIterable<Uint8Array>, what: string): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    // Counted on, for the message; not kept.
    if (bytes <= defaultLimits.valueBytesMax) chunks.push(chunk);
  }
  if (bytes <= defaultLimits.valueBytesMax) return new Uint8Array(Buffer.concat(chunks));
  throw new KvorumError(
    'too-large',
    `${what} has ${bytes} bytes; the limit of a value is ${defaultLimits.valueBytesMax} bytes`,
    { reason: 'value-size' },
  );
}
