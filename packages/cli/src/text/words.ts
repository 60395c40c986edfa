/**
 * The words of a command, and what the shell has already split.
 */
import { encodeUtf8 } from '@kvorum/common';
import { isJson } from './json-word.ts';

export interface Word {
  readonly bytes: Uint8Array;
  /** As text, for names of commands and flags. */
  readonly text: string;
  /** Quoted or after "--": neither a flag nor @FILE nor "-". */
  readonly literal: boolean;
  /** Split off by a shell, or typed as an answer: `text` is exactly what was given, with its escapes. */
  readonly argument?: true;
  /** The flag's name, if the word is literal only because of quotes after a "=": --ttl="5s". */
  readonly quotedFlag?: string;
}

/** A line that cannot be understood; the message says what to write instead. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** A word the shell has split off, or that was typed as an answer: only \xHH is special, and not in JSON. */
export function shellWord(text: string): Word {
  const bytes = text.includes('\\x') && !isJson(text) ? decodeHexEscapes(text) : encodeUtf8(text);
  return { bytes, text, literal: text === '', argument: true };
}

/** A word after "--". The reader of lines has left its escapes alone already. */
export function verbatim(word: Word): Word {
  return { ...word, bytes: word.argument ? encodeUtf8(word.text) : word.bytes, literal: true };
}

/** What follows an ASCII prefix, such as the "--from=" of a flag or the "@" of a file. */
export function withoutPrefix(word: Word, prefix: string): Word {
  const text = word.text.slice(prefix.length);
  return word.argument ? shellWord(text) : { ...word, text, bytes: word.bytes.subarray(prefix.length) };
}

function decodeHexEscapes(argument: string): Uint8Array {
  const bytes: number[] = [];
  let at = 0;
  while (at < argument.length) {
    const byte = hexEscape(argument, at);
    if (byte === undefined) {
      const end = nextBackslash(argument, at + 1);
      for (const value of encodeUtf8(argument.slice(at, end))) bytes.push(value);
      at = end;
    } else {
      bytes.push(byte);
      at += 4;
    }
  }
  return Uint8Array.from(bytes);
}

function nextBackslash(text: string, from: number): number {
  const found = text.indexOf('\\', from);
  return found === -1 ? text.length : found;
}

/** The byte that \xHH at `at` stands for. */
export function hexEscape(text: string, at: number): number | undefined {
  const match = /^\\x([0-9a-fA-F]{2})/.exec(text.slice(at, at + 4));
  return match?.[1] === undefined ? undefined : Number.parseInt(match[1], 16);
}
