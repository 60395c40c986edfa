/**
 * Finds a group's new leader when the old one has gone silent, or its connection lags. A paused process keeps its
 * connections open, so requests to it would wait for the attempt timeout. Instead, the client asks another member for
 * the group's revision. That member forwards the request to the leader, which answers once a majority has confirmed its
 * leadership. If that leader is a different node, the waiting requests are retried there. If it is the same node, the
 * connection may be at fault: see detours.ts.
 *
 * State: when to ask about each group again. Invariant: the client abandons a node as a group's leader only on a reply
 * from its successor. If the node was merely slow, the checks become less and less frequent, and sessions prevent any
 * duplicate execution.
 */
import type { GroupId, GroupRequest, NodeId } from '@kvorum/common';
import type { Answer, NodeLink } from '../links/node-link.ts';
import type { ClientPorts } from './client-ports.ts';
import type { Routes } from './routes.ts';
import { mark } from '../marks.ts';

export class Successors {
  readonly #ports: ClientPorts;
  readonly #routes: Routes;
  readonly #nextMs = new Map<GroupId, number>();

  constructor(ports: ClientPorts, routes: Routes) {
    this.#ports = ports;
    this.#routes = routes;
  }

  /** Looks for the leader of every group whose requests wait on a silent node. */
  seek(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const { node, link } of this.#routes.overdueNodes()) {
      for (const group of link.groupsWaiting) {
        if (nowMs >= (this.#nextMs.get(group) ?? 0) && this.#routes.isLed(group)) this.#ask(group, node, link);
      }
    }
  }

  #ask(group: GroupId, silent: NodeId, link: NodeLink): void {
    const other = this.#routes.otherReaderOf({ group }, link);
    if (other === undefined) return;
    // If both connections lag, the cause is this client's own load or network.
    if (!link.isOverdue && 2 * other.link.lagMs > link.lagMs) return;
    const pauseMs = Math.max(link.silentForMs, Math.min(link.lagMs, this.#ports.timings.leaderlessMsMax));
    // The member that is asked may be silent too, so the next check is scheduled now.
    this.#nextMs.set(group, this.#ports.clock.monotonicMs() + pauseMs);
    const request: GroupRequest = { type: 'revision', group, atLeast: 0 };
    const onAnsweredThere = this.#routes.detours.race({ node: silent, link }, other);
    other.link.request({ type: 'group', forward: true, request }, (answer) => {
      const leader = leaderIn(answer);
      if (leader === silent) return onAnsweredThere();
      // Without a leader an election is running, which is brief, so the next sweep may ask again.
      this.#nextMs.delete(group);
      // The silent node may have answered meanwhile.
      if (leader === undefined || !link.isLate) return;
      mark('successor-found');
      link.giveUpGroup(group, leader);
    });
  }
}

/** Returns the leader that served the request; undefined if none did. */
function leaderIn(answer: Answer): NodeId | undefined {
  return answer.type === 'reply' && answer.body.type === 'revision' ? answer.body.served.node : undefined;
}
