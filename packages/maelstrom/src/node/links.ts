/**
 * Links between nodes as protocols like them: what is sent arrives in order and once, as over a connection, and by way
 * of others where the direct way is cut (routes.ts).
 *
 * On a network whose messages overtake each other, waiting for the slow ones would make all of them slow. So each
 * message repeats what its receiver has not confirmed, as long as that is little, and the fastest one counts. What was
 * not confirmed for {@link REPEAT_MS_MAX} is lost, and what came after it goes on.
 *
 * Cost: a repetition or a confirmation where nothing else was said for a tenth of a second. All repetitions on a link
 * share one {@link RepeatBudget}.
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
/** Of a node that goes on: far more than it says while it is cut off. */
const LOST_MAX = 1e6;

interface Word {
  readonly number: number;
  readonly body: Body;
  readonly length: number;
  readonly sentMs: number;
}

/** What this node and another one say to each other, each counting its words. */
interface Link {
  sent: number;
  /** In order, without a gap. */
  unconfirmed: readonly Word[];
  readonly repeatBudget: RepeatBudget;
  /** Every word up to there was taken, or is lost. */
  received: number;
  /** Words that came before one that is still missing. */
  readonly early: Map<number, Body>;
  /** The other one does not know yet what was received. */
  owesWord: boolean;
  /** Something was said since the last look. */
  isBusy: boolean;
}

export class Links {
  readonly #node: MaelstromNode;
  readonly #routes: Routes;
  readonly #links = new Map<string, Link>();

  /** Of a node that had its `init`; one for each node. */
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

  /** Says something to another node, which handles it as if it had come directly; no reply comes back. */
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
    // The others wait for the oldest.
    this.#say(peer, link, [word, ...link.repeatBudget.take(before)]);
  }

  /** Says something that may be lost, and waits for nothing that was said before. */
  sendLoose(peer: string, body: Body): void {
    this.#routes.send(peer, body);
  }

  /** Whether there is a way to that node and one back, as far as is known. */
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
