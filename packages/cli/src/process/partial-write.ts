/** Local failures of a command that has begun to write. They must not become usage errors, which promise no change. */
import { KvorumError } from '@kvorum/common';
import { isRefusedCall } from '@kvorum/common/internal';
import { fileFault } from './file-fault.ts';
import { UsageError } from '../text/words.ts';

/** Gives the error of a file an unknown outcome, and returns others unchanged. `what` names the failed operation. */
export function asPartialWrite(cause: unknown, what: string): unknown {
  if (cause instanceof UsageError) return new KvorumError('outcome-unknown', cause.message, { cause });
  if (!isRefusedCall(cause)) return cause;
  return new KvorumError('outcome-unknown', `${what}: ${fileFault(cause)}`, { cause });
}
