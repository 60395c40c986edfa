/**
 * How splits relate groups to each other. docs/internals/splits.md has the context. Stateless.
 *
 * A split multiplies the _count_ of partitions, P, by a factor. It divides the hashes of each group g into that many
 * equal ranges, and range j becomes group `g + j * P`. The _parent_ thus keeps its id and its first range, and its
 * _children_ get the others. A parent and its children are the parent's _heirs_.
 */
import type { GroupId } from '../ids.ts';
import { PARTITIONS_MAX } from '../settings/limits.ts';
import type { Layout } from './layout.ts';

/** The largest factor of one split. @internal */
export const SPLIT_FACTOR_MAX = 16;
/** Each split at least doubles the count. @internal */
export const SPLITS_MAX = Math.log2(PARTITIONS_MAX);

/** Every count of partitions so far, oldest first, such as `[1, 4, 12]`. @internal */
export type Counts = readonly number[];

/** A group with the hashes that it had after this number of splits. @internal */
export interface GroupAddress {
  readonly group: GroupId;
  readonly splits: number;
}

/** A request or an address, which names the number of splits that routed it. @internal */
export interface Routed {
  readonly splits?: number | undefined;
}

type Counted = Pick<Layout, 'groups' | 'formerCounts'>;

/** The number of splits that the layout has committed. @internal */
export function splitsOf({ formerCounts }: Pick<Layout, 'formerCounts'>): number {
  return formerCounts === undefined ? 0 : formerCounts.length;
}

/** @internal */
export function addressOf(layout: Pick<Layout, 'formerCounts'>, group: GroupId): GroupAddress {
  return { group, splits: splitsOf(layout) };
}

/** @internal */
export function countsOf({ groups, formerCounts = [] }: Counted): Counts {
  return [...formerCounts, groups.length - 1];
}

/** The counts that the layout will have if the split in preparation commits; undefined if there is none. @internal */
export function plannedCountsOf(layout: Counted & Pick<Layout, 'goal'>): Counts | undefined {
  const partitions = layout.goal?.partitions;
  return partitions === undefined || partitions === layout.groups.length - 1
    ? undefined
    : [...countsOf(layout), partitions];
}

/**
 * Whether a split is in progress. A recovery also names the count in its goal, to await the cuts of finished splits,
 * but only a split goes on to a rebalance.
 *
 * @internal
 */
export function isSplitting({ goal }: Pick<Layout, 'goal'>): boolean {
  return goal?.partitions !== undefined && goal.rebalance;
}

/**
 * Adds the children of a split, by default of the one in preparation. Each one rotates its parent's members, to spread
 * the leaders. A single leader stays only if an operator chose it.
 *
 * @internal
 */
export function commitSplit(layout: Layout, count = plannedCountsOf(layout)?.at(-1)): Layout {
  if (count === undefined) return layout;
  const parents = layout.groups.slice(1);
  const groups = [...layout.groups];
  for (let range = 1; range < count / parents.length; range += 1) {
    for (const { members, protocol } of parents) {
      const first = range % members.length;
      const rotated = [...members.slice(first), ...members.slice(0, first)];
      groups.push({ id: groups.length, members: rotated, protocol, configuration: 1 });
    }
  }
  const { singleLeader, ...even } = layout;
  return { ...(singleLeader?.isDefault ? even : layout), groups, formerCounts: countsOf(layout) };
}

/** The layout with only its first splits, so that it routes keys as it did then. @internal */
export function layoutAfter<Each extends Counted>(layout: Each, splits: number): Each {
  const count = layout.formerCounts?.[splits];
  if (count === undefined) return layout;
  const formerCounts = splits === 0 ? undefined : layout.formerCounts?.slice(0, splits);
  return { ...layout, groups: layout.groups.slice(0, count + 1), formerCounts };
}

/** The layout as it routed the request. A layout that lacks one of the request's splits stays as it is. @internal */
export function layoutOfRequest<Each extends Counted>(layout: Each, { splits = 0 }: Routed): Each {
  return layoutAfter(layout, splits);
}

/** The groups that hold the hashes of the address under the last count, in the order of their ids. @internal */
export function heirsOf(counts: Counts, { group, splits }: GroupAddress): GroupId[] {
  const step = counts[splits] as number;
  return Array.from({ length: (counts.at(-1) as number) / step }, (_, at) => group + at * step);
}

/** The group that held this group's hashes after that number of splits. It may be the group itself. @internal */
export function ancestorOf(counts: Counts, group: GroupId, splits: number): GroupId {
  return 1 + ((group - 1) % (counts[splits] as number));
}

/** The groups that have held this group's hashes, under each count. The last is the group itself. @internal */
export function lineageOf(layout: Counted, group: GroupId): GroupId[] {
  return countsOf(layout).map((_, splits, counts) => ancestorOf(counts, group, splits));
}

/** The number of splits after which the group first existed. @internal */
export function firstSplitsOf(counts: Counts, group: GroupId): number {
  return counts.findIndex((count) => group <= count);
}

/** Returns why these cannot be the counts of a cluster, or undefined if they can. @internal */
export function countsProblem(counts: Counts): string | undefined {
  const factors = counts.slice(1).map((count, at) => count / (counts[at] as number));
  const isValid = factors.every((factor) => Number.isInteger(factor) && factor > 1 && factor <= SPLIT_FACTOR_MAX);
  return isValid ? undefined : `the counts of partitions ${counts.join(', ')}, which no splits can give`;
}

/** The disk space that a split by this factor takes on a node with these `splitNeeds` in its status. @internal */
export function splitBytes(needs: { readonly bytes: number; readonly commonBytes: number }, factor: number): number {
  return needs.bytes + (factor - 1) * needs.commonBytes;
}
