/**
 * Estimates the one-way delay between nodes, over any route, as half the median of the recent round-trip times. The
 * median ignores brief idle or busy periods.
 *
 * Cost: each node sends one ping a second and gets one reply. It pings all peers until the delay is known.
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

  /** The node must have received its `init`. */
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

  /** The estimated delay. 0 before the first reply. */
  get ms(): number {
    const sorted = [...this.#tookMs].sort((a, b) => a - b);
    return (sorted[sorted.length >> 1] ?? 0) / 2;
  }

  /** Whether the number of samples has reached half the number of peers. */
  get isKnown(): boolean {
    return this.#tookMs.length >= this.#node.peers.length / 2;
  }

  /** Calls back once, when the delay is known. An isolated node waits until it reaches its peers again. */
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
