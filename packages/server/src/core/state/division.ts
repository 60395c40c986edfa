/** How one split divides one group among its heirs. Immutable. */
import type { GroupId, Routing } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { heirsOf } from '@kvorum/common/internal';
import type { Flush, StateRecord } from '../storage/record-span.ts';
import { Placement } from './placement.ts';

/** One of the groups that a cut starts. */
export interface Heir {
  readonly group: GroupId;
  readonly division: Division;
  /** The numbers of the records in the heir's shadow, by `tallyOf` (record-fates.ts). An absent tally is 0. */
  readonly tallies: ReadonlyMap<string, number>;
}

/** The flush of a state whose last entry is a cut. Its commit makes the shadows the states of the heirs. */
export interface CutFlush extends Flush {
  readonly cut: {
    /** The records that complete an heir's shadow, in any order. They replace records with the same keys. */
    recordsOf(heir: Heir): Iterable<StateRecord>;
  };
}

export function isCutFlush(flush: Flush): flush is CutFlush {
  return (flush as Partial<CutFlush>).cut !== undefined;
}

export class Division extends Placement {
  readonly parent: GroupId;
  /** The parent, and then its children. */
  readonly heirs: readonly GroupId[];

  /** `counts` include the one that this split gives. */
  constructor(parent: GroupId, routing: Routing, counts: Counts) {
    super(routing, counts);
    this.parent = parent;
    this.heirs = heirsOf(counts, { group: parent, splits: counts.length - 2 });
  }
}
