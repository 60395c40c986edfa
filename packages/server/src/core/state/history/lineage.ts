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
 * Stored form (the end of the summary, from the first split on): the routing, the counts, the first segment after each
 * split, and the inheritance, if there is one.
 */
import type { GroupId, Reader, Routing, Writer } from '@kvorum/common';
import { DecodeError, groupOfHash, keyHash, PARTITIONS_MAX } from '@kvorum/common';
import type { Counts, InheritedHistory } from '@kvorum/common/internal';
import { countsProblem, readInheritedHistory, SPLITS_MAX, writeInheritedHistory } from '@kvorum/common/internal';

export interface Lineage {
  readonly routing: Routing;
  readonly partitions: number;
  readonly formerCounts: Counts;
  /** For each former count, the number of the first segment that began after its split. */
  readonly firstSegments: readonly number[];
  inherited: InheritedHistory | undefined;
}

/** The group that has the key between these offsets since the last split. */
export function heirOfKey(lineage: Lineage, key: Uint8Array, start?: number, end?: number): GroupId {
  return groupOfHash(keyHash(lineage, key, start, end), lineage.partitions, lineage.formerCounts);
}

/** The count of partitions under which the segment began. */
export function countAt({ partitions, formerCounts, firstSegments }: Lineage, segment: number): number {
  return formerCounts.find((_, split) => segment < (firstSegments[split] ?? 0)) ?? partitions;
}

export function writeLineage(writer: Writer, lineage: Lineage): void {
  const { routing, partitions, formerCounts, firstSegments, inherited } = lineage;
  writer.bool(routing === 'tag').uint(partitions);
  writer.list(formerCounts, (w, count) => w.uint(count));
  writer.list(firstSegments, (w, segment) => w.uint(segment));
  writer.bool(inherited !== undefined);
  if (inherited !== undefined) writeInheritedHistory(writer, inherited);
}

export function readLineage(reader: Reader): Lineage {
  const lineage: Lineage = {
    routing: reader.bool() ? 'tag' : 'key',
    partitions: reader.uint(PARTITIONS_MAX),
    formerCounts: reader.list(SPLITS_MAX, (r) => r.uint(PARTITIONS_MAX)),
    firstSegments: reader.list(SPLITS_MAX, (r) => r.uint()),
    inherited: reader.bool() ? readInheritedHistory(reader) : undefined,
  };
  const problem = countsProblem([...lineage.formerCounts, lineage.partitions]);
  if (problem !== undefined) throw new DecodeError(`it has ${problem}`);
  return lineage;
}
