/**
 * Encodes and decodes layouts, for frames and records alike. Stateless.
 *
 * Invariant: a layout is written in the lowest format that holds it, so the binaries of cluster version 1 read theirs.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError, OtherFormat } from '../encoding/codec.ts';
import type { Address, GroupId, NodeId } from '../ids.ts';
import { isHost } from '../ids.ts';
import { NODES_MAX, PARTITIONS_MAX } from '../settings/limits.ts';
import {
  hasExtension,
  NAME_BYTES_MAX,
  readExtension,
  readRemoved,
  writeExtension,
  writeRemoved,
} from './layout-extension.ts';
import type { Layout, Routing } from './layout.ts';
import { EPOCH_MAX } from './layout.ts';
import { readSingleLeader, writeSingleLeader } from './leader-order.ts';
import { readQuotas, writeQuotas } from './quotas.ts';
import { countsOf, countsProblem, plannedCountsOf, SPLITS_MAX } from './splits.ts';

const UNVERSIONED_FORMAT = 1;
/** Adds the cluster version. */
const VERSIONED_FORMAT = 2;
/** Adds the fields of layout-extension.ts. */
const EXTENDED_FORMAT = 3;
/** Adds the removed nodes. */
const REMOVED_FORMAT = 4;
/** Adds the quotas. */
const QUOTAS_FORMAT = 5;
/** Adds the single leader. */
const SINGLE_LEADER_FORMAT = 6;
/** The newest format. It adds the kind of leaders, the former counts and the goal of a split. */
const LAYOUT_FORMAT = 7;

const routings: readonly Routing[] = ['key', 'tag'];
const leaderKinds = ['even', 'chosen-single', 'default-single'] as const;
type LeaderKind = (typeof leaderKinds)[number];

export function writeAddress(writer: Writer, address: Address): void {
  writer.text(address.host).uint(address.port);
}

export function readAddress(reader: Reader): Address {
  const address = { host: reader.text(255), port: reader.uint(65535) };
  if (!isHost(address.host) || address.port === 0) throw new DecodeError('invalid address');
  return address;
}

export function writeLayout(writer: Writer, layout: Layout): void {
  const format = formatOf(layout);
  writer.u8(format);
  if (layout.clusterVersion !== undefined) writer.uint(layout.clusterVersion);
  writer.text(layout.clusterId).uint(layout.epoch, EPOCH_MAX).u8(routings.indexOf(layout.routing));
  writer.list(layout.nodes, (w, node) => {
    w.uint(node.id);
    writeAddress(w, node.address);
    w.text(node.instance);
  });
  writer.list(layout.groups, (w, group) => {
    w.uint(group.id)
      .text(group.protocol)
      .list(group.members, (inner, member) => inner.uint(member));
  });
  if (format >= EXTENDED_FORMAT) writeExtension(writer, layout);
  if (format >= REMOVED_FORMAT) writeRemoved(writer, layout.removed ?? []);
  if (format >= QUOTAS_FORMAT) writeQuotas(writer, layout.quotas ?? []);
  const leaders = leaderKindOf(layout);
  if (format === LAYOUT_FORMAT) writer.u8(leaderKinds.indexOf(leaders));
  if (format >= SINGLE_LEADER_FORMAT && leaders === 'chosen-single')
    writeSingleLeader(writer, layout.singleLeader ?? {});
  if (format === LAYOUT_FORMAT)
    writer.list(layout.formerCounts ?? [], (w, count) => w.uint(count)).uint(layout.goal?.partitions ?? 0);
}

function leaderKindOf({ singleLeader }: Layout): LeaderKind {
  if (singleLeader === undefined) return 'even';
  return singleLeader.isDefault ? 'default-single' : 'chosen-single';
}

function formatOf(layout: Layout): number {
  if (layout.clusterVersion === undefined) return UNVERSIONED_FORMAT;
  if ((layout.formerCounts ?? layout.goal?.partitions) !== undefined) return LAYOUT_FORMAT;
  if (layout.singleLeader !== undefined) return layout.singleLeader.isDefault ? LAYOUT_FORMAT : SINGLE_LEADER_FORMAT;
  if (layout.quotas !== undefined) return QUOTAS_FORMAT;
  if (layout.removed !== undefined) return REMOVED_FORMAT;
  return hasExtension(layout) ? EXTENDED_FORMAT : VERSIONED_FORMAT;
}

