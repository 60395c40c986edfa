/**
 * Hints for commands that follow the habits of another tool or of a word processor.
 */
import { isConnectionUrl } from '@kvorum/client/internal';
import { explainLookalike } from './lookalikes.ts';
import { showBytes } from './show-bytes.ts';
import type { Word } from './words.ts';

/** Commands of Redis, etcdctl, Consul and shells. Spelling alone would suggest "get" for "set". */
const foreignCommands = new Map([
  ['set', 'put'],
  ['mset', 'put'],
  ['setnx', 'cas'],
  ['exists', 'get'],
  ['cat', 'get'],
  ['rm', 'delete'],
  ['remove', 'delete'],
  ['unlink', 'delete'],
  ['ls', 'keys'],
  ['list', 'keys'],
  ['df', 'du'],
  ['dbsize', 'count'],
  ['incrby', 'add'],
  ['multi', 'txn'],
  ['begin', 'txn'],
  ['exec', 'commit'],
  ['rollback', 'discard'],
  ['abort', 'discard'],
  ['subscribe', 'watch'],
  ['psubscribe', 'watch'],
  ['setex', 'put'],
  ['expire', 'touch'],
  ['pexpire', 'touch'],
  ['pttl', 'ttl'],
  ['mutex', 'lock'],
  ['semaphore', 'lock'],
  ['flock', 'lock'],
  ['campaign', 'elect'],
  ['election', 'elect'],
  ['info', 'status'],
  ['ping', 'status'],
  ['members', 'nodes'],
  ['save', 'backup'],
  ['snapshot', 'backup'],
]);

export function equivalentCommand(typed: string): string | undefined {
  return foreignCommands.get(typed.toLowerCase());
}

/** The likely reason why a command name is unknown, other than a typo. */
export function explainName(typed: string): string | undefined {
  if (/^(?:\/\/|\/\*|--$|rem$)/i.test(typed)) return 'a comment begins with "#"';
  if (/^(?:unlock|release|resign)$/i.test(typed))
    return 'a lock is released when "lock NAME -- COMMAND" ends, or by Ctrl-C: see "help lock"; "locks break NAME" forces it';
  if (isConnectionUrl(typed)) return 'give a URL with -s, before the command, or in KVORUM_URL';
  if (typed.includes('\0')) return 'the line has NUL bytes, so it is binary, or UTF-16 in a UTF-8 file';
  return explainLookalike(typed);
}

/** The likely reason why a command has the wrong number of arguments. */
export function explainOperands(operands: readonly Word[]): string | undefined {
  const unquoted = operands.filter((word) => !word.literal).map((word) => word.text);
  if (unquoted.slice(1).some((text) => text.startsWith('#')) || unquoted[0] === '#') {
    return 'a comment needs a line of its own';
  }
  const last = unquoted.slice(-2).join(' ');
  if (operands.length > 3 && /^(?:ex|px) \d+$/i.test(last)) return 'a TTL is written as --ttl 10s';
  // Inside a word, an apostrophe or a dash is plain text.
  return explainLookalike(unquoted.map((text) => text.replaceAll(/(?<=[\p{L}\p{N}])[’\p{Pd}]/gu, '')).join(' '));
}

/**
 * A warning about a word in curly quotes, which is valid but rarely meant. A shell has removed the real quotes of
 * arguments.
 */
export function curlyQuoteWarning(words: readonly Word[]): string | undefined {
  const word = words.find(({ literal, argument, text }) => !literal && !argument && /^[{[]*[“”„‘‚«»]/.test(text));
  if (word === undefined) return undefined;
  return 'warning: curly quotes do not quote and stay part of the key or value; use straight ones (")';
}

/** A hint for a prefix that matched no key and looks like a glob pattern. */
export function patternHint(command: string, prefix: Uint8Array | undefined, flag = ''): string | undefined {
  const shown = prefix === undefined ? '' : showBytes(prefix);
  const wildcard = shown.search(/[*?]/);
  if (wildcard === -1) return undefined;
  const meant = [command, shown.slice(0, wildcard), flag].filter((word) => word !== '').join(' ');
  return `no key begins with "${shown}": ${command} takes a prefix, not a pattern; try "${meant}"`;
}
