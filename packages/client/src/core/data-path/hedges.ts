/**
 * Hedged reads: a read that any member may serve is also sent to a second member if the first is slower than usual, and
 * the first reply wins (Dean and Barroso, "The Tail at Scale", CACM 2013).
 *
 * State: a token bucket of hedges. Each read adds a fraction of a token, so in the long run only a small share of reads
 * is hedged.
 */
import type { GroupRequest, NodeId } from '@kvorum/common';
import { isReadReply } from '@kvorum/common';
import type { GroupChannel } from '../state/group-channel.ts';
import { mark } from '../marks.ts';
import type { PendingRequest } from '../links/node-link.ts';
import type { ClientPorts } from '../routing/client-ports.ts';
import type { Routes, Target } from '../routing/routes.ts';
import type { Hedge, Task } from '../state/task.ts';

export class Hedges {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  #left: number;

  constructor(ports: ClientPorts, routes: Routes) {
    this.#ports = ports;
    this.#routes = routes;
    this.#left = ports.timings.secondReadsMax;
  }

  /** Prepares the hedge of a read that was just sent to `node`. */
  begin(channel: GroupChannel, request: GroupRequest, node: NodeId, onAnswer: Hedge['onAnswer']): Hedge {
    const { secondReadsMax, secondReadsPerRead } = this.#ports.timings;
    this.#left = Math.min(secondReadsMax, this.#left + secondReadsPerRead);
    // A read that measures another member waits no longer than the chosen reader would take.
    const atMs = this.#ports.clock.monotonicMs() + this.#routes.latencies.longestMs(channel.reader || node);
    return { channel, request, onAnswer, atMs, pending: undefined };
  }

  /** Sends the hedge, if the budget allows it. Called when the first member is slower than usual. */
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

  /** Sends the read to all other members, because the client's view of which ones are reachable may be out of date. */
  askAllOthers(task: Task, hedge: Hedge): void {
    for (const target of this.#routes.otherMembersOf(hedge.channel, task.link)) this.#ask(hedge, target);
  }

  #ask({ channel, request, onAnswer }: Hedge, { link, node }: Target): PendingRequest {
    return link.request({ type: 'group', forward: false, request }, (answer) => {
      // Failures are ignored, because the first member may still succeed.
      if (answer.type !== 'reply' || !isReadReply(answer.body)) return;
      channel.reader = node;
      onAnswer(node, answer);
    });
  }
}
