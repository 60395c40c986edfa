/**
 * Turns a group's entry in the layout into the goal of its log. Stateless.
 */
import type { GroupLayout, NodeId } from '@kvorum/common';
import type { Reconfigurable } from '@kvorum/consensus';
import { encodeBatch } from '../state/batch.ts';

export function assign(log: Reconfigurable, self: NodeId, layout: GroupLayout): void {
  const { members, configuration = 0, recovery } = layout;
  log.setGoal(configuration, nextMembers(layout));
  if (recovery?.source !== self || !log.isOutdated) return;
  const payload = encodeBatch({ elapsedMs: 0, outageMs: 0, commands: [{ type: 'recover', after: recovery.revision }] });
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
