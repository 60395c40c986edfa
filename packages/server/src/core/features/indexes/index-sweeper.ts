/**
 * Sweeps the indexes of the groups that this node leads. sweep-pass.ts says what a sweep removes.
 *
 * State: a sweep for each group that this node has led while the group had an index.
 */
import type { GroupId } from '@kvorum/common';
import { GroupSweep } from './group-sweep.ts';
import { SweepRequests } from './sweep-requests.ts';
import type { FeatureHost } from '../feature-host.ts';

export class IndexSweeper {
  readonly #host: FeatureHost;
  readonly #sweeps = new Map<GroupId, GroupSweep>();
  #transactions = 0;
  #isStopped = false;

  constructor(host: FeatureHost) {
    this.#host = host;
  }

  onLeading(group: GroupId): void {
    this.wake(group);
  }

  /** Must be called when a replica that may have indexes has applied entries. */
  wake(group: GroupId): void {
    const replica = this.#host.replicas.get(group);
    const tables = replica?.term.node === this.#host.self ? replica.applied.coordination : undefined;
    if (replica === undefined || tables === undefined || tables.indexes.bytes === 0 || this.#isStopped) return;
    let sweep = this.#sweeps.get(group);
    if (sweep?.isCurrent !== true) {
      sweep?.stop();
      const requests = new SweepRequests(this.#host, group, () => this.#nextSequence());
      sweep = new GroupSweep(this.#host, replica, tables, requests);
      this.#sweeps.set(group, sweep);
    }
    sweep.wake();
  }

  onReplicaClosed(group: GroupId): void {
    this.#sweeps.get(group)?.stop();
    this.#sweeps.delete(group);
  }

  stop(): void {
    this.#isStopped = true;
    for (const sweep of this.#sweeps.values()) sweep.stop();
  }

  #nextSequence(): number {
    this.#transactions += 1;
    return this.#transactions;
  }
}
