/**
 * The position of a watch. coordination/watch/cursor-text.ts turns it into text.
 */
import type { GroupId, Version } from '@kvorum/common';

/** How far the state of a group has been delivered. */
export interface Load {
  /** The revision from which changes are delivered. The state leaves out the keys that were written later. */
  readonly base: Version;
  /** Where the scan continues: empty for the start of the range, undefined once the scan is complete. */
  readonly next: Uint8Array | undefined;
  /** The highest revision of a page so far. The state is exact once the changes have been delivered up to here. */
  readonly until: Version;
}

export interface GroupPosition {
  readonly group: GroupId;
  /** All changes up to here have been delivered. Undefined while the starting point is unknown. */
  readonly revision: Version | undefined;
  /** The number of changes of the next revision that have been delivered too. */
  readonly skip: number;
  readonly load: Load | undefined;
}

export interface Cursor {
  readonly clusterId: string;
  /** True while `synced` is still to come. */
  readonly isLoading: boolean;
  readonly groups: readonly GroupPosition[];
}
