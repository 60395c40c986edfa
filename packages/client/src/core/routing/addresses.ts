/**
 * The addresses of groups. An address names a group together with the splits of the layout that listed it, so a call
 * that walks over groups cannot miss the keys that a split has moved. Stateless.
 */
import type { GroupId, Layout } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import type { Counts, GroupAddress } from '@kvorum/common/internal';
import { addressOf, countsOf, dataGroups, heirsOf } from '@kvorum/common/internal';

/** @internal */
export function addressOfKey(layout: Layout, key: Uint8Array): GroupAddress {
  return addressOf(layout, groupOfKey(layout, key));
}

/** @internal */
export function addressesOf(layout: Layout, groups: readonly GroupId[] = dataGroups(layout)): GroupAddress[] {
  return groups.map((group) => addressOf(layout, group));
}

/** Ends a call whose address a split has outdated. The call never ran, and the client has the new layout. @internal */
export class GroupSplitError extends KvorumError {
  readonly counts: Counts;

  constructor(layout: Layout) {
    super(
      'wrong-group',
      `the cluster was split into ${layout.groups.length - 1} partitions during the call; repeat it`,
    );
    this.counts = countsOf(layout);
  }
}

/** Returns the groups in which a call continues after it has failed at `address`. Throws any other error. @internal */
export function heirsAfter(error: unknown, address: GroupAddress): GroupAddress[] {
  if (!(error instanceof GroupSplitError)) throw error;
  const splits = error.counts.length - 1;
  if (splits <= address.splits) throw error;
  return heirsOf(error.counts, address).map((group) => ({ group, splits }));
}
