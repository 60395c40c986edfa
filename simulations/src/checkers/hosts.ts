/** What must hold for groups whose nodes share hosts. Stateless, and independent of the planner. */
import type { Layout, NodeId } from '@kvorum/common';

type Placement = Pick<Layout, 'nodes' | 'groups'>;

/** Every group keeps its quorum without any one host, and has at least as many hosts as in the earlier layout. */
export function hostComplaints(earlier: Placement, layout: Placement): string[] {
  return layout.groups.flatMap(({ id, members }) => {
    const hosts = hostsOf(layout, members);
    const critical = hosts.find((host) => 2 * hosts.filter((each) => each === host).length >= members.length);
    if (critical !== undefined) return `placement: group ${id} has no quorum without ${critical}`;
    const before = new Set(hostsOf(earlier, earlier.groups[id]?.members ?? [])).size;
    const now = new Set(hosts).size;
    return now < before ? `placement: group ${id} went from ${before} hosts to ${now}` : [];
  });
}

function hostsOf({ nodes }: Placement, members: readonly NodeId[]): string[] {
  return nodes.filter(({ id }) => members.includes(id)).map(({ address }) => address.host);
}
