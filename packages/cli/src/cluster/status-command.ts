/**
 * `kvorum cluster status`: the summary of `kvorum client status`, followed by the placement, the change in progress and
 * the quotas.
 */
import type { ChangeProgress } from '@kvorum/client';
import type { ClusterView } from '@kvorum/client/internal';
import { changeText, recoveredText, surveyCluster } from '@kvorum/client/internal';
import type { NodeLayout } from '@kvorum/common';
import { nodeName } from '@kvorum/common';
import type { Vitals } from '@kvorum/common/internal';
import { fieldsOf, showSize } from '@kvorum/common/internal';
import { layoutOf } from '../command.ts';
import type { Report } from '../output/report.ts';
import type { Paint } from '../text/style.ts';
import { titled } from '../text/table.ts';
import { progressTable } from './change-text.ts';
import { leadersText } from './leaders-text.ts';
import { quotaLines } from './quota-commands.ts';
import type { ClusterCommandContext } from './run-command.ts';
import { securityRows, viewSecurity } from './security-view.ts';
import { LOW_DISK, reportForming, reportStatus } from './status-report.ts';

/** The fields that `cluster status --json` adds to those of `client status`. */
interface Placement extends Pick<ClusterView, 'leaders' | 'spares' | 'outdatedSpares' | 'removed' | 'recovered'> {
  /** The size of the smallest group. */
  readonly replication: number;
  readonly partitions: number;
  /** The number of partitions before each split, oldest first. Absent until the first split. */
  readonly formerPartitions: readonly number[] | undefined;
  readonly members: readonly Member[];
  readonly change: ChangeProgress;
}

interface Member extends Pick<NodeLayout, 'id' | 'zone' | 'leaving'> {
  readonly name: string;
  readonly address: string;
  readonly up: boolean;
  readonly trouble: string | undefined;
  readonly replicas: number;
  readonly leaders: number;
  /** The node's memory use and budget. Absent if the node is down. */
  readonly memory: { readonly residentBytes: number; readonly budgetBytes: number } | undefined;
}

const leavingText = { drained: 'draining', dead: 'declared dead', lost: 'lost' };

export async function runStatus(context: ClusterCommandContext): Promise<Report> {
  const { client, output, signal } = context;
  const forming = await reportForming(context);
  if (forming !== undefined) return forming;
  const first = await surveyCluster(client, await layoutOf(context), context);
  // The first node to answer may have had an old layout.
  const change = await client.cluster.progress({ signal });
  const layout = await client.ready({ signal });
  const view = layout.epoch === first.layout.epoch ? first : await surveyCluster(client, layout, context);
  const placement = placementOf(view, change);
  const security = viewSecurity(view.nodes);
  const paint = output.paintData;
  const summary = reportStatus(view, paint, [...securityRows(security, paint), ...placementRows(placement)]);
  const lines = [
    ...summary.lines,
    '',
    ...nodesTable(placement, paint),
    ...progressTable(change.moves),
    ...(view.quotas.length > 0 ? ['', ...quotaLines(view.quotas)] : []),
  ];
  return { json: { ...summary.json, ...placement, security, quotas: view.quotas, faults: view.faults }, lines };
}

function placementOf(view: ClusterView, change: ChangeProgress): Placement {
  const { layout, nodes, faults, leaders, spares, outdatedSpares, removed, recovered } = view;
  const members = nodes.map(({ id, address, status, trouble, holds, leads }): Member => {
    const { zone, leaving } = layout.nodes.find((node) => node.id === id) ?? {};
    const { residentBytes, memoryBudgetBytes: budgetBytes } = fieldsOf<Vitals>(status?.raw['vitals']);
    const cause = faults.find(({ node }) => node === id)?.cause.replace('-', ' ');
    const hasMemory = typeof residentBytes === 'number' && typeof budgetBytes === 'number';
    return {
      id,
      name: nodeName(id),
      address,
      zone,
      up: status !== undefined,
      trouble:
        status?.diskStalled === true || status?.diskFull === true
          ? 'its disk is full or unresponsive'
          : status?.diskLow === true
            ? LOW_DISK
            : (trouble ?? cause),
      leaving,
      replicas: holds.length,
      leaders: leads.length,
      memory: hasMemory ? { residentBytes, budgetBytes } : undefined,
    };
  });
  return {
    replication: Math.min(...layout.groups.map((group) => group.members.length)),
    partitions: layout.groups.length - 1,
    formerPartitions: layout.formerCounts,
    leaders,
    members,
    spares,
    outdatedSpares,
    removed,
    change,
    recovered,
  };
}

function placementRows(placement: Placement): string[][] {
  const { replication, partitions, formerPartitions, leaders, members, change, recovered } = placement;
  const rows = [
    ...(formerPartitions ? [['splits', `${[...formerPartitions, partitions].join(' -> ')} partitions`]] : []),
    ['replicas', `${replication} per group`],
    ['leaders', leadersText(leaders)],
    ...memoryRows(members),
    ['change', change.inProgress ? changeText(change) : 'none'],
  ];
  if (change.blockedBy !== undefined) rows.push(['blocked', change.blockedBy]);
  if (change.failure !== undefined) rows.push(['failure', change.failure]);
  if (recovered.length > 0) rows.push(['recovered', recoveredText(recovered)]);
  return rows;
}

/** Names the node that uses the largest part of its budget. */
function memoryRows(members: readonly Member[]): string[][] {
  return members
    .flatMap(({ name, memory }) => (memory === undefined ? [] : { name, ...memory }))
    .sort((a, b) => b.residentBytes / b.budgetBytes - a.residentBytes / a.budgetBytes)
    .slice(0, 1)
    .map((most) => [
      'memory',
      `${showSize(most.residentBytes)} of ${showSize(most.budgetBytes)} on ${most.name}, the fullest node`,
    ]);
}

function nodesTable({ members, spares, outdatedSpares, removed }: Placement, paint: Paint): string[] {
  const currentSpares = spares.filter(({ address }) => !outdatedSpares.some((each) => each.address === address));
  const outdated = `spare, ${paint('yellow', 'older release')}`;
  const stateOf = ({ up, leaving, trouble }: Member): string => {
    const notes = [leaving && leavingText[leaving], trouble].flatMap((note) => (note ? paint('yellow', note) : []));
    return [up ? paint('green', 'up') : paint('red', 'down'), ...notes].join(', ');
  };
  const rows = [
    ...members.map((each) => [
      each.name,
      each.address,
      each.zone ?? '-',
      String(each.replicas),
      String(each.leaders),
      stateOf(each),
    ]),
    ...currentSpares.map(({ address, zone = '-' }) => ['-', address, zone, '-', '-', 'spare']),
    ...outdatedSpares.map(({ address, zone = '-' }) => ['-', address, zone, '-', '-', outdated]),
    ...removed.map(({ address, zone = '-' }) => ['-', address, zone, '-', '-', 'removed, can be stopped']),
  ];
  return titled(['NODE', 'ADDRESS', 'ZONE', 'REPLICAS', 'LEADERS', 'STATE'], rows, paint);
}
