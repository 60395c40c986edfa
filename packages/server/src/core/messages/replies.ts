/** Builds the replies and refusals of a node. A refusal's code tells the client what it may do next. */
import type { ErrorCode, ErrorReason, GroupId, GroupReply, Layout, NodeId, Problem, Served } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { LimitCode } from '@kvorum/common/internal';
import { isStrictMode, overLimit, reasonCodes, reasonInText } from '@kvorum/common/internal';
import { invariant } from '@kvorum/consensus';
import type { AppliedReply } from '../state/group-state.ts';

export type Refused = Extract<GroupReply, { type: 'refused' }>;

/** How the parts of a replica answer requests. */
export interface ReplySink {
  /** The node, ballot and revision to report in a reply that is made now. */
  served(): Served;
  reply(ticket: number, reply: GroupReply): void;
}

/** A refusal for a limit needs a reason, and so is made by `limitRefusal`. */
export function refusal(code: Exclude<ErrorCode, LimitCode>, message: string): Refused {
  return refusalOf({ code, message });
}

export function limitRefusal(reason: ErrorReason, message: string): Refused {
  if (isStrictMode())
    invariant(
      reasonInText(reasonCodes[reason], message) === reason,
      'a client of release 0.8 finds the reason in the message',
    );
  return refusalOf(overLimit(reason, message));
}

export function refusalOf({ code, message, reason }: Problem): Refused {
  const refused = { type: 'refused', code, message, leader: 0, epoch: 0 } as const;
  return reason === undefined ? refused : { ...refused, reason };
}

/** Converts the outcome of an applied command into the reply for its client. */
export function groupReply(reply: AppliedReply, served: Served): GroupReply {
  switch (reply.type) {
    case 'session':
      return { type: 'session', session: reply.session, served };
    case 'revision':
      return { type: 'revision', served };
    case 'results':
      return { type: 'results', results: reply.results, served };
  }
}

/**
 * The refusal for a request whose answer will not come. A read can be retried elsewhere; a command may have been
 * executed.
 */
export function noAnswer(isRead: boolean, message: string): Refused {
  return refusal(isRead ? 'unavailable' : 'outcome-unknown', message);
}

/** `leader` is 0 when it is not known. */
export function notLeader(group: GroupId, leader: NodeId): Refused {
  const hint = leader === 0 ? 'no leader is known yet' : `${nodeName(leader)} is the likely leader`;
  return { ...refusal('not-leader', `not the leader of group ${group}; ${hint}`), leader };
}

export function wrongGroup(layout: Layout, message: string): Refused {
  return { ...refusal('wrong-group', message), epoch: layout.epoch };
}
