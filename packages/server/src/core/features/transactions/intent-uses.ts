/**
 * Asks the participants what a transaction's intents add and free under each quota, so that home can judge the sum.
 * Stateless.
 */
import type { ExecuteRequest, Problem } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type { GroupUse, IntentId, Routed } from '@kvorum/common/internal';
import type { TransactionHost } from './transaction-host.ts';

/** The request of a `decide`. It never leaves its node, so the further fields are not encoded. */
export interface DecideRequest extends ExecuteRequest {
  readonly intentUses?: readonly GroupUse[] | undefined;
  /** Whether a part of a large transaction had a slack check. */
  readonly asksForSlack?: boolean;
}

export function askIntentUses(
  host: TransactionHost,
  intents: readonly IntentId[],
  origin: Routed,
  done: (uses: GroupUse[] | Problem) => void,
  uses: GroupUse[] = [],
): void {
  if (intents[0] === undefined) return done(uses);
  const { splits } = origin;
  const { group, revision: intent } = intents[0];
  const query = { type: 'quota-use', key: NO_KEY, epoch: host.layout().epoch, isExact: false, intent } as const;
  host.sendToLeader(
    { type: 'read', group, splits, query },
    {
      reply: (answer) => {
        if (answer.type !== 'quota-use')
          return done({ code: 'unavailable', message: `group ${group} did not report the use of its quotas` });
        const isCounted = answer.uses.every((use) => use.isCounted);
        if (isCounted) uses.push(...answer.uses);
        askIntentUses(host, isCounted ? intents.slice(1) : intents, origin, done, uses);
      },
    },
  );
}
