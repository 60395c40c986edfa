/** The commands as `redis.call` offers them. Stateless. */
import { withAlternative } from '../../commands/alternatives.ts';
import type { Command } from '../../commands/command.ts';
import { argumentsOf, hasArity, noKeys, reading } from '../../commands/command.ts';
import { checkDatabase } from '../../commands/databases.ts';
import { parseCursor, parseScanOptions } from '../../commands/scan-options.ts';
import type { Script } from '../../commands/scripts.ts';
import { notInScripts } from '../../commands/scripts.ts';
import { dataCommands, runCommand, usesDatabase } from '../../commands/table.ts';
import { TEXT_BYTES_MAX } from '../../limits.ts';
import type { Draft } from '../../data/draft.ts';
import { typeOf } from '../../data/value.ts';
import type { Reply } from '../../resp/reply.ts';
import { fail } from '../../resp/reply.ts';

export interface Caller {
  readonly draft: Draft;
  readonly script: Script;
  /** The argument of the script's latest SELECT, if any. The script can catch its error. */
  database?: string;
}

/** The minimum number of items with which the reply of a list command, a set command or KEYS starts a read-ahead. */
const LISTED_MIN = 8;
/** Matches those commands by their first letter. */
const LISTING_COMMANDS = /^[lszk]/;
const SCAN_ARITY = -2;
/** The commands of a session that Redis also refuses in a script. */
const NOT_IN_SCRIPTS =
  /^(?:script|multi|exec|discard|(?:un)?watch|auth|hello|quit|reset|client|config|[ps]?(?:un)?subscribe)$/;

/** The commands of a session that a script can call. session/command-queries.ts answers them. */
const sessionCommands = new Map<string, Command>([
  ['info', reading(-1, (draft, args) => draft.ask(['info', ...args]), noKeys)],
  ['pubsub', reading(-2, (draft, args) => draft.ask(['pubsub', ...args]), noKeys)],
]);

export function callFromScript(caller: Caller, words: readonly string[], isReplyDropped: boolean): Reply {
  const name = words[0]?.toLowerCase() ?? fail('ERR Please specify at least one argument for this redis lib call');
  const command = name === 'scan' ? undefined : commandNamed(name);
  if (!hasArity(words, command?.arity ?? SCAN_ARITY))
    fail('ERR Wrong number of args calling Redis command from script');
  if (name.startsWith('eval') || name === 'wait') notInScripts();
  if (caller.script.isReadOnly && command?.writes) fail('ERR Write commands are not allowed from read-only scripts.');
  for (const { length } of words)
    if (length > TEXT_BYTES_MAX) fail(`ERR an argument has ${length} bytes, the limit is ${TEXT_BYTES_MAX}`);
  if (name === 'select') caller.database = words[1] as string;
  if (caller.database !== undefined && usesDatabase(name) && !sessionCommands.has(name)) checkDatabase(caller.database);
  const { draft } = caller;
  const reply =
    command === undefined ? scan(draft, words) : runCommand(draft, command, argumentsOf(words), isReplyDropped);
  const items = typeof reply === 'object' && reply !== null && 'items' in reply ? reply.items : reply;
  if (Array.isArray(items) && items.length >= LISTED_MIN && LISTING_COMMANDS.test(name)) draft.listed = items;
  return reply;
}

function commandNamed(name: string): Command {
  const command = dataCommands.get(name) ?? sessionCommands.get(name);
  if (command !== undefined) return command;
  if (NOT_IN_SCRIPTS.test(name)) notInScripts();
  const shown = name.slice(0, 128);
  const error = `ERR Unknown Redis command called from script: '${shown}' is unsupported in Kvorum's scripts`;
  return fail(withAlternative(error, shown));
}

/** Returns all keys in one page. */
function scan(draft: Draft, [, cursor = '', ...words]: readonly string[]): Reply {
  parseCursor(cursor);
  const { glob, type } = parseScanOptions(words, true);
  const hasWantedType = (name: string): boolean => {
    if (type === undefined) return true;
    const value = draft.value(name);
    return value !== undefined && typeOf(value) === type;
  };
  return ['0', draft.names(glob.pattern).filter(hasWantedType)];
}
