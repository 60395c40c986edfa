/**
 * The fields that layout format 3 appends to format 2: zones, configurations, and the change in progress. Format 4 also
 * appends the removed nodes. Stateless.
 *
 * Invariant: an absent field is encoded as zero or as empty text and is absent again after decoding, so equal layouts
 * have equal bytes.
 *
 * The fields, in order:
 * - Per node: the zone, and any reason for leaving (`drained`, `dead` or `lost`).
 * - Per group: the configuration number, the move (`planned`, `copying` or `cancelled`, and its members), and the
 *   revision and source of a recovery.
 * - The number of founders, and the highest node id ever assigned.
 * - The goal of the change in progress: whether to rebalance, and the replication factor.
 * - Why the last change failed.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { readKind } from '../encoding/fields.ts';
import { NODES_MAX, ZONE_BYTES_MAX } from '../settings/limits.ts';
import type { GroupLayout, Layout, NodeLayout, RemovedNode } from './layout.ts';
import { EPOCH_MAX } from './layout.ts';

export const NAME_BYTES_MAX = 64;
const FAILURE_BYTES_MAX = 1024;

const removalReasons = ['drained', 'dead', 'lost'] as const;
const leavingKinds = ['none', ...removalReasons] as const;
const moveKinds = ['none', 'planned', 'copying', 'cancelled'] as const;

export function hasExtension({ nodeIds, goal, failure, nodes, groups }: Layout): boolean {
  return (
    (nodeIds ?? goal ?? failure) !== undefined ||
    nodes.some(({ zone, leaving }) => (zone ?? leaving) !== undefined) ||
    groups.some(({ configuration, move, recovery }) => (configuration ?? move ?? recovery) !== undefined)
  );
}

export function writeExtension(writer: Writer, { nodeIds, goal, failure, nodes, groups }: Layout): void {
  for (const { zone, leaving } of nodes) writer.text(zone ?? '').u8(leavingKinds.indexOf(leaving ?? 'none'));
  for (const { configuration, move, recovery } of groups) {
    writer.uint(configuration ?? 0, EPOCH_MAX).u8(moveKinds.indexOf(move?.state ?? 'none'));
    if (move !== undefined) writer.list(move.members, (w, member) => w.uint(member));
    writer.bool(recovery !== undefined);
    if (recovery !== undefined) writer.uint(recovery.revision).uint(recovery.source ?? 0);
  }
  writer.bool(nodeIds !== undefined);
  if (nodeIds !== undefined) writer.uint(nodeIds.founders).uint(nodeIds.last);
  writer.bool(goal !== undefined);
  if (goal !== undefined) writer.bool(goal.rebalance).uint(goal.replication ?? 0);
  writer.text(failure ?? '');
}

export function readExtension(reader: Reader, base: Layout): Layout {
  const nodes = base.nodes.map((node) => readNode(reader, node));
  const groups = base.groups.map((group) => readGroup(reader, group));
  const nodeIds = reader.bool() && { founders: reader.uint(NODES_MAX), last: reader.uint() };
  const goal = reader.bool() && { rebalance: reader.bool(), ...field('replication', reader.uint(NODES_MAX)) };
  const failure = field('failure', reader.text(FAILURE_BYTES_MAX));
  return { ...base, nodes, groups, ...field('nodeIds', nodeIds), ...field('goal', goal), ...failure };
}

export function writeRemoved(writer: Writer, removed: readonly RemovedNode[]): void {
  writer.list(removed, (w, { instance, reason }) => w.text(instance).u8(removalReasons.indexOf(reason)));
}

export function readRemoved(reader: Reader): RemovedNode[] {
  return reader.list(NODES_MAX, (r) => ({ instance: r.text(NAME_BYTES_MAX), reason: readKind(r, removalReasons) }));
}

function readNode(reader: Reader, node: NodeLayout): NodeLayout {
  const zone = field('zone', reader.text(ZONE_BYTES_MAX));
  const leaving = readKind(reader, leavingKinds);
  return { ...node, ...zone, ...(leaving !== 'none' && { leaving }) };
}

function readGroup(reader: Reader, group: GroupLayout): GroupLayout {
  const configuration = field('configuration', reader.uint(EPOCH_MAX));
  const state = readKind(reader, moveKinds);
  const move = state !== 'none' && { members: reader.list(NODES_MAX, (r) => r.uint()), state };
  const recovery = reader.bool() && { revision: reader.uint(), ...field('source', reader.uint()) };
  return { ...group, ...configuration, ...field('move', move), ...field('recovery', recovery) };
}

/** An object with this one field, or an empty one if the value stands for an absent field. */
function field<Name extends string, T>(name: Name, value: T | false): Partial<Record<Name, T>> {
  const isAbsent = value === false || value === 0 || value === '';
  return isAbsent ? {} : ({ [name]: value } as Record<Name, T>);
}