/** Decodes a layout. Throws a DecodeError if the input is malformed or describes an invalid layout. */
export function readLayout(reader: Reader): Layout {
  const format = reader.u8();
  if (format < UNVERSIONED_FORMAT || format > LAYOUT_FORMAT) throw new OtherFormat('a layout', format, LAYOUT_FORMAT);
  const versioned = format >= VERSIONED_FORMAT && { clusterVersion: reader.uint() };
  const clusterId = reader.text(NAME_BYTES_MAX);
  const epoch = reader.uint(EPOCH_MAX);
  const routing = routings[reader.u8()];
  if (routing === undefined) throw new DecodeError('a layout with an unknown routing');
  const base: Layout = {
    clusterId,
    epoch,
    ...versioned,
    routing,
    nodes: reader.list(NODES_MAX, (r) => ({ id: r.uint(), address: readAddress(r), instance: r.text(NAME_BYTES_MAX) })),
    groups: reader.list(PARTITIONS_MAX + 1, (r) => ({
      id: r.uint(PARTITIONS_MAX),
      protocol: r.text(NAME_BYTES_MAX),
      members: r.list(NODES_MAX, (inner) => inner.uint()),
    })),
  };
  const extended = format >= EXTENDED_FORMAT ? readExtension(reader, base) : base;
  const removed = format >= REMOVED_FORMAT ? readRemoved(reader) : [];
  const unlimited = format === REMOVED_FORMAT || removed.length > 0 ? { ...extended, removed } : extended;
  const quotas = format >= QUOTAS_FORMAT ? readQuotas(reader) : [];
  const limited = format === QUOTAS_FORMAT || quotas.length > 0 ? { ...unlimited, quotas } : unlimited;
  const singleLeader = format >= SINGLE_LEADER_FORMAT ? readLeaders(reader, format) : undefined;
  const led = singleLeader === undefined ? limited : { ...limited, singleLeader };
  const layout = format === LAYOUT_FORMAT ? readSplits(reader, led) : led;
  const problem = layoutProblem(layout);
  if (problem !== undefined) throw new DecodeError(problem);
  return layout;
}

function readLeaders(reader: Reader, format: number): Layout['singleLeader'] {
  const kind = format === SINGLE_LEADER_FORMAT ? 'chosen-single' : leaderKinds[reader.u8()];
  if (kind === undefined) throw new DecodeError('a layout with an unknown kind of leaders');
  if (kind === 'even') return undefined;
  return kind === 'default-single' ? { isDefault: true } : readSingleLeader(reader);
}

function readSplits(reader: Reader, base: Layout): Layout {
  const formerCounts = reader.list(SPLITS_MAX, (r) => r.uint(PARTITIONS_MAX));
  const split = formerCounts.length === 0 ? base : { ...base, formerCounts };
  const partitions = reader.uint(PARTITIONS_MAX);
  if (partitions === 0) return split;
  if (base.goal === undefined) throw new DecodeError('a layout with a split, but without a goal');
  return { ...split, goal: { ...base.goal, partitions } };
}

/** Returns the reason why a decoded layout is invalid, or undefined if it is valid. */
function layoutProblem(layout: Layout): string | undefined {
  const { clusterVersion, nodes, groups } = layout;
  // eslint-disable-next-line no-restricted-syntax -- This validates the number, and gates no feature.
  if (clusterVersion !== undefined && clusterVersion < 2)
    return `a layout of format 2 with cluster version ${clusterVersion}`;
  const ids = new Set(nodes.map((node) => node.id));
  if (ids.size !== nodes.length || ids.has(0)) return 'a layout with missing or duplicate node IDs';
  if (groups.length < 2) return 'a layout without a data group';
  for (const [place, { id, members, move }] of groups.entries()) {
    if (id !== place) return `a layout with group ${id} at index ${place}`;
    const problem = membersProblem(id, members, ids) ?? (move && membersProblem(id, move.members, ids));
    if (problem !== undefined) return problem;
  }
  const problem = countsProblem(plannedCountsOf(layout) ?? countsOf(layout));
  return problem && `a layout with ${problem}`;
}

function membersProblem(id: GroupId, members: readonly NodeId[], ids: ReadonlySet<NodeId>): string | undefined {
  if (members.length === 0) return `a layout whose group ${id} has no member`;
  if (new Set(members).size !== members.length) return `a layout whose group ${id} lists a member twice`;
  const stranger = members.find((member) => !ids.has(member));
  if (stranger !== undefined)
    return `a layout whose group ${id} has the member ${stranger}, which is not one of its nodes`;
  return undefined;
}
