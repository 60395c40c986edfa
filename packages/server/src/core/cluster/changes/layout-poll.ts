/**
 * Asks nodes without a peer link for their layout. Layouts normally spread with heartbeats, but nodes link only if each
 * is in the other's layout. A node that was away may thus have been removed, or know none of the present members, and
 * never hear of it.
 *
 * State: the addresses that wait to be asked. Invariant: at most one request starts per `layoutProbeMs`.
 */
import type { Address, Clock, Layout, Timings } from '@kvorum/common';
import { isSameAddress, NODES_MAX } from '@kvorum/common';
import type { Member } from '../membership/member.ts';
import type { NodeCaller } from '../peers/node-caller.ts';

export class LayoutPoll {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timings: Timings;
  readonly #caller: NodeCaller;
  readonly #adopt: (layout: Layout) => void;
  /** Unknown nodes that have tried to link, since the current pass began. */
  #unknown: Address[] = [];
  /** The rest of the current pass over the unknown and the suspected nodes. */
  #pass: Address[] = [];
  #dueMs = -Infinity;

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    timings: Timings,
    caller: NodeCaller,
    adopt: (layout: Layout) => void,
  ) {
    this.#clock = clock;
    this.#timings = timings;
    this.#caller = caller;
    this.#adopt = adopt;
  }

  /** The node at this address has tried to open a peer link. */
  onHandshake({ nodes }: Layout, address: Address): void {
    const known = [...nodes.map((node) => node.address), ...this.#unknown];
    const isNew = !known.some((each) => isSameAddress(each, address));
    if (isNew && this.#unknown.length < NODES_MAX) this.#unknown.push(address);
  }

  onHeartbeatRound(member: Pick<Member, 'layout' | 'suspects'>): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#dueMs) return;
    if (this.#pass.length === 0) {
      const suspected = member.layout.nodes.filter(({ id }) => member.suspects(id));
      this.#pass = [...this.#unknown, ...suspected.map(({ address }) => address)];
      this.#unknown = [];
    }
    const target = this.#pass.shift();
    if (target === undefined) return;
    this.#dueMs = nowMs + this.#timings.layoutProbeMs;
    this.#caller.call(target, { type: 'layout' }, (result) => {
      if (result.type === 'layout' && result.layout !== undefined) this.#adopt(result.layout);
    });
  }
}
