/**
 * Finalizes an upgrade: raises the cluster version once every member runs a binary that supports it.
 *
 * The proposal is a compare-and-swap on the layout whose members were checked, so it fails if a member is replaced in
 * between. A member that is rolled back in between is refused by its peers until it runs the new binary again.
 */
import type { Layout, NodeId, NodeLayout, PeerTransport, ReplyBody } from '@kvorum/common';
import { clusterVersionOf, EPOCH_MAX, nodeName } from '@kvorum/common';
import { refusal } from '../../messages/replies.ts';
import { NEWEST_VERSION } from '../../layout/cluster-version.ts';

export interface FinalizingMember {
  readonly self: NodeId;
  readonly layout: Layout;
  suspects(node: NodeId): boolean;
  proposeLayout(next: Layout): void;
}

/** Keeps a refusal within its size on the wire. */
const NAMES_MAX = 20;

/** Answers a `finalize` request. The client repeats the request until the reply is the layout. */
export function finalize(member: FinalizingMember, transport: Pick<PeerTransport, 'protocolVersionOf'>): ReplyBody {
  const { layout } = member;
  const { number, peerProtocol } = NEWEST_VERSION;
  if (clusterVersionOf(layout) === number) return { type: 'layout', layout };
  if (layout.epoch >= EPOCH_MAX) return refusal('out-of-range', 'the layout has reached its last epoch');

  const protocolOf = (node: NodeId): number => transport.protocolVersionOf?.(node) ?? peerProtocol;
  const peers = layout.nodes.filter(({ id }) => id !== member.self);
  const outdated = peers.filter(({ id }) => protocolOf(id) > 0 && protocolOf(id) < peerProtocol);
  if (outdated.length > 0) {
    return refusal(
      'unsupported-version',
      `an older release still runs on ${names(outdated)}; upgrade every member, then finalize again`,
    );
  }
  const silent = peers.filter(({ id }) => protocolOf(id) === 0 || member.suspects(id));
  if (silent.length > 0) {
    const remedy = 'start every member with the new release, then finalize again';
    return refusal('unavailable', `${nodeName(member.self)} cannot reach ${names(silent)}; ${remedy}`);
  }
  member.proposeLayout({ ...layout, epoch: layout.epoch + 1, clusterVersion: number });
  return refusal(
    'outcome-unknown',
    `cluster version ${number} is proposed but not decided yet; finalize again, and do not roll back`,
  );
}

function names(nodes: readonly NodeLayout[]): string {
  const listed = nodes
    .slice(0, NAMES_MAX)
    .map(({ id }) => nodeName(id))
    .join(', ');
  return nodes.length > NAMES_MAX ? `${listed} and ${nodes.length - NAMES_MAX} more` : listed;
}
