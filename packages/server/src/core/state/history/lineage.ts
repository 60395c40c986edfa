/**
 * What the history of a group knows of the splits that the group or its ancestors have passed. Stateless.
 *
 * 1. The segments stay with the parent, and so hold keys of other groups. Every reader filters them by hash.
 * 2. A child continues its parent's segment numbers, so a position in the parent's history is valid in every heir.
 * 3. A child _inherits_ the earlier changes, and refers its readers to the parent for them. The inheritance counts as
 *    the child's oldest span: it ends as soon as the child drops anything, so the history never has a hole.
 * 4. The group's share of the budget follows the count under which its oldest span began. Otherwise a cut would trim
 *    most of the parent's history.
 *
 * Stored form (the end of the summary, from the first split on): the routing, the first segment after each split, and
 * the inheritance, if there is one.
 */
import type { Reader, Routing, Writer } from '@kvorum/common';
import type { Counts, InheritedHistory } from '@kvorum/common/internal';
import { readInheritedHistory, SPLITS_MAX, writeInheritedHistory } from '@kvorum/common/internal';

export interface Lineage {
  readonly routing: Routing;
  /**
   * For each split, the number of the first segment that began after it. A group that a recovery has restarted empty
   * lacks the splits before that.
   */
  readonly firstSegments: readonly number[];
  inherited: InheritedHistory | undefined;
}

/** The count of partitions under which the segment began. `counts` are the group's own. */
export function countAt({ firstSegments }: Lineage, counts: Counts, segment: number): number {
  const laterSplits = firstSegments.filter((first) => segment < first).length;
  return counts.at(-1 - laterSplits) as number;
}

export function writeLineage(writer: Writer, { routing, firstSegments, inherited }: Lineage): void {
  writer.bool(routing === 'tag');
  writer.list(firstSegments, (w, segment) => w.uint(segment));
  writer.bool(inherited !== undefined);
  if (inherited !== undefined) writeInheritedHistory(writer, inherited);
}

export function readLineage(reader: Reader): Lineage {
  return {
    routing: reader.bool() ? 'tag' : 'key',
    firstSegments: reader.list(SPLITS_MAX, (r) => r.uint()),
    inherited: reader.bool() ? readInheritedHistory(reader) : undefined,
  };
}
