/**
 * Raises a cluster whose version is older than this release serves. A data directory cannot show whether its cluster is
 * stopped or still runs an old release, so one rule covers both:
 *
 * 1. Below `SERVED_VERSION_MIN`, a member opens no replica and serves no data. It links only to peers of this release.
 * 2. A member of the metadata group waits until a majority of that group answers, or a peer has opened the group.
 * 3. It then raises the format of its directory, and opens its replica of the metadata group.
 * 4. The group's leader proposes `SERVED_VERSION_MIN`. Each member opens its other replicas once it has stored that
 *    layout.
 *
 * The raise needs no more than a majority, so that a lost disk cannot lock the data away. It persists no progress:
 * after a crash, a member waits again.
 *
 * State: whether the wait has been logged. Invariant: a member that only waits writes nothing that its former release
 * cannot read.
 */
import type { GroupLayout, Layout, Logger, NodeId } from '@kvorum/common';
import { clusterVersionOf, hostsOf, METADATA_GROUP } from '@kvorum/common';
import { intendedMembers, needsRaise, SERVED_VERSION_MIN } from '@kvorum/common/internal';
import { majorityOf } from '@kvorum/consensus';
import { describeWait } from '../../layout/cluster-version.ts';
import type { ReplicaSet } from '../../hosting/replica-set.ts';
import type { HeartbeatReplies, PeerLiveness } from '../peers/liveness.ts';
import type { LayoutManager } from './layout-manager.ts';

interface RaiseHost {
  readonly self: NodeId;
  readonly set: Pick<ReplicaSet, 'isWaiting' | 'openMetadata' | 'replicas'>;
  readonly layouts: Pick<LayoutManager, 'current' | 'propose'>;
  readonly liveness: Pick<PeerLiveness, 'answers'>;
  /** Makes older releases refuse the data directory. */
  raiseFormat(): void;
}

export class VersionRaise {
  readonly #logger: Logger;
  readonly #host: RaiseHost;
  #hasLoggedWait = false;

  constructor(logger: Logger, host: RaiseHost) {
    this.#logger = logger;
    this.#host = host;
  }

  onHeartbeatRound(replies: HeartbeatReplies): void {
    const { set, layouts } = this.#host;
    const layout = layouts.current;
    if (!needsRaise(layout)) return;
    if (set.replicas.get(METADATA_GROUP)?.serves === true)
      return layouts.propose({ ...layout, epoch: layout.epoch + 1, clusterVersion: SERVED_VERSION_MIN });
    if (!set.isWaiting) return;
    if (this.#mayBegin(layout.groups[METADATA_GROUP] as GroupLayout, replies)) this.#begin(layout);
    else this.#logWait(layout);
  }

  #mayBegin(metadata: GroupLayout, replies: HeartbeatReplies): boolean {
    const { self, liveness } = this.#host;
    if (!hostsOf(metadata).includes(self)) return false;
    const hasMajority = (members: readonly NodeId[]): boolean =>
      members.filter((node) => liveness.answers(node)).length >= majorityOf(members.length);
    // After a change of all addresses, only the node that the others contact has links to a majority.
    const hasPeerBegun = [...replies.values()].some(({ groups }) => groups.length > 0);
    // The group's log may have completed a move that the layout still lists.
    return hasPeerBegun || hasMajority(metadata.members) || hasMajority(intendedMembers(metadata));
  }

  #begin(layout: Layout): void {
    this.#logger.info(
      `raising the cluster version from ${clusterVersionOf(layout)} to ${SERVED_VERSION_MIN}; this cannot be undone`,
      { event: 'version.raising' },
    );
    this.#host.raiseFormat();
    this.#host.set.openMetadata();
  }

  #logWait(layout: Layout): void {
    if (!this.#hasLoggedWait) this.#logger.warn(describeWait(layout), { event: 'version.waiting' });
    this.#hasLoggedWait = true;
  }
}
