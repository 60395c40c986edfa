/**
 * Errors as people see them: the sentence, and what to do about it.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import { withoutCursorAdvice } from '@kvorum/common/internal';
import type { ParsedCommand } from './command.ts';
import type { ShownError } from './output/report.ts';
import { hideRedisPassword } from './arguments/redis-url.ts';
import { UsageError } from './text/words.ts';

type Advice = Pick<ShownError, 'hint' | 'repeat' | 'repeatUntil'>;

/** A write whose outcome is unknown, and whether and how it can be repeated. */
export class UnknownWrite extends KvorumError {
  readonly advice: Advice;

  constructor(cause: KvorumError, advice: Advice) {
    super(cause.code, cause.detail, { cause, outcome: 'unknown' });
    this.advice = advice;
  }
}

/** Undefined for an error that nobody expected. */
export function explainError(error: unknown, command: ParsedCommand | undefined, servers: readonly Address[]) {
  if (error instanceof UsageError) {
    return { code: 'usage', message: hideRedisPassword(error.message), outcome: 'not-applied' } satisfies ShownError;
  }
  if (!(error instanceof KvorumError)) return undefined;
  const { code, reason, outcome } = error;
  return {
    code,
    reason,
    message: sentence(error, command),
    outcome,
    hint: hintFor(error, command, servers),
    ...(error instanceof UnknownWrite && error.advice),
  } satisfies ShownError;
}

function sentence(error: KvorumError, command: ParsedCommand | undefined): string {
  // The hint gives this advice in terms of flags.
  if (error.code === 'bad-cursor') return withoutCursorAdvice(error.detail);
  if (error.outcome === 'not-applied') {
    return error.code === 'cancelled' ? 'cancelled; nothing was changed' : error.detail;
  }
  return (command?.ifUnknown ?? unknownOutcome(command?.name ?? 'write'))(error);
}

/** The usual message for an error whose outcome is unknown. */
export function unknownOutcome(what: string, advice?: string, reasonOf = shortReason) {
  const ending = advice === undefined ? '' : `; ${advice}`;
  return (error: KvorumError): string =>
    `${reasonOf(error)}: the outcome of the ${what} is unknown, it may still take effect${ending}`;
}

function shortReason({ code, detail }: KvorumError): string {
  return code === 'cancelled' ? 'cancelled' : detail;
}

/** The message of a command whose errors say how far it came. */
export function ownDetail({ detail }: KvorumError): string {
  return detail;
}

function hintFor(
  error: KvorumError,
  command: ParsedCommand | undefined,
  servers: readonly Address[],
): string | undefined {
  if (error.code === 'unauthenticated')
    return 'A secured cluster needs --ca-file and --token-file (or KVORUM_CA_FILE and KVORUM_TOKEN_FILE) with a valid token, or a kvorums:// URL.';
  if (error.code === 'bad-cursor' && command?.name === 'history') return 'Start again without --cursor.';
  if (error.code === 'bad-cursor') return 'Start again without --from; --state begins with the current keys.';
  if (error.code === 'permits-mismatch') return 'Every contender for a lock must give the same --permits.';
  if (error.code !== 'unavailable' || error.outcome === 'unknown') return undefined;
  if (error.symptom === 'connection-limit')
    return '"kvorum cluster clients" shows who holds them. Use fewer clients, or raise --connections-max and the limit on open files (ulimit -n).';
  if (error.symptom === 'deadline')
    return 'A group is available while a majority of its members is up: "status" shows which are.';
  if (error.symptom === 'unreachable') return 'Name a server with -s HOST:PORT.';
  const [first] = servers;
  if (error.symptom !== 'no-server' || first === undefined) return undefined;
  return `Is a server running at ${formatAddress(first)}? Start one with "npx kvorum server -p ${first.port}", or name another with -s HOST:PORT.`;
}
