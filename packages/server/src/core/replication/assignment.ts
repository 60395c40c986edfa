/**
 * Turns a group's entry in the layout into the goal of its log. Stateless.
 */
import type { GroupLayout, NodeId } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import type { Reconfigurable } from '@kvorum/consensus';
import type { LoggedCommand } from '../state/batch.ts';
import { encodeBatch } from '../state/batch.ts';

/** `missingCounts` are those of a cluster that has split, if the log is empty and so cannot reach them by its cuts. */
export function assign(log: Reconfigurable, self: NodeId, layout: GroupLayout, missingCounts?: Counts): void {
  const { members, configuration = 0, recovery } = layout;
  log.setGoal(configuration, nextMembers(layout));
  if (recovery?.source !== self || !log.isOutdated) return;
  const commands: LoggedCommand[] = [{ type: 'recover', after: recovery.revision }];
  if (missingCounts !== undefined) commands.push({ type: 'counts', counts: missingCounts });
  const payload = encodeBatch({ elapsedMs: 0, outageMs: 0, commands });
  log.force(members, { kind: 'command', payload });
}

/**
 * A cancelled move ends the configuration too: only the log can decide between the cancellation and a stop-sign in
 * flight.
 */
function nextMembers({ members, move }: GroupLayout): readonly NodeId[] | undefined {
  if (move?.state === 'copying') return move.members;
  return move?.state === 'cancelled' ? members : undefined;
}
