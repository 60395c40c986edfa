/**
 * Refuses the wide transactions of clients up to release 0.5, which could not decode the verdict after the commit.
 * Only the node that has the client's connection knows its version, so this precedes forwarding. Those clients limit
 * their large transactions themselves. Stateless.
 */
import type { GroupReply, GroupRequest, Layout } from '@kvorum/common';
import { unwrapped } from '@kvorum/common';
import { groupsOfSteps, NARROW, supports } from '@kvorum/common/internal';
import { refusal } from '../messages/replies.ts';
import { soleCommand } from '../messages/sole-command.ts';

export function refusalIfWide(request: GroupRequest, layout: Layout): GroupReply | undefined {
  if (request.type !== 'execute' || layout.groups.length - 1 <= NARROW.partitionsMax) return undefined;
  // Until then, validation refuses the transaction of any client.
  if (!supports(layout, 'wideTransactions')) return undefined;
  const cursor = soleCommand(request);
  if (cursor?.type !== 'distributed' && cursor?.type !== 'idempotent') return undefined;
  const command = unwrapped(cursor.decode());
  const count = command.type === 'distributed' ? groupsOfSteps(layout, command).size : 1;
  if (count <= NARROW.partitionsMax) return undefined;
  const cause = `there are ${count} partitions in the transaction, the limit is ${NARROW.partitionsMax}`;
  return refusal('too-large', `${cause} for this client; upgrade it to 0.6 or later`);
}
