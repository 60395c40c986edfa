/**
 * The check with which a transaction asks for the slack of a full quota. The leader judges such a transaction against a
 * limit that is higher by half of the slack (quota-account.ts). It does not ask for a reason, so any writer can reach
 * that limit, and none can pass it. Stateless.
 *
 * It expects an attachment to be absent that nobody writes. So it always holds, any token may send it, and a node of
 * release 0.6 takes it for an ordinary check.
 */
import { attachmentIdOf } from '../keys/hidden-keys.ts';
import type { TransactionCheck } from './transactions.ts';

/** The start of the attachment id in a slack check, after its brace. No random id has a `!`. @internal */
export const SLACK_ID_START = '!slack';

/** @internal */
export function isSlackCheck({ key }: Pick<TransactionCheck, 'key'>): boolean {
  return attachmentIdOf(key)?.startsWith(SLACK_ID_START, 1) === true;
}
