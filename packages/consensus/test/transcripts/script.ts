/**
 * The commands of the transcripts of Sequence Paxos. The first is `start NODE... [spare NODE...]`. Nothing happens
 * unless the script asks for it, except that a write completes at once.
 */
import type { NodeId } from '@kvorum/common';
import type { Script } from '@kvorum/test-support/core/transcripts';
import { forEachNode, idOf } from '@kvorum/test-support/core/transcripts';
import { RecordedCluster } from './recorded-cluster.ts';
import { electionText, logText } from './step-text.ts';

const commands: Script<RecordedCluster>['commands'] = {
  /** `propose NODE ENTRY...` */
  propose: (cluster, [node, ...entries]) => {
    for (const entry of entries) cluster.propose(idOf(node), entry);
  },
  /** `read NODE` asks for a linearizable read. */
  read: (cluster, [node]) => cluster.read(idOf(node)),
  /** `deliver` delivers messages until none is left. `deliver NODE...` delivers only those queued for the nodes. */
  deliver: (cluster, nodes) => {
    if (nodes.length === 0) cluster.deliverAll();
    for (const node of nodes) cluster.deliver({ to: idOf(node) });
  },
  /** `round NODE...` ends a heartbeat round on these nodes, one after the other. */
  round: forEachNode((cluster, id) => cluster.round([id])),
  /** `run COUNT` runs heartbeat rounds on all nodes, and delivers all messages after each round. */
  run: (cluster, [count]) => cluster.rounds(Number(count)),
  /** `cut NODE OTHER...` cuts the links from the node to the others, in both directions. Their messages are lost. */
  cut: (cluster, [node, ...others]) => cluster.cutBetween([idOf(node)], others.map(idOf)),
  /** `heal` restores all links. */
  heal: (cluster) => cluster.heal(),
  /** `crash NODE...` */
  crash: forEachNode((cluster, id) => cluster.crash(id)),
  /** `restart NODE...` starts the nodes from their disks. */
  restart: forEachNode((cluster, id) => cluster.restart(id)),
  /** `hold-writes` makes every later write wait for `sync`. */
  'hold-writes': (cluster) => {
    cluster.autoPersist = false;
  },
  /** `sync NODE...` completes the oldest write of each node. */
  sync: forEachNode((cluster, id) => cluster.persist(id)),
  /** `compact NODE...` drops the decided entries from the logs. */
  compact: forEachNode((cluster, id) => cluster.compact(id)),
  /** `install-snapshot NODE...` installs the replica snapshot that each node has asked for. */
  'install-snapshot': forEachNode((cluster, id) => {
    if (!cluster.installNeeded(id)) throw new Error(`n${id} has no snapshot to install`);
  }),
  /** `move NODE...` tells all nodes that these should be the members of the second configuration. */
  move: (cluster, nodes) => {
    for (const id of cluster.ids) cluster.replica(id).setGoal(0, nodes.map(idOf));
  },
  /** `apply NODE...` reports that the nodes have applied their decided entries. */
  apply: forEachNode((cluster, id) => {
    const replica = cluster.replica(id);
    if (replica.onApplied(replica.applicableIndex)) cluster.step(id, []);
  }),
  /** `status` prints each node's leader and log. */
  status: (cluster, _words, output) => {
    for (const id of cluster.ids) output.push(`n${id} ${statusText(cluster, id)}`);
  },
};

export const script: Script<RecordedCluster> = { start, commands };

function start(nodes: readonly string[], output: string[]): RecordedCluster {
  const end = nodes.includes('spare') ? nodes.indexOf('spare') : nodes.length;
  return new RecordedCluster(nodes.slice(0, end).map(idOf), nodes.slice(end + 1).map(idOf), output);
}

function statusText(cluster: RecordedCluster, id: NodeId): string {
  if (!cluster.isUp(id)) return 'is down';
  const replica = cluster.replica(id);
  return `${electionText(replica)}, log: ${logText(replica)}`;
}
