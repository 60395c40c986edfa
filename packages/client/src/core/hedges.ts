/**
 * Reads that any member may answer are asked of another one, too, when the first one takes longer than usual; the first answer counts
 * (Dean and Barroso, "The Tail at Scale", CACM 2013).
 *
 * State: how many may be asked twice. Each read adds a little, so that in the long run no more than a small share is.
 */
import type { GroupRequest, NodeId } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import type { GroupChannel } from './group-channel.ts';
import { mark } from './marks.ts';
import type { PendingRequest } from './node-link.ts';
import type { ClientPorts, Routes, Target } from './routes.ts';
import type { Hedge, Task } from './task.ts';

export class Hedges {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  #left: number;

  constructor(ports: ClientPorts, routes: Routes) {
    this.#ports = ports;
    this.#routes = routes;
    this.#left = ports.timings.secondReadsMax;
  }

  /** A read was asked of that member. */
  begin(channel: GroupChannel, request: GroupRequest, node: NodeId, onAnswer: Hedge['onAnswer']): Hedge {
    const { secondReadsMax, secondReadsPerRead } = this.#ports.timings;
    this.#left = Math.min(secondReadsMax, this.#left + secondReadsPerRead);
    const atMs = this.#ports.clock.monotonicMs() + this.#routes.latencies.longestMs(node);
    return { channel, request, onAnswer, atMs, pending: undefined };
  }

  /** It takes longer than usual. */
  askAnother(task: Task, hedge: Hedge): void {
    hedge.atMs = Infinity;
    // A second reply would compete with the first for a slow link.
    if ((task.link?.advancedMs() ?? -Infinity) >= task.startMs) return;
    const target = this.#left < 1 ? undefined : this.#routes.otherReaderOf(hedge.channel, task.link);
    if (target === undefined) return;
    mark('read-hedged');
    this.#left -= 1;
    hedge.pending = this.#ask(hedge, target);
  }

  /** Some members may be out of reach, and nobody knows yet; others may be back. */
  askAllOthers(task: Task, hedge: Hedge): void {
    for (const target of this.#routes.otherMembersOf(hedge.channel, task.link)) this.#ask(hedge, target);
  }

  #ask({ channel, request, onAnswer }: Hedge, { link, node }: Target): PendingRequest {
    return link.request({ type: 'group', forward: false, request }, (answer) => {
      // What this one does not know the first one may.
      if (answer.type !== 'reply' || !isReadReply(answer.body)) return;
      channel.reader = node;
      onAnswer(node, answer);
    });
  }
}
