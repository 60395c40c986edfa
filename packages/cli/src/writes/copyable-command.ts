/**
 * Writes the commands that users copy into a shell or the prompt. Stateless.
 *
 * Invariant: parsing such a command yields the bytes that it was made from.
 */
import { formatAddress } from '@kvorum/common';
import type { CommandContext } from '../command.ts';
import { PLAIN, quoteForShell } from '../text/shell-quoting.ts';
import { showBytes, textOf } from '../text/show-bytes.ts';
import { escapeControls, hexEscapes } from '../text/terminal-text.ts';

/** A key or value, or a word that keeps its meaning: the name of a command or a flag, @FILE or "-". */
export type CopyableWord = Uint8Array | string;

/** Matches a word that means a flag, a file or standard input, unless it is quoted or escaped. */
const SPECIAL = /^(?:--|@|-$)/;

/**
 * The command for the session's prompt, or else for a shell. That one uses -e if a word cannot be an argument, and may
 * contain a token.
 */
export function copyableCommand(words: readonly CopyableWord[], { keyboard, program, client }: CommandContext): string {
  if (keyboard !== undefined) return lineOf(words);
  const start = program ?? ['kvorum', 'client', '-s', quoteForShell(client.servers.map(formatAddress).join(','))];
  const texts = words.map(argumentOf);
  const rest = texts.every((text) => text !== undefined) ? texts : ['-e', lineOf(words)];
  return [...start, ...rest.map(quoteForShell)].join(' ');
}

/** The command as a line of a script. */
export function lineOf(words: readonly CopyableWord[]): string {
  return words.map(lineWordOf).join(' ');
}

/** Returns undefined if the word would not survive being printed, pasted and parsed as an argument. */
function argumentOf(word: CopyableWord): string | undefined {
  const text = typeof word === 'string' ? word : textOf(word);
  if (text === undefined || text !== escapeControls(text) || text.includes('\ufffd')) return undefined;
  return typeof word !== 'string' && SPECIAL.test(text) ? undefined : text;
}

function lineWordOf(word: CopyableWord): string {
  // A quoted word is never a flag or a file.
  if (typeof word === 'string') return word.replaceAll(/[^\w@.:/-]/gu, hexEscapes);
  // A line with U+FFFD would be refused as not UTF-8.
  const shown = showBytes(word).replaceAll('\ufffd', hexEscapes);
  return PLAIN.test(shown) && !SPECIAL.test(shown) ? shown : `"${shown.replaceAll(/"|\\(?!x[\da-f]{2})/g, '\\$&')}"`;
}
