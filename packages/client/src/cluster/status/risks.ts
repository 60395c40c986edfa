/**
 * The warnings about a cluster that still serves: the failures that it would not survive, and the replicas
 * that self-healing cannot rebuild. Pure functions.
 */
import type { Layout, NodeId, NodeLayout } from '@kvorum/common';
import { METADATA_PROTOCOL, nodeName, parseAddress } from '@kvorum/common';
import { nodeNames, pluralize, Topology } from '@kvorum/common/internal';
import type { GroupView } from './group-views.ts';
import type { NodeAnswer } from './node-answer.ts';
import { outsidersOf } from './node-answer.ts';
import { awaitsRaise } from './old-version.ts';

interface Voting {
  readonly size: number;
  /** The members that can vote now. */
  readonly voters: readonly NodeId[];
  /** Whether a voter would still reach a majority without these nodes. It does without none. */
  survives(isLost: (node: NodeId) => boolean): boolean;
}

/** Whether two nodes that both answer have no link. A restart makes only one side suspect the other. */
type IsCut = (a: NodeId, b: NodeId) => boolean;

/** More broken links than this are counted instead of named. */
const LINKS_NAMED_MAX = 3;

export function viewRisks(layout: Layout, answers: readonly NodeAnswer[], groups: readonly GroupView[]): string[] {
  // A single node has no redundancy to lose.
  if (layout.nodes.length === 1) return [];
  const isWorking = ({ status }: NodeAnswer): boolean => status?.diskStalled === false && !awaitsRaise(status);
  const working = new Set(answers.filter(isWorking).map(({ id }) => id));
  const linking = answers.filter(({ status }) => !awaitsRaise(status));
  const suspected = new Map(linking.map(({ id, status }) => [id, new Set(status?.suspected)]));
  const isCut: IsCut = (a, b) => suspected.get(a)?.has(b) === true && suspected.get(b)?.has(a) === true;
  const votings = groups
    .map(({ members, reports }) => {
      const isLearner = (node: NodeId): boolean => reports.some((each) => each.node === node && each.status.learner);
      const voters = members.filter((node) => working.has(node) && !isLearner(node));
      return votingOf(members.length, voters, isCut);
    })
    .filter((voting) => voting.survives(() => false));
  const topology = new Topology(layout.nodes);
  return [
    ...downHosts(topology, answers),
    linkRisk(layout, isCut),
    nodeRisk(votings),
    zoneRisk(layout, votings),
    hostRisk(topology, votings),
    ...healingRisks(layout, answers, working),
  ].filter((risk) => risk !== undefined);
}

function votingOf(size: number, voters: readonly NodeId[], isCut: IsCut): Voting {
  const survives: Voting['survives'] = (isLost) => {
    const rest = voters.filter((node) => !isLost(node));
    return rest.some((leader) => 2 * rest.filter((node) => !isCut(leader, node)).length > size);
  };
  return { size, voters, survives };
}

function linkRisk({ nodes }: Layout, isCut: IsCut): string | undefined {
  const links = nodes.flatMap(({ id: a }) =>
    nodes.flatMap(({ id: b }) => (a < b && isCut(a, b) ? `between ${nodeName(a)} and ${nodeName(b)}` : [])),
  );
  if (links.length === 0) return undefined;
  const more = links.length > LINKS_NAMED_MAX ? ` (${links.length} links in all)` : '';
  return `there is no link ${links.slice(0, LINKS_NAMED_MAX).join(', nor ')}${more}; check the network and the server logs`;
}

function nodeRisk(votings: readonly Voting[]): string | undefined {
  const criticalIn = (voting: Voting): NodeId[] =>
    voting.voters.filter((lost) => !voting.survives((node) => node === lost));
  const atRisk = votings.filter((voting) => criticalIn(voting).length > 0);
  if (atRisk.length === 0) return undefined;
  const nodes = [...new Set(atRisk.flatMap(criticalIn))].sort((a, b) => a - b);
  return `the loss of ${nodes.map(nodeName).join(' or ')} would cost a quorum (${pluralize(atRisk.length, 'group')} at risk); ${nodeRemedy(atRisk)}`;
}

function nodeRemedy(atRisk: readonly Voting[]): string {
  if (atRisk.some(({ size, voters }) => voters.length < size))
    return 'bring back the members that are down or recovering';
  return atRisk.some(({ size }) => size < 3)
    ? 'a quorum survives that with three nodes and "kvorum cluster set replication 3"'
    : 'repair the links';
}

function zoneRisk({ nodes }: Layout, votings: readonly Voting[]): string | undefined {
  const zoneOf = new Map(nodes.map(({ id, zone }) => [id, zone]));
  const zones = [...new Set(zoneOf.values())].filter((zone) => zone !== undefined).sort();
  const costs = (zone: string, voting: Voting): boolean => !voting.survives((node) => zoneOf.get(node) === zone);
  const critical = zones.filter((zone) => votings.some((voting) => costs(zone, voting)));
  if (critical.length === 0) return undefined;
  const atRisk = votings.filter((voting) => critical.some((zone) => costs(zone, voting)));
  return (
    `the loss of zone ${critical.join(' or ')} would cost a quorum (${pluralize(atRisk.length, 'group')} at risk); ` +
    (zones.length < 3
      ? 'run members in three zones, then "kvorum cluster rebalance"'
      : 'once all members and links are up, run "kvorum cluster rebalance"')
  );
}

