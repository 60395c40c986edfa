/**
 * Establishes that a set of nodes belongs to one cluster and contains a majority of each partition's group.
 */
import { formatAddress, nodeName } from '@kvorum/common';
import { ClusterNeverFormed, MigrationError } from './errors.ts';
import type { Group, Layout } from './legacy/records.ts';
import type { NodeRecords } from './legacy/stored-log.ts';
import type { LmdbFile } from './lmdb/lmdb-file.ts';

export interface StoppedNode extends NodeRecords {
  readonly directory: string;
  readonly log: LmdbFile;
  readonly state: LmdbFile;
}

export interface StoppedCluster {
  readonly clusterId: string;
  /** Excludes the metadata group, which holds no user keys. */
  readonly groups: readonly { readonly id: number; readonly nodes: readonly StoppedNode[] }[];
}

export function assembleCluster(nodes: readonly StoppedNode[]): StoppedCluster {
  checkOneCluster(nodes);
  checkDistinct(nodes);
  const [layout] = nodes.flatMap((node) => node.layout ?? []).sort((a, b) => b.epoch - a.epoch);
  if (layout === undefined) {
    throw new ClusterNeverFormed(
      'these nodes never joined a cluster and hold no keys; name the directories of its members, or start with empty ones',
    );
  }
  const groups = layout.groups.slice(1).map((group) => ({ id: group.id, nodes: majorityOf(group, layout, nodes) }));
  return { clusterId: layout.clusterId, groups };
}

function checkOneCluster(nodes: readonly StoppedNode[]): void {
  const clusterOf = ({ layout, identity }: StoppedNode): string => layout?.clusterId ?? identity?.clusterId ?? '';
  const joined = nodes.filter((node) => clusterOf(node) !== '');
  if (new Set(joined.map(clusterOf)).size <= 1) return;
  const list = joined.map((node) => `${node.directory} to ${clusterOf(node)}`).join(', ');
  throw new MigrationError(`the directories belong to different clusters (${list}); migrate one cluster at a time`);
}

function checkDistinct(nodes: readonly StoppedNode[]): void {
  const seen = new Map<string, string>();
  for (const { identity, directory } of nodes) {
    if (identity === undefined) continue;
    const other = seen.get(identity.instance);
    if (other !== undefined) {
      throw new MigrationError(
        `${other} and ${directory} are the same node, ${nodeName(identity.node)}; name each node once, by its latest copy`,
      );
    }
    seen.set(identity.instance, directory);
  }
}

function majorityOf(group: Group, layout: Layout, nodes: readonly StoppedNode[]): StoppedNode[] {
  const present: StoppedNode[] = [];
  const absent: string[] = [];
  for (const member of layout.nodes.filter(({ id }) => group.members.includes(id))) {
    const node = nodes.find(({ identity }) => identity?.instance === member.instance);
    if (node === undefined) absent.push(`${nodeName(member.id)} (${formatAddress(member)})`);
    else present.push(node);
  }
  const needed = Math.floor(group.members.length / 2) + 1;
  if (present.length >= needed) return present;
  throw new MigrationError(
    `too few directories: group ${group.id} needs a majority, ${needed} of its ${group.members.length} members, ` +
      `or acknowledged writes could be lost; add ${needed - present.length} more. Missing: ${absent.join(', ')}`,
  );
}
