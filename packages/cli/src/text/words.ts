/**
 * The words of a command, and what the shell has already split.
 */
import { encodeUtf8 } from '@kvorum/common';

export interface Word {
  readonly bytes: Uint8Array;
  /** As text, for names of commands and flags. */
  readonly text: string;
  /** Quoted or after "--": neither a flag nor @FILE nor "-". */
  readonly literal: boolean;
  /** Split off by a shell, or typed as an answer: `text` is exactly what was given. */
  readonly argument?: true;
  /** The flag's name, if the word is literal only because of quotes after a "=": --ttl="5s". */
  readonly quotedFlag?: string;
}

/** A line that cannot be understood; the message says what to write instead. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** A word that the shell has split off, or that was typed as an answer. It has no escapes. */
export function shellWord(text: string): Word {
  return { bytes: encodeUtf8(text), text, literal: text === '', argument: true };
}

/** What follows an ASCII prefix, such as the "--from=" of a flag or the "@" of a file. */
export function withoutPrefix(word: Word, prefix: string): Word {
  return { ...word, text: word.text.slice(prefix.length), bytes: word.bytes.subarray(prefix.length) };
}

/** The byte that \xHH at `at` stands for. */
export function hexEscape(text: string, at: number): number | undefined {
  const match = /^\\x([0-9a-fA-F]{2})/.exec(text.slice(at, at + 4));
  return match?.[1] === undefined ? undefined : Number.parseInt(match[1], 16);
}
