/**
 * Plans and progress of cluster changes, as text for people. Pure functions.
 */
import type {
  ChangePlan,
  ChangeProgress,
  ChangeRequest,
  GroupMove,
  MoveProgress,
  NodePlan,
  RecoveryPlan,
} from '@kvorum/client';
import { splitProgressText } from '@kvorum/client/internal';
import type { NodeId } from '@kvorum/common';
import { METADATA_GROUP, nodeName } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';
import { alignColumns } from '../text/table.ts';
import { splitPlanLines } from './split-text.ts';

/** A longer list of moves is cut off; --json has all of them. */
const MOVES_SHOWN_MAX = 40;

/** `plannedCount` is the number of partitions that a split in progress aims at. */
export function planLines(request: ChangeRequest, plan: ChangePlan, plannedCount?: number): string[] {
  const { nodes, moves, split, majorityHosts, advice } = plan;
  if (request.type === 'cancel' && plannedCount !== undefined)
    return [`Plan: stop the split into ${plannedCount} partitions, and discard what the nodes have copied`, ''];
  if (split !== undefined) return splitPlanLines(split, nodes);
  const shift = ({ before, after }: NodePlan['replicas']): string =>
    before === after ? String(before) : `${before} -> ${after}`;
  const rows = nodes.map(({ id, address, zone = '-', replicas, leaders, action, down }) => [
    down ? `${nodeName(id)} (down)` : nodeName(id),
    address,
    zone,
    shift(replicas),
    shift(leaders),
    action === 'keep' ? '' : action,
  ]);
  return [
    `Plan: ${headline(request, moves)}`,
    '',
    ...alignColumns([['NODE', 'ADDRESS', 'ZONE', 'REPLICAS', 'LEADERS', 'CHANGE'], ...rows]),
    ...movesTable(['GROUP', 'MEMBERS', 'MOVE'], moves.map(moveCells)),
    '',
    ...warnings(nodes, moves).flatMap((warning) => [`Warning: ${warning}`, '']),
    ...hostWarningLines(majorityHosts),
    ...(advice === undefined ? [] : [`After this change, ${advice}.`, '']),
  ];
}

function headline(request: ChangeRequest, moves: readonly GroupMove[]): string {
  if (request.type === 'cancel') return 'stop the change in progress, and keep the moves that are complete';
  if (request.type === 'leaders') return `set the leaders to ${leadersWords(request)}`;
  const copies = moves.reduce((sum, { from, to }) => sum + without(to, from).length, 0);
  return `${pluralize(moves.length, 'move')}, ${pluralize(copies, 'replica')} to copy`;
}

export function leadersWords(request: Extract<ChangeRequest, { type: 'leaders' }>): string {
  return request.mode === 'single' && request.node !== undefined ? `single, preferring ${request.node}` : request.mode;
}

function warnings(nodes: readonly NodePlan[], moves: readonly GroupMove[]): string[] {
  const down = nodes.filter((node) => node.down && node.action === 'keep').map(({ id }) => id);
  const found: string[] = [];
  if (down.length > 0) {
    found.push(
      `this plan keeps ${pluralize(down.length, 'member')} that ${down.length === 1 ? 'is' : 'are'} down. After a permanent loss, run ` +
        `"kvorum cluster drain ${names(down)}" first, or as soon as enough nodes have been added.`,
    );
  }
  if (moves.some(({ to }) => to.length === 1))
    found.push('with one replica per group, losing a node loses its keys; see "kvorum cluster set replication".');
  return found;
}

function hostWarningLines(majorityHosts: readonly string[] | undefined): string[] {
  if (majorityHosts === undefined) return [];
  return [
    `Warning: this plan leaves the majority of some groups on one host, so the loss of host ${majorityHosts.join(' or ')} ` +
      'would cost a quorum. Add nodes on other hosts with "kvorum cluster add".',
    '',
  ];
}

