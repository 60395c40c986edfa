/**
 * The groups in which this node must not vote, because it has lost durable state. Its layout may be as stale as its
 * logs, so it starts with all groups. It drops those that it does not host once a linearizable read has shown it the
 * current layout.
 *
 * State: the groups, and whether such a read is in flight.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, NodeId } from '@kvorum/common';
import { hostsOf } from '@kvorum/common';
import { layoutIn, layoutRead } from '../../layout/replicated-layout.ts';
import { learningUnder } from './lost-data.ts';

export interface LearnerHost {
  readonly self: NodeId;
  layout(): Layout;
  submit(request: GroupRequest, onReply: (reply: GroupReply) => void): void;
  /** The node need not recover in these groups. */
  onUnhosted(groups: readonly GroupId[]): void;
}

export class LearnerGroups {
  readonly #host: LearnerHost;
  #groups: readonly GroupId[];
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

  onHeartbeatRound(): void {
    if (this.#isReading || this.#unhosted(this.#host.layout()).length === 0) return;
    this.#isReading = true;
    this.#host.submit(layoutRead, (reply) => {
      this.#isReading = false;
      const current = layoutIn(reply);
      if (current === undefined || current.epoch > this.#host.layout().epoch) return;
      const unhosted = this.#unhosted(this.#host.layout());
      this.#groups = this.#groups.filter((id) => !unhosted.includes(id));
      if (unhosted.length > 0) this.#host.onUnhosted(unhosted);
    });
  }

  #unhosted({ groups }: Layout): GroupId[] {
    return this.#groups.filter((id) => groups[id] === undefined || !hostsOf(groups[id]).includes(this.#host.self));
  }
}
