/**
 * Routes messages through other nodes when links are cut in one or both directions. Ten times a second, every node
 * tells each peer which nodes have recently received from which. Each node thus knows the working links, and picks a
 * shortest route. Even three nodes whose links work only in a one-way ring all reach each other.
 *
 * Cost: one report per peer and interval, attached to another message if there is one, and one more message for each
 * intermediate node. A cut is noticed after {@link SILENCE_MS_MAX}.
 */
import type { MaelstromNode } from './maelstrom-node.ts';
import type { Body } from './message.ts';
import { integerOf, objectOf, textOf } from './message.ts';

/** A report is sent over every link once in this interval. */
const REPORT_INTERVAL_MS = 100;
/** A link counts as cut if nothing has arrived over it for this long. */
const SILENCE_MS_MAX = 350;

/**
 * A node's report: the time on its own clock, and the nodes that it has not heard from, which are usually few. A later
 * report replaces an earlier one.
 */
type Report = readonly [saidMs: number, unheard: readonly string[]];

export class Routes {
  readonly #node: MaelstromNode;
  readonly #heardMs = new Map<string, number>();
  readonly #reports = new Map<string, Report>();
  /** The peers that have been sent this interval's report. */
  readonly #told = new Set<string>();

  /** The node must have received its `init`. `onBody` gets each message for this node, whichever route it took. */
  constructor(node: MaelstromNode, onBody: (body: Body, from: string) => void) {
    this.#node = node;
    // Assume that all links work until reports arrive.
    for (const id of node.nodeIds) this.#reports.set(id, [-1, []]);
    for (const peer of node.peers) this.#heardMs.set(peer, node.clock.monotonicMs());
    node.handlePeers('pass', (body, src) => {
      this.#hear(body, src);
      const hops = integerOf(body, 'hops');
      if (textOf(body, 'to') === node.id) onBody(objectOf(body, 'body') as Body, textOf(body, 'from'));
      else if (hops < node.nodeIds.length) this.#pass({ ...body, hops: hops + 1 });
      return undefined;
    });
    node.handlePeers('report', (body, src) => this.#hear(body, src));
    node.every(REPORT_INTERVAL_MS, () => {
      for (const peer of node.peers) if (!this.#told.has(peer)) this.#tell(peer, { type: 'report' });
      this.#told.clear();
    });
  }

  send(to: string, body: Body): void {
    this.#pass({ type: 'pass', from: this.#node.id, to, hops: 0, body });
  }

  /** Whether the reports show a route to the peer and one back. */
  reaches(peer: string): boolean {
    const { id } = this.#node;
    return peer === id || (this.#firstHop(id, peer) !== undefined && this.#firstHop(peer, id) !== undefined);
  }

  #hear(body: Body, src: string): undefined {
    this.#heardMs.set(src, this.#node.clock.monotonicMs());
    if (body['reports'] === undefined) return;
    for (const [node, report] of Object.entries(objectOf(body, 'reports')) as [string, Report][])
      if (report[0] > (this.#reports.get(node)?.[0] ?? -1)) this.#reports.set(node, report);
  }

  #pass(body: Body): void {
    const to = textOf(body, 'to');
    // If no route is known, try the direct link, which may work again.
    this.#tell(this.#firstHop(this.#node.id, to) ?? to, body);
  }

  #tell(peer: string, body: Body): void {
    const { id, clock } = this.#node;
    if (this.#told.has(peer)) {
      this.#node.send(peer, { ...body, reports: undefined });
      return;
    }
    const nowMs = clock.monotonicMs();
    const unheard = [...this.#heardMs].filter(([, atMs]) => nowMs - atMs >= SILENCE_MS_MAX).map(([other]) => other);
    this.#reports.set(id, [nowMs, unheard]);
    this.#told.add(peer);
    this.#node.send(peer, { ...body, reports: Object.fromEntries(this.#reports) });
  }

  /** The first hop of a shortest route. The breadth-first search runs backwards from the destination. */
  #firstHop(from: string, to: string): string | undefined {
    const reached = new Set([to]);
    for (const node of reached) {
      const unheard = this.#reports.get(node)?.[1] ?? [];
      if (!unheard.includes(from)) return node;
      for (const other of this.#node.nodeIds) if (!unheard.includes(other)) reached.add(other);
    }
    return undefined;
  }
}
