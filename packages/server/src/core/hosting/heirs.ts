/**
 * Decides when a node opens the children of its replicas, and when a replica may skip a cut with a replica snapshot.
 *
 * 1. A group without a state is not opened while this node's replica of an ancestor still holds its keys, because the
 *    cut will give it one.
 * 2. If a replica snapshot takes the ancestor past the cut instead, the group is opened empty. It is then in
 *    configuration 0, which no child ever has, so it cannot vote until it has fetched a snapshot of its own.
 * 3. Until every child has had a leader, only the parent's majority vouches for the children's keys. A parent that is
 *    _overtaken_, because it needs a snapshot from after the cut, therefore keeps its state and log until this node has
 *    fetched the children. Otherwise a single node could be left with them.
 * 4. An overtaken parent may still get to its cut, if the node with the children is lost. The cut then replaces the
 *    children that are still empty.
 *
 * State: the overtaken parents. It is volatile: the next snapshot finds them again.
 */
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { hostsOf } from '@kvorum/common';
import { ancestorOf, countsOf, firstSplitsOf, heirsOf, splitsOf } from '@kvorum/common/internal';
import { hasCommittedSplit } from '../layout/split.ts';
import { storedApplied } from '../state/group-state.ts';
import { storedSplits } from '../state/stored-counts.ts';
import type { AppliedStateStorage } from '../storage/storage-ports.ts';
import { mark } from '../support/marks.ts';
import type { GroupReplica } from '../replication/group-replica.ts';

export interface HeirsHost {
  readonly self: NodeId;
  layout(): Layout;
  /** Opens the groups that no longer await a cut. */
  openMissing(): void;
  /** Closes the group's replica if it is open and has no state. */
  closeIfEmpty(group: GroupId): void;
}

export class Heirs {
  readonly #storage: AppliedStateStorage;
  readonly #host: HeirsHost;
  readonly #overtaken = new Set<GroupId>();

  constructor(storage: AppliedStateStorage, host: HeirsHost) {
    this.#storage = storage;
    this.#host = host;
  }

  /** Rules 1 to 3. */
  awaitsCut(group: GroupId): boolean {
    const counts = countsOf(this.#host.layout());
    for (let splits = 0; splits < firstSplitsOf(counts, group); splits += 1) {
      const ancestor = ancestorOf(counts, group, splits);
      const willCut = this.#isHosted(ancestor) && !this.#overtaken.has(ancestor);
      if (willCut && storedSplits({ group: ancestor, storage: this.#storage }) <= splits) return !this.#hasState(group);
    }
    return false;
  }

  /** Rule 3: whether the group may install a replica snapshot that has passed more splits than its state. */
  maySkipTo(group: GroupId, splits: number): boolean {
    const layoutSplits = splitsOf(this.#host.layout());
    if (splits !== layoutSplits) return splits < layoutSplits;
    if (this.#lackingChildrenOf(group).length === 0) return true;
    mark('split-parent-overtaken');
    this.#overtaken.add(group);
    this.#host.openMissing();
    return false;
  }

  /**
   * Whether the replica waits for its shadows, or for children that are being fetched. It then neither fetches a
   * replica snapshot nor leads.
   */
  isHeldUp({ group, cuts }: GroupReplica, receiver: { isAwaited(group: GroupId): boolean }): boolean {
    if (cuts.isWaiting) return true;
    return this.#overtaken.has(group) && this.#lackingChildrenOf(group).some((child) => receiver.isAwaited(child));
  }

  /** Rule 4. Called right before the group applies the cut to these counts. */
  beforeCut(group: GroupId, counts: readonly number[]): void {
    this.#overtaken.delete(group);
    const [, ...children] = heirsOf(counts, { group, splits: counts.length - 2 });
    for (const child of children) this.#host.closeIfEmpty(child);
  }

  /** The group's replica has passed a split, or was closed. */
  forget(group: GroupId): void {
    this.#overtaken.delete(group);
  }

  /** The group's children in an unfinished split, which this node hosts and has no state of. */
  #lackingChildrenOf(group: GroupId): GroupId[] {
    const layout = this.#host.layout();
    const counts = countsOf(layout);
    const splits = counts.length - 2;
    if (!hasCommittedSplit(layout) || firstSplitsOf(counts, group) > splits) return [];
    const [, ...children] = heirsOf(counts, { group, splits });
    return children.filter((child) => this.#isHosted(child) && !this.#hasState(child));
  }

  #isHosted(group: GroupId): boolean {
    return hostsOf(this.#host.layout().groups[group] as GroupLayout).includes(this.#host.self);
  }

  #hasState(group: GroupId): boolean {
    return storedApplied(group, this.#storage).index > 0;
  }
}
