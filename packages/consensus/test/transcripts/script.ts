/**
 * Runs the script in a transcript. A line that starts with ">" is a command, and one that starts with "#" is a comment.
 * Every other line is recorded output, which a run replaces.
 *
 * The first command is `start NODE... [spare NODE...]`, and `commands` has the others. `quietly COMMAND` hides the
 * output of a command. Nothing happens unless the script asks for it, except that a write completes at once.
 */
import type { NodeId } from '@kvorum/common';
import { RecordedCluster } from './recorded-cluster.ts';
import { electionText, logText } from './step-text.ts';

type Command = (cluster: RecordedCluster, words: readonly string[], output: string[]) => void;

const commands: Readonly<Record<string, Command>> = {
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
  quietly: (cluster, words, output) => {
    const { length } = output;
    execute(cluster, words, output);
    output.length = length;
  },
};

/** Returns the transcript with the output that its commands produce now. */
export function replay(transcript: string): string {
  const output: string[] = [];
  let cluster: RecordedCluster | undefined;
  for (const line of transcript.split('\n')) {
    const isCommand = line.startsWith('>');
    if (isCommand || line.startsWith('#') || line === '') output.push(line);
    if (!isCommand) continue;
    const words = line.slice(1).trim().split(/ +/);
    try {
      if (cluster === undefined) cluster = start(words, output);
      else execute(cluster, words, output);
    } catch (error) {
      // The comparison then shows the error below the steps that led to it.
      output.push(`${FAILURE} ${String(error)}`);
    }
  }
  return output.join('\n');
}

/** The start of the line that a command prints if it fails or breaks an invariant. */
export const FAILURE = 'FAILED:';

function start([name, ...nodes]: readonly string[], output: string[]): RecordedCluster {
  if (name !== 'start') throw new Error('the first command must be "start"');
  const end = nodes.includes('spare') ? nodes.indexOf('spare') : nodes.length;
  return new RecordedCluster(nodes.slice(0, end).map(idOf), nodes.slice(end + 1).map(idOf), output);
}

function execute(cluster: RecordedCluster, [name = '', ...words]: readonly string[], output: string[]): void {
  const command = commands[name];
  if (command === undefined) throw new Error(`"${name}" is not one of ${Object.keys(commands).join(', ')}`);
  command(cluster, words, output);
}

function forEachNode(action: (cluster: RecordedCluster, id: NodeId) => void): Command {
  return (cluster, nodes) => {
    if (nodes.length === 0) throw new Error('the command needs a node, such as n1');
    for (const node of nodes) action(cluster, idOf(node));
  };
}

function idOf(name = ''): NodeId {
  if (!/^n\d+$/.test(name)) throw new Error(`"${name}" is not a node, such as n1`);
  return Number(name.slice(1));
}

function statusText(cluster: RecordedCluster, id: NodeId): string {
  if (!cluster.isUp(id)) return 'is down';
  const replica = cluster.replica(id);
  return `${electionText(replica)}, log: ${logText(replica)}`;
}
