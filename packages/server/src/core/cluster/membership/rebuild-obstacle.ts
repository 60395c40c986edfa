/** The reasons against rebuilding a damaged node that it can see without asking its peers. Stateless. */
import type { Layout, NodeId } from '@kvorum/common';
import { hostsOf, nodeName } from '@kvorum/common';
import type { ScrubStatus } from '@kvorum/common/internal';
import { isRebuildRecent, needsRaise, nodeNames } from '@kvorum/common/internal';
import type { ProtocolTable } from '../../replication/replication-protocol.ts';
import { whyNoLearner, withoutPeers } from './lost-data.ts';

export interface DamagedMember {
  readonly self: NodeId;
  readonly protocols: ProtocolTable;
  layout(): Layout;
  isAlive(peer: NodeId): boolean;
}

/** Returns the reason with its remedy, or undefined if there is none. */
export function rebuildObstacle(member: DamagedMember, scrub: ScrubStatus, wallMs: number): string | undefined {
  const { self, protocols } = member;
  const layout = member.layout();
  const groups = layout.groups.filter((group) => hostsOf(group).includes(self));
  if (groups.length === 0) return 'it has no replicas; drain it, and check its disk';
  const tooFew = whyNoLearner(layout, self, protocols);
  if (tooFew !== undefined) return `${tooFew}; take a backup if that still works, or else ${withoutPeers(layout)}`;
  if (scrub.damage.some(({ part }) => part === 'records'))
    return `its own records are damaged; start it with an empty --data-dir and --replace ${nodeName(self)}`;
  if (needsRaise(layout)) return 'the cluster has not raised its version yet; it goes on afterwards';
  // A disk that damages files again this soon would keep the peers copying.
  if (isRebuildRecent(scrub, wallMs))
    return 'damage made it rebuild less than a day ago; replace its disk, or stop it and run "kvorum server repair"';
  const members = new Set(groups.flatMap((group) => group.members));
  const down = [...members].filter((node) => node !== self && !member.isAlive(node));
  if (down.length > 0) return `it does not reach ${nodeNames(down)}; it goes on when all members are up`;
  return groups.some(({ move }) => move !== undefined) ? 'replicas are moving; it goes on afterwards' : undefined;
}
