/**
 * Produces the body of `GET /ui/api/cluster`. It asks each node directly, so it needs no quorum.
 *
 * State: the latest observation, which all viewers share, and the events seen so far, which outlive the node that
 * reported them.
 * Invariants: at most one collection runs at a time; without a viewer nothing runs.
 */
import type { NodeStatus } from '@kvorum/client';
import { parseNodeStatus } from '@kvorum/client';
import type { Inspector } from '@kvorum/client/internal';
import { askThrough, StatusCollector, viewQuotas } from '@kvorum/client/internal';
import type { Layout } from '@kvorum/common';
import { formatAddress } from '@kvorum/common';
import { eventsOf } from './activity.ts';
import type { Observation } from './summary.ts';
import { summarize } from './summary.ts';
import type { ClusterEvent } from './view/cluster-view.ts';

const EVENTS_MAX = 50;
const TIMEOUTS = { attemptMs: 600, attemptMsMax: 10_000 };

/** The page polls every 500 ms. It gets a new view each time, or every other time if statuses are large. */
const REUSE_MS = { small: 250, large: 750 };
/** Counted in entries of all statuses: each lists the node's replicas and all nodes. */
const LARGE_FROM_ENTRIES = 200;

/** The node that serves the view. @internal */
export interface ObservingNode {
  readonly knownLayout: Layout | undefined;
  status(): Record<string, unknown>;
}

interface Collection {
  readonly observation: Promise<Observation>;
  readonly staleAtMs: number;
  /** The JSON of each view, by the quotas that its viewers see. */
  readonly bodies: Map<string, string>;
}

/** @internal */
export class ClusterObserver {
  readonly #now: () => number;
  readonly #collector: StatusCollector;
  #latest: Collection | undefined;
  #isCollecting = false;
  #events: readonly ClusterEvent[] = [];

  /** `now` returns milliseconds since the Unix epoch, and must not jump. */
  constructor(now = () => Math.round(performance.timeOrigin + performance.now())) {
    this.#now = now;
    this.#collector = new StatusCollector(TIMEOUTS, now);
  }

  /**
   * Returns a `ClusterView` as JSON. The caller must have authenticated the viewer, whose client asks the other nodes.
   */
  async view(node: ObservingNode, client: Inspector, seesQuota: (prefix: string) => boolean): Promise<string> {
    if (this.#latest === undefined || (!this.#isCollecting && this.#now() >= this.#latest.staleAtMs)) {
      this.#isCollecting = true;
      this.#latest = {
        staleAtMs: this.#now() + reuseMsOf(node.knownLayout),
        bodies: new Map(),
        observation: this.#collect(node, client).finally(() => (this.#isCollecting = false)),
      };
    }
    const latest = this.#latest;
    const observation = await latest.observation;
    const key = viewQuotas(observation.answers)
      .map(({ prefix }) => seesQuota(prefix))
      .join();
    const body = latest.bodies.get(key) ?? JSON.stringify(summarize(observation, seesQuota));
    latest.bodies.set(key, body);
    return body;
  }

  async #collect(node: ObservingNode, client: Inspector): Promise<Observation> {
    const layout = node.knownLayout;
    const own = parseNodeStatus(JSON.stringify(node.status())) as NodeStatus;
    const answers = layout === undefined ? [] : await this.#ask(client, layout, own);
    this.#remember(answers.flatMap(({ status, atMs }) => (status === undefined ? [] : eventsOf(status, atMs))));
    return { own, layout, answers, events: this.#events, nowMs: this.#now() };
  }

  #ask(client: Inspector, layout: Layout, own: NodeStatus): Promise<Observation['answers']> {
    const self = { id: own.node, status: own, trouble: undefined, atMs: this.#now() };
    return Promise.all(
      layout.nodes.map(async (node) =>
        node.id === own.node
          ? { ...self, address: formatAddress(node.address) }
          : this.#collector.poll(askThrough(client), layout, node),
      ),
    );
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
