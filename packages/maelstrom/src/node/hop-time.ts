/**
 * How long a message takes from node to node, by whatever way: half of what some questions took lately, the middle one
 * of them, so that neither an idle moment nor a busy one counts for much. Cost: a question and an answer a second and
 * node; to all others, as long as nobody has answered.
 */
import type { Links } from './links.ts';
import type { MaelstromNode } from './maelstrom-node.ts';
import { integerOf } from './message.ts';

const INTERVAL_MS = 1000;
const KEPT_MAX = 15;

export class HopTime {
  readonly #node: MaelstromNode;
  readonly #links: Links;
  #tookMs: readonly number[] = [];
  #onKnown: (() => void) | undefined;

  /** Of a node that had its `init`. */
  constructor(node: MaelstromNode, links: Links) {
    this.#node = node;
    this.#links = links;
    node.handlePeers('ping', (body, src) => {
      links.sendLoose(src, { type: 'pong', sentUs: integerOf(body, 'sentUs') });
      return undefined;
    });
    node.handlePeers('pong', (body) => {
      this.#tookMs = [...this.#tookMs, (this.#nowUs - integerOf(body, 'sentUs')) / 1000].slice(-KEPT_MAX);
      if (this.isKnown) this.#tell();
      return undefined;
    });
    node.onReady(() => this.#ask(node.peers));
    node.every(INTERVAL_MS, () => {
      const peer = node.peers[node.random.nextUint32() % node.peers.length];
      this.#ask(peer !== undefined && this.isKnown ? [peer] : node.peers);
    });
  }

  /** 0 as long as it is not known. */
  get ms(): number {
    const sorted = [...this.#tookMs].sort((a, b) => a - b);
    return (sorted[sorted.length >> 1] ?? 0) / 2;
  }

  /** Whether there are as many answers as half of the other nodes. */
  get isKnown(): boolean {
    return this.#tookMs.length >= this.#node.peers.length / 2;
  }

  /** Calls back once. A node that is cut off from all others knows nothing until that is over. */
  whenKnown(callback: () => void): void {
    this.#onKnown = callback;
    if (this.isKnown) this.#tell();
  }

  #tell(): void {
    const callback = this.#onKnown;
    this.#onKnown = undefined;
    callback?.();
  }

  get #nowUs(): number {
    return Math.round(this.#node.clock.monotonicMs() * 1000);
  }

  #ask(peers: readonly string[]): void {
    for (const peer of peers) this.#links.sendLoose(peer, { type: 'ping', sentUs: this.#nowUs });
  }
}
