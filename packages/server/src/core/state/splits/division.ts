/** How one split divides one group among its heirs. Immutable. */
import type { GroupId, Routing } from '@kvorum/common';
import { groupOfHash, keyHash } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';
import { heirsOf } from '@kvorum/common/internal';
import type { Flush, StateRecord } from '../../storage/record-span.ts';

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

/** Which group has a key after a series of splits. A state has no layout that it could ask. */
export class Placement {
  readonly routing: Routing;
  readonly counts: Counts;
  readonly #partitions: number;
  readonly #formerCounts: Counts;

  constructor(routing: Routing, counts: Counts) {
    this.routing = routing;
    this.counts = counts;
    this.#partitions = counts.at(-1) as number;
    this.#formerCounts = counts.slice(0, -1);
  }

  /** The group that has the key between these offsets after the last split. */
  heirOf(key: Uint8Array, start = 0, end = key.length): GroupId {
    return groupOfHash(keyHash(this, key, start, end), this.#partitions, this.#formerCounts);
  }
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
