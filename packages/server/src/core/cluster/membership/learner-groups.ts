/**
 * The groups in which this node must not vote, because it has lost durable state. Its layout may be as stale as its
 * logs, so it starts with all groups. It drops those that it does not host once a linearizable read has shown it the
 * current layout. The metadata group needs that read too, because the node may have voted in the groups of a split
 * that it has not applied yet.
 *
 * State: the groups, whether the metadata group waits only for that read, and whether the read is in flight.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, NodeId } from '@kvorum/common';
import { hostsOf, METADATA_GROUP } from '@kvorum/common';
import { layoutIn, layoutRead } from '../../layout/replicated-layout.ts';
import { learningUnder } from './lost-data.ts';

export interface LearnerHost {
  readonly self: NodeId;
  layout(): Layout;
  submit(request: GroupRequest, onReply: (reply: GroupReply) => void): void;
  /** The node need not recover in these groups any more. */
  onLearnt(groups: readonly GroupId[]): void;
}

export class LearnerGroups {
  readonly #host: LearnerHost;
  #groups: readonly GroupId[];
  #hasMetadata = false;
  #isReading = false;

  constructor(groups: readonly GroupId[], host: LearnerHost) {
    this.#groups = groups;
    this.#host = host;
  }

  get isEmpty(): boolean {
    return this.#groups.length === 0;
  }

  has(group: GroupId): boolean {
    return this.#groups.includes(group);
  }

  delete(group: GroupId): void {
    this.#groups = this.#groups.filter((id) => id !== group);
  }

  onLayout(former: Layout, layout: Layout): void {
    this.#groups = learningUnder(layout, former, this.#groups);
  }

  /** The replica of the metadata group has caught up, and its log is on disk. */
  onMetadataCaughtUp(): void {
    this.#hasMetadata = true;
    this.#readLayout();
  }

  onHeartbeatRound(): void {
    this.#readLayout();
  }

  #readLayout(): void {
    if (this.#isReading || this.#awaitingLayout().length === 0) return;
    this.#isReading = true;
    this.#host.submit(layoutRead, (reply) => {
      this.#isReading = false;
      const current = layoutIn(reply);
      if (current === undefined || current.epoch > this.#host.layout().epoch) return;
      const learnt = this.#awaitingLayout();
      this.#groups = this.#groups.filter((id) => !learnt.includes(id));
      if (learnt.length > 0) this.#host.onLearnt(learnt);
    });
  }

  /** The groups that only wait for the read of the layout. */
  #awaitingLayout(): GroupId[] {
    return this.#groups.filter((id) => {
      const group = this.#host.layout().groups[id];
      const isHosted = group !== undefined && hostsOf(group).includes(this.#host.self);
      return !isHosted || (id === METADATA_GROUP && this.#hasMetadata);
    });
  }
}
