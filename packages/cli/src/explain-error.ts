/**
 * Errors as people see them: the sentence, and what to do about it.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { ParsedCommand } from './parse-command.ts';
import type { ShownError } from './printer.ts';
import { UsageError } from './words.ts';

/** Undefined for an error that nobody expected. */
export function explainError(error: unknown, command: ParsedCommand | undefined, servers: readonly Address[]) {
  if (error instanceof UsageError) {
    return { code: 'usage', message: error.message, outcome: 'not-applied' } satisfies ShownError;
  }
  if (!(error instanceof KvorumError)) return undefined;
  const { code, detail, outcome } = error;
  return {
    code,
    message: sentence(error, command),
    outcome,
    hint: hintFor(error, detail, servers),
  } satisfies ShownError;
}

function sentence(error: KvorumError, command: ParsedCommand | undefined): string {
  // The hint gives this advice in terms of flags.
  if (error.code === 'bad-cursor') return error.detail.replace('; start a new watch without a cursor', '');
  if (error.outcome === 'not-applied') {
    return error.code === 'cancelled' ? 'cancelled; nothing was changed' : error.detail;
  }
  // It says how far it came.
  if (command?.name === 'restore' || command?.name === 'import' || (command?.name === 'delete' && 'prefix' in command))
    return error.detail;
  const what =
    command?.name === 'txn' ? 'transaction' : command?.name === 'locks' ? 'break' : (command?.name ?? 'write');
  // The message of a break names the fencing token.
  const why = error.code === 'cancelled' && command?.name !== 'locks' ? 'cancelled' : error.detail;
  const repeat = repeatAdvice(command);
  return `${why}: the outcome of the ${what} is unknown, it may still take effect; ${repeat}`;
}

function repeatAdvice(command: ParsedCommand | undefined): string {
  switch (command?.name) {
    case 'cas':
      return 'repeating it is safe: if it did take effect, the repeat finds the new value and changes nothing';
    case 'add':
      return 'check the value before you repeat it, or the delta may be added twice';
    case 'locks':
      return 'repeat it only with --fencing-token, or it may break the next holder';
    case 'txn':
    case 'commit':
      return 'all of it or none applies, so read one of its keys before you repeat it';
    default:
      return 'repeating it is safe';
  }
}

function hintFor(error: KvorumError, message: string, servers: readonly Address[]): string | undefined {
  if (error.code === 'unauthenticated')
    return 'A secured cluster needs --ca-file and --token-file (or KVORUM_CA_FILE and KVORUM_TOKEN_FILE) with a valid token.';
  if (error.code === 'bad-cursor') return 'Start again without --from; --state begins with the current keys.';
  if (error.code === 'permits-mismatch') return 'Every contender for a lock must give the same --permits.';
  if (error.code !== 'unavailable' || error.outcome === 'unknown') return undefined;
  if (/has its limit of \d+ connections/.test(message))
    return 'Start the server with a higher --connections-max and enough open files (ulimit -n), or use fewer clients.';
  if (message.startsWith('the deadline passed'))
    return 'A group is available while a majority of its members is up: "status" shows which are.';
  const [first] = servers;
  if (first === undefined || !/^(?:no answer from|none of)/.test(message)) return undefined;
  if (/local port/.test(message)) return undefined;
  if (!/refused|timed out$/.test(message)) return 'Name a server with -s HOST:PORT.';
  return `Is a server running at ${formatAddress(first)}? Start one with "npx kvorum server -p ${first.port}", or name another with -s HOST:PORT.`;
}
