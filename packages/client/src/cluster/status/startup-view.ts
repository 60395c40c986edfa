/** The verdict on a node that has no layout to show, because its cluster is being formed or raised. Pure. */
import { pluralize } from '@kvorum/common/internal';
import { awaitsRaise } from './old-version.ts';
import type { ClusterView } from './cluster-view.ts';
import { verdict } from './health.ts';
import type { NodeStatus } from './node-status.ts';

/** @internal */
export function viewStartup(status: NodeStatus): Pick<ClusterView, 'health' | 'findings'> {
  const { present, wanted, joinProblem } = status;
  if (awaitsRaise(status)) {
    const health = verdict(
      'unavailable',
      `this node waits to raise its data from cluster version ${status.clusterVersion}`,
    );
    return { health, findings: [{ kind: 'outage', text: joinProblem ?? '' }] };
  }
  // Only the server that forms the cluster knows its size.
  const isForming = present !== undefined && wanted !== undefined;
  const fact = isForming
    ? `the cluster is forming, with ${present} of ${pluralize(wanted, 'node')} present`
    : (joinProblem ?? 'this node is waiting to join a cluster');
  const remedy = isForming
    ? 'Start the other servers, with this address in their --seeds or -s'
    : 'Start the servers that its --seeds or -s name, and ask one of them for the status';
  const cause = joinProblem === undefined ? '' : `: ${joinProblem}`;
  const text = `no group has a leader yet${cause}. ${remedy}. If this server had data, start it on its own data directory instead`;
  return { health: verdict('forming', fact), findings: [{ kind: 'outage', text }] };
}