/** A host with one node needs no warning: the table of nodes shows it. */
function downHosts(topology: Topology, answers: readonly NodeAnswer[]): string[] {
  if (!topology.hasSharedHosts) return [];
  const down = new Set(answers.filter(({ status }) => status === undefined).map(({ id }) => id));
  return topology.hosts.flatMap((host) => {
    const nodes = topology.nodesOn(host);
    if (nodes.length === 1 || !nodes.every((node) => down.has(node))) return [];
    return `all nodes of host ${host} are down (${nodeNames(nodes)}); check that machine and its network`;
  });
}

/** Leaves a host with one voter of a group to `nodeRisk`. */
function hostRisk(topology: Topology, votings: readonly Voting[]): string | undefined {
  if (!topology.hasSharedHosts) return undefined;
  const costs = (host: string, voting: Voting): boolean =>
    topology.nodesOn(host, voting.voters).length > 1 && !voting.survives((node) => topology.hostOf(node) === host);
  const critical = topology.hosts.filter((host) => votings.some((voting) => costs(host, voting)));
  if (critical.length === 0) return undefined;
  const atRisk = votings.filter((voting) => critical.some((host) => costs(host, voting)));
  return `the loss of host ${critical.join(' or ')} would cost a quorum (${pluralize(atRisk.length, 'group')} at risk); ${hostRemedy(topology, atRisk)}`;
}

function hostRemedy(topology: Topology, atRisk: readonly Voting[]): string {
  const rebalance = '"kvorum cluster rebalance"';
  const hosts = topology.hosts.map((host) => topology.nodesOn(host));
  if (hosts.length < 3) return 'run members on three hosts, with "kvorum cluster add"';
  if (atRisk.some(({ size, voters }) => voters.length < size || size < 3)) return nodeRemedy(atRisk);
  const size = Math.max(...atRisk.map((voting) => voting.size));
  const minority = Math.floor((size - 1) / 2);
  const safePlaces = hosts.reduce((sum, nodes) => sum + Math.min(nodes.length, minority), 0);
  if (safePlaces < size) return 'add nodes on the other hosts, with "kvorum cluster add"';
  if (hosts.some((nodes) => new Set(nodes.map((node) => topology.zoneOf(node))).size > 1))
    return `give all nodes of a host the same --zone, then run ${rebalance}`;
  return `once all members are up and upgraded, run ${rebalance}`;
}

function healingRisks(layout: Layout, answers: readonly NodeAnswer[], working: ReadonlySet<NodeId>): string[] {
  if (layout.groups.some(({ protocol }) => protocol !== METADATA_PROTOCOL)) return [];
  const down = answers.filter(({ status }) => status === undefined).map(({ id }) => id);
  if (down.length === 0) return [];
  const low = answers.filter(({ status }) => status?.diskLow === true).map(({ id }) => id);
  const spares = sparesOf(answers);
  const topology = new Topology([...layout.nodes, ...spares]);
  const staying = layout.nodes.filter(({ leaving }) => leaving === undefined).map(({ id }) => id);
  const targets = [...staying.filter((id) => working.has(id) && !low.includes(id)), ...spares.map(({ id }) => id)];
  const withoutTarget = new Set<NodeId>();
  const withoutHost = new Set<NodeId>();
  for (const { members } of layout.groups) {
    const missing = members.filter((node) => down.includes(node));
    // Without a quorum no target helps, and an outage says so already.
    if (2 * missing.length >= members.length) continue;
    const waiting = missing.filter((node) => staying.includes(node));
    const healed = topology.refill(members, (node) => waiting.includes(node), targets);
    if (missing.length > targets.filter((node) => !members.includes(node)).length)
      for (const node of missing) withoutTarget.add(node);
    // A spare may leave a group on fewer hosts, but may not give one of them the majority.
    else if (spares.length === 0 && topology.concentrates(members, healed))
      for (const node of waiting) withoutTarget.add(node);
    else if (topology.givesMajority(members, healed)) for (const node of waiting) withoutHost.add(node);
  }
  const where = topology.hasSharedHosts ? ' on a host that holds no other replica of those groups' : '';
  const risk = (nodes: ReadonlySet<NodeId>, cause: (names: string) => string): string[] => {
    if (nodes.size === 0) return [];
    const names = down.filter((node) => nodes.has(node)).map(nodeName);
    const unless = `unless ${names.length === 1 ? 'that node' : 'those nodes'} will return`;
    return [`${cause(names.join(', '))}; start a spare${where}, ${unless}`];
  };
  return [
    ...risk(withoutTarget, (names) => `self-healing has no target for the replicas of ${names}`),
    ...risk(
      withoutHost,
      (names) => `self-healing waits, because the spares would give one host a majority of the groups of ${names}`,
    ),
  ];
}

/** The waiting spares as nodes. Their ids are negative, and so are those of no member. */
function sparesOf(answers: readonly NodeAnswer[]): Pick<NodeLayout, 'id' | 'address' | 'zone'>[] {
  return outsidersOf(answers, 'spares').flatMap(({ address: text, zone }, place) => {
    const address = parseAddress(text);
    return address === undefined ? [] : { id: -1 - place, address, ...(zone && { zone }) };
  });
}
