import type { GroupReply } from '@kvorum/common';
import type { ReadBudget } from '../read-budget.ts';

/** Takes the one reply of a request. */
export interface Waiter {
  reply(reply: GroupReply): void;
  /** Whether nobody would take the reply any more. */
  readonly isAbandoned?: () => boolean;
  /** Bounds the replies of reads. */
  readonly budget?: ReadBudget | undefined;
}
