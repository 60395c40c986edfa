/**
 * Which members should lead a group, and the encoding of the setting that decides it. Stateless.
 *
 * Without `singleLeader`, each group prefers its first member. With it, all groups share one ranking of the nodes: the
 * preferred node, then the others by id, and last those that are leaving. Each group prefers its highest-ranked healthy
 * member. So one node leads all the groups that it hosts, and the next one does when that node fails.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { NodeId } from '../ids.ts';
import type { Layout, NodeLayout } from './layout.ts';

type SingleLeader = NonNullable<Layout['singleLeader']>;
type RankedLayout = Pick<Layout, 'nodes' | 'singleLeader'>;

/** All nodes in the order in which they become the single leader. @internal */
export function leaderRanking({ nodes, singleLeader }: RankedLayout): NodeId[] {
  const tierOf = ({ id, leaving }: NodeLayout): number => {
    if (leaving !== undefined) return 2;
    return id === singleLeader?.preferred ? 0 : 1;
  };
  return nodes.toSorted((a, b) => tierOf(a) - tierOf(b) || a.id - b.id).map(({ id }) => id);
}

/** The members of a group in order of preference as leader. @internal */
export function leaderOrder(layout: RankedLayout, members: readonly NodeId[]): readonly NodeId[] {
  if (layout.singleLeader === undefined) return members;
  return leaderRanking(layout).filter((node) => members.includes(node));
}

export function writeSingleLeader(writer: Writer, { preferred }: SingleLeader): void {
  writer.uint(preferred ?? 0);
}

export function readSingleLeader(reader: Reader): SingleLeader {
  const preferred = reader.uint();
  return preferred === 0 ? {} : { preferred };
}
