/** Requests with a single command, which is how all commands of two-phase commit travel. Stateless. */
import type { Command, CommandOutcome, ExecuteRequest, GroupId, GroupReply, Version } from '@kvorum/common';
import { CommandCursor, encodeCommands } from '@kvorum/common';
import type { Routed } from '@kvorum/common/internal';

/** A cursor at the request's command; undefined if it has several. */
export function soleCommand({ commands }: ExecuteRequest): CommandCursor | undefined {
  if (commands.length !== 1) return undefined;
  const cursor = new CommandCursor(commands);
  cursor.next();
  return cursor;
}

/** The result or the refusal of the command, whether the reply has it for the command or for the request. */
export function soleOutcome(reply: GroupReply): CommandOutcome {
  const outcome = reply.type === 'results' ? reply.results[0] : reply.type === 'refused' ? reply : undefined;
  return outcome ?? { type: 'refused', code: 'outcome-unknown', message: `unexpected ${reply.type} reply` };
}

/**
 * A request in the node's own session, which deduplicates nothing. The command gets a revision above `after`. It is
 * routed like `origin`: an address, or the request on whose behalf it is sent.
 */
export function nodeRequest(group: GroupId, command: Command, after: Version = 0, origin: Routed = {}): ExecuteRequest {
  const { splits } = origin;
  const commands = encodeCommands([{ sequence: 0, command }]);
  return { type: 'execute', group, splits, session: 0, floor: 0, after, commands };
}
