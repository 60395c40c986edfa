/** Lists the keys of a damaged tree, for a salvage. Stateless. */
import type { KeyRange } from '@kvorum/common';
import { merged } from './sorted-table.ts';
import type { TreeVersion } from './tree-version.ts';

/**
 * Yields the live keys of the intact blocks in order, and reports the range of each corrupt block. It yields no values,
 * because a corrupt block may have replaced or deleted them. `get` throws for such a key.
 */
export function* survivingKeys(
  { recent, tables }: TreeVersion,
  range: KeyRange,
  onLost: (range: KeyRange) => void,
): Iterable<Uint8Array> {
  const sources = [
    ...recent.map((block) => block.inOrder(range, false)),
    ...tables.map((table) => table.intactRecords(range, onLost)),
  ];
  for (const record of merged(sources, false)) if (!record.isRemoved) yield record.key;
}