export function recoveryLines(plan: RecoveryPlan): string[] {
  const { clusterId, lost, groups, spares = [], splitsInto, majorityHosts } = plan;
  const rows = groups.map(({ group, from, to, revision }) => {
    const ofKeys = revision === undefined ? 'ALL KEYS: no replica survives' : `writes after revision ${revision}`;
    return [String(group), names(from), names(to), group === METADATA_GROUP ? 'recent changes of the layout' : ofKeys];
  });
  return [
    `Plan: recover ${pluralize(groups.length, 'group')} of cluster ${clusterId} without a quorum`,
    '',
    ...lost.map(({ id, address }) => `${nodeName(id)} at ${address} does not answer, and is removed permanently.`),
    ...spares.map((address) => `The spare at ${address} becomes a member.`),
    '',
    ...alignColumns([['GROUP', 'MEMBERS', 'RESTARTS ON', 'MAY BE LOST'], ...rows]),
    '',
    ...hostWarningLines(majorityHosts),
    ...(splitsInto === undefined
      ? []
      : [
          `The split into ${splitsInto} partitions is completed, because the lost nodes may have committed it.`,
          'Partitions never merge.',
        ]),
    'All leases and locks end, and all watches are reset.',
    ...(groups.some(({ group }) => group !== METADATA_GROUP)
      ? ['Recent transactions across partitions may be torn: applied in some groups and lost in others.']
      : []),
    'Acknowledged writes may be lost, and this cannot be undone. If a node can be started again, start it instead.',
    'Make sure that the lost nodes are stopped: if they are only cut off, they keep serving their own clients.',
    '',
  ];
}

/** One line. `total` is the number of moves that the change has had. */
export function progressLine({ moves, split, blockedBy }: ChangeProgress, total: number): string {
  if (split !== undefined) return splitProgressText(split) + (blockedBy === undefined ? '' : `, blocked: ${blockedBy}`);
  if (total === 0) return blockedBy === undefined ? 'no replica has to move' : `blocked: ${blockedBy}`;
  const copying = moves.filter(({ state }) => state === 'copying');
  const bytes = copying.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0);
  const parts = [`${total - moves.length} of ${pluralize(total, 'move')} done`];
  if (blockedBy !== undefined) parts.push(`blocked: ${blockedBy}`);
  else if (copying.length > 0) parts.push(`copying ${pluralize(copying.length, 'group')}${received(bytes)}`);
  return parts.join(', ');
}

/** The moves in flight come first. */
export function progressTable(moves: readonly MoveProgress[]): string[] {
  const ordered = [...moves].sort((a, b) => Number(a.state === 'planned') - Number(b.state === 'planned'));
  const rows = ordered.map((move) => [
    ...moveCells(move),
    `${move.state}${received(move.copiedBytes)}${move.blockedBy === undefined ? '' : `, blocked: ${move.blockedBy}`}`,
  ]);
  return movesTable(['GROUP', 'MEMBERS', 'MOVE', 'STATE'], rows);
}

function movesTable(titles: readonly string[], rows: readonly string[][]): string[] {
  if (rows.length === 0) return [];
  const rest = rows.length > MOVES_SHOWN_MAX ? [`and ${rows.length - MOVES_SHOWN_MAX} more; --json lists all`] : [];
  return ['', ...alignColumns([titles, ...rows.slice(0, MOVES_SHOWN_MAX)]), ...rest];
}

function moveCells({ group, from, to }: GroupMove): string[] {
  const leaving = without(from, to).map((node) => `-${nodeName(node)}`);
  const joining = without(to, from).map((node) => `+${nodeName(node)}`);
  return [String(group), names(from), [...leaving, ...joining].join(' ')];
}

function received(bytes: number): string {
  return bytes === 0 ? '' : ` (${(bytes / 2 ** 20).toFixed(1)} MiB received)`;
}

function without(nodes: readonly NodeId[], others: readonly NodeId[]): NodeId[] {
  return nodes.filter((node) => !others.includes(node));
}

function names(nodes: readonly NodeId[]): string {
  return nodes.map(nodeName).join(' ');
}
