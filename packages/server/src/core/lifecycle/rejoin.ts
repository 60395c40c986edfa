/**
 * Lets a removed node that is added again start over under its new id. Node ids are never reused, so nothing of the former member may
 * survive: its promises and its replicas belong to an id that the cluster has given up.
 *
 * Stateless. Invariant: the steps are durable in this order: the layout with the new id, the deletion of all data, the new identity. After
 * a crash in between, the stored layout still differs from the identity, and the node repeats the steps.
 */
import type { Layout, PeerHandlers, PeerTransport } from '@kvorum/common';
import type { HostedGroups } from '../hosted-groups.ts';
import { layoutRecord } from '../membership/identity.ts';
import type { PeerCommits } from '../peers/peer-commits.ts';
import type { LocalNode } from './local-node.ts';
import type { Recovery } from './recovery.ts';

export interface RejoinHost {
  readonly local: LocalNode;
  readonly transport: PeerTransport;
  readonly peerCommits: PeerCommits;
  readonly recovery: Pick<Recovery, 'onFirstLayout'>;
  startMember(layout: Layout): void;
}

const ignore = (): void => undefined;
const NO_HANDLERS: PeerHandlers = { onFrame: ignore, onLinked: ignore, onEnded: ignore };

/** Does nothing unless the layout lists this node's data directory under another id. */
export function rejoinIfAdded(groups: HostedGroups, host: RejoinHost): void {
  const { local, transport, peerCommits, recovery } = host;
  const { identity } = local;
  const { layout } = groups;
  const added = layout.nodes.find(({ instance }) => instance === identity.instance);
  if (added === undefined || added.id === identity.node) return;
  groups.close();
  local.beginRestart(identity);
  // A link that is still open was made under the former id.
  transport.setPeers(identity.node, layout.clusterId, [], NO_HANDLERS);
  local.persist([layoutRecord(layout)], () => {
    groups.wipe(() => {
      if (local.state.type === 'stopping') return;
      local.beginRestart({ ...identity, node: added.id, incarnation: identity.incarnation + 1 });
      peerCommits.lost = 0;
      local.persistIdentity([recovery.onFirstLayout(layout, added.id)], () => host.startMember(layout));
    });
  });
}
