/**
 * Names the cause of a syntax error in TOML or JSON, where the parser names only its symptom.
 */
import type { ParseError } from 'jsonc-parser';
import { printParseErrorCode } from 'jsonc-parser';
import type { TomlError } from 'smol-toml';
import { explainLookalike } from '@kvorum/cli/internal';

const BACKSLASH = 'a backslash in a string begins an escape; write \\\\ for the character';

const jsonReasons: Readonly<Record<string, string>> = {
  InvalidSymbol: 'this is not a number, true, false or null, and names and strings need double quotes',
  InvalidNumberFormat: 'this is not a number',
  PropertyNameExpected: 'a name in double quotes is expected',
  ValueExpected: 'a value is expected',
  ColonExpected: 'a colon is missing',
  CommaExpected: 'a comma is missing',
  CloseBraceExpected: 'a "}" is missing',
  CloseBracketExpected: 'a "]" is missing',
  EndOfFileExpected: 'more text follows the closing bracket',
  InvalidCommentToken: 'JSON has no comments',
  UnexpectedEndOfComment: 'JSON has no comments',
  UnexpectedEndOfString: 'a string is not closed',
  UnexpectedEndOfNumber: 'a number is incomplete',
  InvalidUnicode: BACKSLASH,
  InvalidEscapeCharacter: BACKSLASH,
  InvalidCharacter: 'a string has a control character, such as a tab',
};

export function explainJsonError({ error, offset, length }: ParseError, text: string): string {
  const token = text.slice(offset, offset + length);
  if (/^[}\]]/.test(token) && text.slice(0, offset).trimEnd().endsWith(',')) {
    return `remove the trailing comma before "${token}"`;
  }
  if (token.startsWith('#')) return 'JSON has no comments';
  const code = printParseErrorCode(error);
  // Any character may stand in a string that is closed.
  const lookalike = /^".*"$/.test(token) ? undefined : explainLookalike(token);
  return lookalike ?? jsonReasons[code] ?? code;
}

export function explainTomlError({ message, line }: TomlError, text: string): string {
  const [, reason = message] = /^Invalid TOML document: (.*)/.exec(message) ?? [];
  const syntax = (text.split('\n')[line - 1] ?? '').replaceAll(/"[^"]*"|'[^']*'|#.*/g, '');
  const cause = /^\s*(?:\/\/|;)/.test(syntax) ? 'a comment begins with "#"' : explainLookalike(syntax);
  return cause === undefined ? reason : `${reason}; ${cause}`;
}
