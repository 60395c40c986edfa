/**
 * The log command that divides a group among its heirs. It names the counts and the members, because a replica may
 * apply it under a much later layout. Stateless.
 *
 * Encoding: the counts, and a list of members for each child.
 */
import type { GroupId, GroupLayout, Layout, NodeId, Reader, Writer } from '@kvorum/common';
import { DecodeError, PARTITIONS_MAX } from '@kvorum/common';
import { countsOf, countsProblem, heirsOf, SPLITS_MAX } from '@kvorum/common/internal';
import { readMembers, writeMembers } from '@kvorum/consensus';

export interface CutCommand {
  readonly type: 'cut';
  /** Every count of partitions, including the one that this cut gives. */
  readonly counts: readonly number[];
  /** The members of each child's first configuration, in the order of the children. */
  readonly members: readonly (readonly NodeId[])[];
}

/** The next cut of a group that has made `splits` of the layout's splits, but not all. */
export function nextCut(layout: Layout, group: GroupId, splits: number): CutCommand {
  const counts = countsOf(layout).slice(0, splits + 2);
  const children = heirsOf(counts, { group, splits }).slice(1);
  const members = children.map((child) => (layout.groups[child] as GroupLayout).members);
  return { type: 'cut', counts, members };
}

export function writeCut(writer: Writer, { counts, members }: CutCommand): void {
  writeCounts(writer, counts);
  for (const each of members) writeMembers(writer, each);
}

export function readCut(reader: Reader): CutCommand {
  const counts = readCounts(reader);
  const factor = (counts.at(-1) as number) / (counts.at(-2) as number);
  const members = Array.from({ length: factor - 1 }, () => readMembers(reader));
  if (members.some(({ length }) => length === 0)) throw new DecodeError('a cut with a child that has no members');
  return { type: 'cut', counts, members };
}

export function writeCounts(writer: Writer, counts: readonly number[]): void {
  writer.list(counts, (w, count) => w.uint(count));
}

/** Throws a DecodeError unless one or more splits can give the counts. */
export function readCounts(reader: Reader): readonly number[] {
  const counts = reader.list(SPLITS_MAX + 1, (r) => r.uint(PARTITIONS_MAX));
  const problem = counts.length < 2 ? 'counts of partitions without a split' : countsProblem(counts);
  if (problem !== undefined) throw new DecodeError(problem);
  return counts;
}
