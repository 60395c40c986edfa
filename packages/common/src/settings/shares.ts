/**
 * The rule that makes a node's capacity independent of the count of partitions.
 *
 * A limit per partition is stated for twelve partitions. Fewer partitions divide the same total, and more partitions
 * each keep the stated limit. A split therefore lowers a share, and what exceeds the new share must stay valid.
 */

/** The count of partitions for which the limits per partition are stated. */
const STATED_PARTITIONS = 12;

/** The limit that applies to each of this many partitions. @internal */
export function shareOf(limit: number, partitions: number): number {
  return Math.max(limit, Math.floor((limit * STATED_PARTITIONS) / partitions));
}
