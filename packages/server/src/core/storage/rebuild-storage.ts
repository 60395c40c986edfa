import type { GroupId } from '@kvorum/common';
import type { NodeRecord } from './storage-ports.ts';

/** The port by which a node with a full disk or a damaged file discards its replicas, to fetch them again. @internal */
export interface RebuildStorage {
  /** How much state the disk could hold above its reserve if the replicas were erased. */
  readonly capacityBytes: number;
  /** Estimates the live data of each group. A group with little data may be missing. */
  estimateSizes(done: (sizes: ReadonlyMap<GroupId, number>) => void): void;
  /**
   * Until `erase` is done, all writes to the logs and states complete without effect, also those that wait for space.
   */
  abandonWrites(): void;
  /** Empties the logs and states and persists the records. After a crash, both have happened or neither has. */
  erase(records: readonly NodeRecord[], done: () => void, setsAside?: boolean): void;
  /** Deletes the files that `erase` has set aside, if there are any. */
  discardSetAside(): void;
}
