/** Failures as error replies. Invariant: a reply begins with UNKNOWN if and only if the request may have changed something. */
import { KvorumError } from '@kvorum/common';
import { isSpaceRefusal } from '@kvorum/common/internal';
import { encodeReply } from '../resp/encode-reply.ts';
import { error, fromBytes, ReplyError } from '../resp/reply.ts';

export function isExpected(cause: unknown): cause is KvorumError | ReplyError {
  return cause instanceof KvorumError || cause instanceof ReplyError;
}

/** Returns the encoded reply, which is the same in both protocol versions. */
export function failureReply(cause: unknown, writes: boolean): string {
  return encodeReply(error(cause instanceof ReplyError ? cause.message : textOf(cause, writes)), 2);
}

function textOf(cause: unknown, writes: boolean): string {
  if (!(cause instanceof KvorumError)) return `${writes ? 'UNKNOWN' : 'ERR'} internal error; see the node's log`;
  const detail = fromBytes(Buffer.from(cause.detail));
  if (cause.outcome === 'unknown' && writes)
    return `UNKNOWN the command may or may not have been applied, and may still be applied later: ${detail}`;
  if (cause.code === 'unauthenticated') return `NOAUTH ${detail}`;
  if (cause.code === 'forbidden') return `NOPERM ${detail}`;
  if (cause.retryable || cause.code === 'closed') return `TRYAGAIN the command was not applied: ${detail}`;
  return `${isSpaceRefusal(cause) ? 'OOM' : 'ERR'} ${detail}`;
}
