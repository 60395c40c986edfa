/**
 * The warnings of `status` about a cluster that still serves: the failures that it would not survive, and the replicas that self-healing
 * cannot rebuild. Pure functions.
 */
import type { GroupView, NodeAnswer } from '@kvorum/client';
import type { Layout, NodeId } from '@kvorum/common';
import { clusterVersionOf, METADATA_PROTOCOL, nodeName } from '@kvorum/common';
import { counted } from './change-text.ts';

interface Voting {
  readonly size: number;
  /** The members that can vote now. They are a majority. */
  readonly voters: readonly NodeId[];
}

export function viewRisks(layout: Layout, answers: readonly NodeAnswer[], groups: readonly GroupView[]): string[] {
  const working = new Set(answers.filter(({ status }) => status?.diskStalled === false).map(({ id }) => id));
  const votings = groups
    .map(({ members, reports }): Voting => {
      const isLearner = (node: NodeId): boolean => reports.some((each) => each.node === node && each.status.learner);
      return { size: members.length, voters: members.filter((node) => working.has(node) && !isLearner(node)) };
    })
    .filter(({ size, voters }) => 2 * voters.length > size);
  return [nodeRisk(votings), zoneRisk(layout, votings), healingRisk(layout, answers, working)].filter(
    (risk) => risk !== undefined,
  );
}

function nodeRisk(votings: readonly Voting[]): string | undefined {
  const atRisk = votings.filter(({ size, voters }) => 2 * (voters.length - 1) <= size);
  if (atRisk.length === 0) return undefined;
  const nodes = [...new Set(atRisk.flatMap(({ voters }) => voters))].sort((a, b) => a - b);
  const remedy = atRisk.some(({ size, voters }) => voters.length < size)
    ? 'bring back the members that are down or recovering'
    : 'a quorum survives that with three nodes and "kvorum cluster set replication 3"';
  return `the loss of ${nodes.map(nodeName).join(' or ')} would cost a quorum (${counted(atRisk.length, 'group')} at risk); ${remedy}`;
}

function zoneRisk({ nodes }: Layout, votings: readonly Voting[]): string | undefined {
  const zoneOf = new Map(nodes.map(({ id, zone }) => [id, zone]));
  const zones = [...new Set(zoneOf.values())].filter((zone) => zone !== undefined).sort();
  const costs = (zone: string, { size, voters }: Voting): boolean =>
    2 * voters.filter((node) => zoneOf.get(node) !== zone).length <= size;
  const critical = zones.filter((zone) => votings.some((voting) => costs(zone, voting)));
  if (critical.length === 0) return undefined;
  const atRisk = votings.filter((voting) => critical.some((zone) => costs(zone, voting)));
  return (
    `the loss of zone ${critical.join(' or ')} would cost a quorum (${counted(atRisk.length, 'group')} at risk); ` +
    'run members in three zones, then "kvorum cluster rebalance"'
  );
}

function healingRisk(layout: Layout, answers: readonly NodeAnswer[], working: ReadonlySet<NodeId>): string | undefined {
  if (clusterVersionOf(layout) < 2 || layout.groups.some(({ protocol }) => protocol !== METADATA_PROTOCOL))
    return undefined;
  const down = answers.filter(({ status }) => status === undefined).map(({ id }) => id);
  const spares = new Set(answers.flatMap(({ status }) => status?.spares ?? []).map(({ address }) => address));
  const targets = layout.nodes
    .filter(({ id, leaving }) => leaving === undefined && working.has(id))
    .map(({ id }) => id);
  const stranded = layout.groups.flatMap(({ members }) => {
    const missing = members.filter((node) => down.includes(node));
    return missing.length > spares.size + targets.filter((node) => !members.includes(node)).length ? missing : [];
  });
  if (stranded.length === 0) return undefined;
  const names = down.filter((node) => stranded.includes(node)).map(nodeName);
  return `self-healing has no target for the replicas of ${names.join(', ')}; start a spare, unless ${names.length === 1 ? 'that node' : 'those nodes'} will return`;
}
