/**
 * Asks the nodes of a layout for their status, without letting a silent node slow down every poll.
 *
 * State, per node: the request in flight, how long its last answer took, and its latest failure if it has not answered
 * since.
 * Invariants: at most one request per node is in flight; nothing runs between polls except those requests.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, NodeAnswer } from '@kvorum/client';
import { askNode } from '@kvorum/client';
import type { Layout, NodeId, NodeLayout } from '@kvorum/common';

/** A node that has not answered by then, or in twice the time of its last answer, is silent. */
const DEADLINE_MS = 600;
/** No poll waits for a silent node, so its request may take this long. The node may only be distant. */
const DEADLINE_MS_MAX = 10_000;
/** How long a poll waits for a node that was already silent. After a later answer, the next poll waits in full. */
const GRACE_MS = 50;

export type Inspector = Pick<Client, 'inspect'>;

export interface TimedAnswer extends NodeAnswer {
  /** When the status arrived; without one, when the first unanswered request was sent. */
  readonly atMs: number;
}

export class NodePoller {
  readonly #now: () => number;
  readonly #silent = new Map<NodeId, TimedAnswer>();
  readonly #tookMs = new Map<NodeId, number>();
  readonly #inFlight = new Map<NodeId, Promise<TimedAnswer>>();

  constructor(now: () => number) {
    this.#now = now;
  }

  poll(client: Inspector, layout: Layout, nodes: readonly NodeLayout[]): Promise<TimedAnswer[]> {
    for (const byNode of [this.#silent, this.#tookMs])
      for (const known of byNode.keys()) if (!nodes.some(({ id }) => id === known)) byNode.delete(known);
    return Promise.all(
      nodes.map((node) => {
        const answer = this.#inFlight.get(node.id) ?? this.#ask(client, layout, node);
        const silence = this.#silent.get(node.id);
        return silence === undefined ? answer : Promise.race([answer, delay(GRACE_MS, silence, { ref: false })]);
      }),
    );
  }

  #ask(client: Inspector, layout: Layout, node: NodeLayout): Promise<TimedAnswer> {
    const silentSinceMs = this.#silent.get(node.id)?.atMs ?? this.#now();
    const startMs = this.#now();
    const usualMs = Math.max(DEADLINE_MS, 2 * (this.#tookMs.get(node.id) ?? 0));
    const timeoutMs = this.#silent.has(node.id) ? DEADLINE_MS_MAX : Math.min(usualMs, DEADLINE_MS_MAX);
    const request = askNode(client, layout, node, { timeoutMs }).then((answer) => {
      if (answer.status !== undefined) this.#tookMs.set(node.id, this.#now() - startMs);
      const timed = { ...answer, atMs: answer.status === undefined ? silentSinceMs : this.#now() };
      this.#inFlight.delete(node.id);
      if (answer.status === undefined) this.#silent.set(node.id, timed);
      else this.#silent.delete(node.id);
      return timed;
    });
    this.#inFlight.set(node.id, request);
    return request;
  }
}
