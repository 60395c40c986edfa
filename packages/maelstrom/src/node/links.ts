/**
 * Ordered links between nodes. Messages arrive in order and at most once, as over a connection, and travel through
 * other nodes if the direct link is cut (routes.ts). A message on such a link is called a word.
 *
 * The network reorders messages, and waiting for a slow one would delay all later ones. So each message also repeats
 * the words that its receiver has not acknowledged, if they are few, and the first copy to arrive counts. A word that
 * stays unacknowledged for {@link REPEAT_MS_MAX} is given up, and the later words are delivered without it.
 *
 * Cost: a separate retransmission or acknowledgement only when a link has been idle for 100 ms. All retransmissions on
 * a link share one {@link RepeatBudget}.
 */
import type { MaelstromNode } from './maelstrom-node.ts';
import type { Body } from './message.ts';
import { integerOf, listOf } from './message.ts';
import { RepeatBudget } from './repeat-budget.ts';
import { Routes } from './routes.ts';
import { RpcError } from './rpc-error.ts';

const REPEAT_INTERVAL_MS = 100;
const REPEAT_MS_MAX = 1000;
const UNCONFIRMED_MAX = 1000;
/** The most words that a peer may declare lost at once. This is far more than a node sends during a partition. */
const LOST_MAX = 1e6;

interface Word {
  readonly number: number;
  readonly body: Body;
  readonly length: number;
  readonly sentMs: number;
}

/** The state of both directions between this node and one peer. Each side numbers its own words. */
interface Link {
  sent: number;
  /** The sent words that the peer has not acknowledged, in order and without a gap. */
  unconfirmed: readonly Word[];
  readonly repeatBudget: RepeatBudget;
  /** Every word of the peer up to this number has been delivered or is lost. */
  received: number;
  /** The words that arrived out of order, by number. */
  readonly early: Map<number, Body>;
  /** Whether this node owes the peer an acknowledgement. */
  owesWord: boolean;
  /** Whether this node has sent the peer a message in the current interval. */
  isBusy: boolean;
}

export class Links {
  readonly #node: MaelstromNode;
  readonly #routes: Routes;
  readonly #links = new Map<string, Link>();

  /** The node must have received its `init`. Create only one instance per node. */
  constructor(node: MaelstromNode) {
    this.#node = node;
    this.#routes = new Routes(node, (body, from) => {
      if (body.type === 'words') this.#onWords(body, from);
      else node.take({ src: from, dest: node.id, body });
    });
    for (const peer of node.peers)
      this.#links.set(peer, {
        sent: 0,
        unconfirmed: [],
        repeatBudget: new RepeatBudget(node.clock),
        received: 0,
        early: new Map(),
        owesWord: false,
        isBusy: false,
      });
    node.every(REPEAT_INTERVAL_MS, () => {
      const sinceMs = node.clock.monotonicMs() - REPEAT_MS_MAX;
      for (const [peer, link] of this.#links) {
        link.unconfirmed = link.unconfirmed.filter(({ sentMs }) => sentMs > sinceMs);
        if (!link.isBusy) this.#flush(peer, link);
        link.isBusy = false;
      }
    });
  }

  /** Sends a message to a peer, which handles it as if it had arrived directly. There is no reply. */
  send(peer: string, body: Body): void {
    const link = this.#links.get(peer);
    if (link === undefined) {
      this.#node.send(peer, body);
      return;
    }
    link.sent += 1;
    const sentMs = this.#node.clock.monotonicMs();
    const word = { number: link.sent, body, length: JSON.stringify(body).length, sentMs };
    const before = link.unconfirmed.slice(1 - UNCONFIRMED_MAX);
    link.unconfirmed = [...before, word];
    // The oldest words are repeated first, because the receiver cannot deliver later ones without them.
    this.#say(peer, link, [word, ...link.repeatBudget.take(before)]);
  }

  /** Sends a message outside the link's order, without retransmission. */
  sendLoose(peer: string, body: Body): void {
    this.#routes.send(peer, body);
  }

  /** Whether routes to the peer and back exist, as far as this node knows. */
  reaches(peer: string): boolean {
    return this.#routes.reaches(peer);
  }

  /** Sends the repetitions and the confirmation that no new message has carried. */
  #flush(peer: string, link: Link): void {
    const repeats = link.repeatBudget.takeOrOverdraw(link.unconfirmed);
    if (link.owesWord || repeats.length > 0) this.#say(peer, link, repeats);
  }

  #say(peer: string, link: Link, words: readonly Word[]): void {
    link.owesWord = false;
    link.isBusy = true;
    const { received, sent, unconfirmed } = link;
    const lost = sent - unconfirmed.length;
    this.#routes.send(peer, { type: 'words', received, lost, words: words.map(({ number, body }) => [number, body]) });
  }

  #onWords(body: Body, from: string): void {
    const link = this.#links.get(from);
    if (link === undefined) throw new RpcError('malformed-request', `there is no other node "${from}"`);
    const [received, lost] = [integerOf(body, 'received'), integerOf(body, 'lost')];
    if (lost > link.received + LOST_MAX) throw new RpcError('malformed-request', `no node loses ${lost} words`);
    link.unconfirmed = link.unconfirmed.filter(({ number }) => number > received);
    for (const [number, word] of listOf(body, 'words') as readonly [number, Body][]) {
      link.owesWord = true;
      if (number > link.received) link.early.set(number, word);
    }
    for (;;) {
      const next = link.received + 1;
      const word = link.early.get(next);
      if (word === undefined && next > lost) return;
      link.received = next;
      link.early.delete(next);
      if (word !== undefined) this.#node.take({ src: from, dest: this.#node.id, body: word });
    }
  }
}
