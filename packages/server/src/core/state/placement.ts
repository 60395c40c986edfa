/** Which group has a key after a series of splits. A state has no layout that it could ask. Immutable. */
import type { GroupId, Routing } from '@kvorum/common';
import { groupOfHash, keyHash } from '@kvorum/common';
import type { Counts } from '@kvorum/common/internal';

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
