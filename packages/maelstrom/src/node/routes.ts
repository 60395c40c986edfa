/**
 * Ways between nodes where links are cut, in one direction or both: by way of others. Ten times a second every node
 * tells every other one who heard whom of late, so that each knows which ways there are, and takes a shortest one. Of
 * three nodes that hear each other in a circle only, each reaches both others.
 *
 * Cost: that report, with a message that goes there anyway or on its own, and one message more for each node on the
 * way. A cut is noticed after {@link SILENCE_MS_MAX}.
 */
import type { MaelstromNode } from './maelstrom-node.ts';
import type { Body } from './message.ts';
import { integerOf, objectOf, textOf } from './message.ts';

/** A report goes over every link in this time. */
const REPORT_INTERVAL_MS = 100;
/** A link over which nothing came for so long is cut. */
const SILENCE_MS_MAX = 350;

/** Whom a node did not hear, few as a rule, and when it said so by its own clock: the later one is right. */
type Report = readonly [saidMs: number, unheard: readonly string[]];

export class Routes {
  readonly #node: MaelstromNode;
  readonly #heardMs = new Map<string, number>();
  readonly #reports = new Map<string, Report>();
  /** Who has had this interval's report. */
  readonly #told = new Set<string>();

  /** Of a node that had its `init`. `onBody` gets what came here, however it came. */
  constructor(node: MaelstromNode, onBody: (body: Body, from: string) => void) {
    this.#node = node;
    // Until it is known better, everybody hears everybody.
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

  /** Whether there is a way to that node and one back, as far as the reports tell. */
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
    // Without a way, the direct one may be back.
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

  /** Backwards from the end: who heard it directly, who heard those, and so on. */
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
