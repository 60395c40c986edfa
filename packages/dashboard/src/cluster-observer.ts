/**
 * Produces the body of `GET /ui/api/cluster`. It asks each node directly, so it needs no quorum.
 *
 * State: the latest view, which all viewers share, and the events seen so far, which outlive the node that reported
 * them.
 * Invariants: at most one collection runs at a time; without a viewer nothing runs.
 */
import type { NodeStatus } from '@kvorum/client';
import { parseNodeStatus } from '@kvorum/client';
import type { Layout } from '@kvorum/common';
import { eventsOf } from './activity.ts';
import type { Inspector, TimedAnswer } from './node-poller.ts';
import { NodePoller } from './node-poller.ts';
import { summarize } from './summary.ts';
import type { ClusterEvent } from './view/cluster-view.ts';

const EVENTS_MAX = 50;

/** The page polls every 500 ms. It gets a new view each time, or every other time if statuses are large. */
const REUSE_MS = { small: 250, large: 750 };
/** Counted in entries of all statuses: each lists the node's replicas and all nodes. */
const LARGE_FROM_ENTRIES = 200;

/** The node that serves the view. @internal */
export interface ObservingNode {
  readonly knownLayout: Layout | undefined;
  status(): Record<string, unknown>;
}

/** @internal */
export class ClusterObserver {
  readonly #now: () => number;
  readonly #poller: NodePoller;
  #latest: { readonly json: Promise<string>; readonly staleAtMs: number } | undefined;
  #isCollecting = false;
  #events: readonly ClusterEvent[] = [];

  /** `now` returns milliseconds since the Unix epoch, and must not jump. */
  constructor(now = () => Math.round(performance.timeOrigin + performance.now())) {
    this.#now = now;
    this.#poller = new NodePoller(now);
  }

  /**
   * Returns a `ClusterView` as JSON. The caller must have authenticated the viewer, whose client asks the other nodes.
   */
  view(node: ObservingNode, client: Inspector): Promise<string> {
    if (this.#latest === undefined || (!this.#isCollecting && this.#now() >= this.#latest.staleAtMs)) {
      this.#isCollecting = true;
      this.#latest = {
        staleAtMs: this.#now() + reuseMsOf(node.knownLayout),
        json: this.#collect(node, client).finally(() => (this.#isCollecting = false)),
      };
    }
    return this.#latest.json;
  }

  async #collect(node: ObservingNode, client: Inspector): Promise<string> {
    const layout = node.knownLayout;
    const own = parseNodeStatus(JSON.stringify(node.status())) as NodeStatus;
    const answers = layout === undefined ? [] : await this.#ask(client, layout, own);
    this.#remember(answers.flatMap(({ status, atMs }) => (status === undefined ? [] : eventsOf(status, atMs))));
    return JSON.stringify(summarize({ own, layout, answers, events: this.#events, nowMs: this.#now() }));
  }

  async #ask(client: Inspector, layout: Layout, own: NodeStatus): Promise<TimedAnswer[]> {
    const self = { id: own.node, address: own.address, status: own, trouble: undefined, atMs: this.#now() };
    const others = layout.nodes.filter(({ id }) => id !== own.node);
    const answers = await this.#poller.poll(client, layout, others);
    return others.length < layout.nodes.length ? [self, ...answers] : answers;
  }

  /** An event keeps the time at which it was first reported. */
  #remember(reported: readonly ClusterEvent[]): void {
    const byId = new Map([...reported, ...this.#events].map((event) => [event.id, event]));
    this.#events = [...byId.values()].sort((a, b) => b.atMs - a.atMs || a.group - b.group).slice(0, EVENTS_MAX);
  }
}

function reuseMsOf(layout: Layout | undefined): number {
  const { nodes = [], groups = [] } = layout ?? {};
  const entries = groups.reduce((sum, { members }) => sum + members.length, nodes.length ** 2);
  return entries < LARGE_FROM_ENTRIES ? REUSE_MS.small : REUSE_MS.large;
}
