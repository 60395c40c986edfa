/**
 * The layout: which nodes there are, which of them hold which partition, what protocol each group runs, and how a key finds
 * its group. A value of the metadata group; every node and client caches it by its epoch.
 */
import type { Reader, Writer } from '../codec.ts';
import { DecodeError, OtherFormat } from '../codec.ts';
import type { Address, GroupId, NodeId } from '../ids.ts';
import { isHost } from '../ids.ts';
import { NODES_MAX, PARTITIONS_MAX } from '../limits.ts';
import { murmur3 } from './key-hash.ts';

export interface GroupLayout {
  readonly id: GroupId;
  /** In order of preference as leader: the first has the highest priority in an election. */
  readonly members: readonly NodeId[];
  /** What the members run to agree, such as "sequence-paxos". */
  readonly protocol: string;
}

export interface NodeLayout {
  readonly id: NodeId;
  readonly address: Address;
  /** Names the node's data directory, for good: how a node that comes back is recognised. */
  readonly instance: string;
}

/**
 * What of a key decides its group. `tag`: what stands between its first "{" and the next "}", if there is anything, else
 * the whole key; so keys with the same tag are in one group. `key`: always the whole key. Fixed when the cluster is formed.
 */
export type Routing = 'key' | 'tag';

export interface Layout {
  readonly clusterId: string;
  /** Grows with every change; who has the higher one is right. */
  readonly epoch: number;
  /** Decides which log commands and disk formats the nodes may use, and only grows. Absent in version 1. */
  readonly clusterVersion?: number;
  readonly routing: Routing;
  readonly nodes: readonly NodeLayout[];
  /** The metadata group first, then one group for each partition, in order. */
  readonly groups: readonly GroupLayout[];
}

/** Format 2 adds the cluster version. A layout without one keeps format 1, which the binaries of cluster version 1 read. */
const LAYOUT_FORMAT = 2;
const UNVERSIONED_FORMAT = 1;
/** Epochs up to here are read, and none above it is made. */
export const EPOCH_MAX = 2 ** 48;
const NAME_BYTES_MAX = 64;

const routings: readonly Routing[] = ['key', 'tag'];

const BRACE_OPEN = 0x7b;
const BRACE_CLOSE = 0x7d;

/** The part of a key that decides its group under `tag` routing: Redis Cluster's hash tags. */
export function routingTag(key: Uint8Array): Uint8Array {
  // Keys are short: a loop is faster than two calls of indexOf.
  let open = 0;
  while (open < key.length && key[open] !== BRACE_OPEN) open += 1;
  let close = open + 1;
  while (close < key.length && key[close] !== BRACE_CLOSE) close += 1;
  return close >= key.length || close === open + 1 ? key : key.subarray(open + 1, close);
}

/** The group that holds the key between these places: the hash scaled to the number of partitions, so that all of its bits count. */
export function groupOfKey(
  layout: Pick<Layout, 'routing' | 'groups'>,
  key: Uint8Array,
  start = 0,
  end = key.length,
): GroupId {
  return groupOfHash(keyHash(layout, key, start, end), layout.groups.length - 1);
}

/** The hash of what decides the group of a key. */
export function keyHash({ routing }: Pick<Layout, 'routing'>, key: Uint8Array, start = 0, end = key.length): number {
  if (routing === 'tag')
    for (let at = start; at < end; at += 1)
      if (key[at] === BRACE_OPEN) return murmur3(routingTag(key.subarray(start, end)));
  return murmur3(key, 0, start, end);
}

/** As {@link groupOfKey}, from a 32-bit hash and the number of partitions. */
export function groupOfHash(hash: number, partitions: number): GroupId {
  return 1 + Math.floor((hash / 2 ** 32) * partitions);
}

/** @internal */
export function clusterVersionOf(layout: Layout): number {
  return layout.clusterVersion ?? 1;
}

export function writeAddress(writer: Writer, address: Address): void {
  writer.text(address.host).uint(address.port);
}

export function readAddress(reader: Reader): Address {
  const address = { host: reader.text(255), port: reader.uint(65535) };
  if (!isHost(address.host) || address.port === 0) throw new DecodeError('invalid address');
  return address;
}

export function writeLayout(writer: Writer, layout: Layout): void {
  if (layout.clusterVersion === undefined) writer.u8(UNVERSIONED_FORMAT);
  else writer.u8(LAYOUT_FORMAT).uint(layout.clusterVersion);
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
}

/** Throws a DecodeError for what is no layout, or not one that a cluster can have. */
export function readLayout(reader: Reader): Layout {
  const format = reader.u8();
  if (format !== LAYOUT_FORMAT && format !== UNVERSIONED_FORMAT)
    throw new OtherFormat('a layout', format, LAYOUT_FORMAT);
  const versioned = format === LAYOUT_FORMAT && { clusterVersion: reader.uint() };
  const clusterId = reader.text(NAME_BYTES_MAX);
  const epoch = reader.uint(EPOCH_MAX);
  const routing = routings[reader.u8()];
  if (routing === undefined) throw new DecodeError('a layout with an unknown routing');
  const layout: Layout = {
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
  const problem = layoutProblem(layout);
  if (problem !== undefined) throw new DecodeError(problem);
  return layout;
}

/** What is wrong with a layout, whoever made it; undefined for nothing. */
function layoutProblem({ clusterVersion, nodes, groups }: Layout): string | undefined {
  if (clusterVersion !== undefined && clusterVersion < 2)
    return `a layout of format 2 with cluster version ${clusterVersion}`;
  const ids = new Set(nodes.map((node) => node.id));
  if (ids.size !== nodes.length || ids.has(0)) return 'a layout with missing or duplicate node IDs';
  if (groups.length < 2) return 'a layout without a data group';
  for (const [place, { id, members }] of groups.entries()) {
    if (id !== place) return `a layout with group ${id} at index ${place}`;
    if (members.length === 0) return `a layout whose group ${id} has no member`;
    if (new Set(members).size !== members.length) return `a layout whose group ${id} lists a member twice`;
    const stranger = members.find((member) => !ids.has(member));
    if (stranger !== undefined)
      return `a layout whose group ${id} has the member ${stranger}, which is not one of its nodes`;
  }
  return undefined;
}
