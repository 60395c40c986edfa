import type { ExecuteRequest, GroupReply } from '@kvorum/common';
import type { ReadBudget } from './read-budget.ts';

/** Receives the single reply to a request. */
export interface Waiter {
  reply(reply: GroupReply): void;
  /** Receives the real reply to a forwarded write that has already been answered with `outcome-unknown`. @internal */
  readonly onLateReply?: (reply: GroupReply) => void;
  /** Whether nobody waits for the reply any more. */
  readonly isAbandoned?: () => boolean;
  /** Bounds the replies of reads. */
  readonly budget?: ReadBudget | undefined;
}

/** Passes a write on from one stage of admission to the next (admission.ts). */
export type NextStage = (request: ExecuteRequest, waiter: Waiter) => void;
