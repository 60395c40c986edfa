/**
 * Broadcast through a relay that batches: a node hands on what it was told to the relay, which tells everybody once in
 * a while.
 *
 * Cost: one message to the relay for each value, and one to every node for all values that come while the relay waits.
 * It waits as long as it may: a value is to be everywhere within a given time, of which two messages take their part.
 * Where values come so often that several meet at a node, they wait there, too. With n nodes, a value at each every t,
 * and the time D for both to wait, of it p at the node, that makes n / (p + t) + (n - 1) / (D - p) messages: the least
 * where both parts are about equal, at p = (D - t) / 2.
 *
 * Failure: every node can be the relay. One that does not do its work is replaced by the next node of the list, until
 * it answers again. Once a second each node compares what it has with some other node, so what was lost is found when
 * the links are back; who learns something that way tells everybody, as all of its side may lack it.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import type { Body } from '../node/message.ts';
import { fieldOf, integerOf, listOf, objectOf } from '../node/message.ts';
import { OriginLogs } from '../node/origin-logs.ts';
import type { Item, Lengths } from '../node/origin-logs.ts';

/**
 * Everything is to be everywhere 5 s after the network is whole: two comparisons replace a relay that is silent, one
 * more finds what is lacking, and it takes its time to pass that on.
 */
const COMPARE_INTERVAL_MS = 1000;
/** By so much a value may miss its time before anybody looks for it. */
const LATE_MS_MAX = 300;
/** Of the time between two values of a node: the latest one counts for so much. */
const NEWEST_SHARE = 0.1;
/** Nothing waits for it. */
const ANSWER_MS_MAX = 5000;

export class Broadcast {
  readonly #node: MaelstromNode;
  readonly #withinMs: number;
  readonly #logs = new OriginLogs();
  /** The place in the list of nodes of the one that relays. */
  #relay = 0;
  /** The least that a message took; as long as it is not known, nothing waits. */
  #hopMs = Infinity;
  /** Between two values that clients told this node. */
  #betweenMs = Infinity;
  #lastValueMs = -Infinity;
  /** Of clients, for the relay. */
  #waiting: Item[] = [];
  /** To be told to everybody, at the latest then. */
  #news: Item[] = [];
  #newsDueMs = Infinity;
  #cancelSpread: () => void = () => undefined;
  /** What somebody had who told everybody last. */
  #told: Lengths = {};
  /** What everybody should have by now. */
  #settled: Lengths = {};

  constructor(node: MaelstromNode, withinMs: number) {
    this.#node = node;
    this.#withinMs = withinMs;
    node.handle('read', () => ({ type: 'read_ok', messages: this.#logs.values }));
    node.handle('broadcast', (body) => {
      this.#take(this.#logs.append(node.id, fieldOf(body, 'message')));
      return { type: 'broadcast_ok' };
    });
    node.handlePeers('hand-on', (body) => this.#tellAll(this.#learn(body), integerOf(body, 'waitedMs')));
    node.handlePeers('spread', (body) => {
      this.#learn(body);
      this.#told = objectOf(body, 'has') as Lengths;
      return undefined;
    });
    node.handlePeers('compare', (body) => ({
      type: 'compare_ok',
      has: this.#logs.lengths,
      items: this.#logs.since(objectOf(body, 'has') as Lengths, this.#settled),
    }));
    // The sooner it is known how long messages take, the sooner values wait for each other.
    node.onReady(() => void this.#compare());
    node.onInit(() => node.every(COMPARE_INTERVAL_MS, () => void this.#compare()));
  }

  /** Returns what was new. */
  #learn(body: Body): readonly Item[] {
    return this.#logs.merge(listOf(body, 'items') as Item[]);
  }

  /** What waiting may take in all. */
  get #pauseMs(): number {
    return Math.max(0, this.#withinMs - 2 * this.#hopMs);
  }

  #take(item: Item): void {
    const nowMs = this.#node.clock.monotonicMs();
    const betweenMs = nowMs - this.#lastValueMs;
    this.#lastValueMs = nowMs;
    if (this.#betweenMs === Infinity) this.#betweenMs = betweenMs;
    else this.#betweenMs += NEWEST_SHARE * (betweenMs - this.#betweenMs);
    this.#waiting.push(item);
    if (this.#waiting.length > 1) return;
    const isRelay = this.#node.nodeIds[this.#relay] === this.#node.id;
    const waitedMs = isRelay ? 0 : Math.max(0, Math.floor((this.#pauseMs - this.#betweenMs) / 2));
    const handOn = (): void => this.#handOn(this.#waiting.splice(0), waitedMs);
    if (waitedMs === 0) handOn();
    else this.#node.clock.setTimer(waitedMs, handOn);
  }

  #handOn(items: readonly Item[], waitedMs: number): void {
    const relay = this.#node.nodeIds[this.#relay] as string;
    if (relay === this.#node.id) this.#tellAll(items, waitedMs);
    else this.#node.send(relay, { type: 'hand-on', items, waitedMs });
  }

  #tellAll(items: readonly Item[], waitedMs: number): undefined {
    if (items.length === 0) return;
    this.#news.push(...items);
    const { clock } = this.#node;
    const pauseMs = Math.max(0, this.#pauseMs - waitedMs);
    if (clock.monotonicMs() + pauseMs >= this.#newsDueMs) return;
    this.#newsDueMs = clock.monotonicMs() + pauseMs;
    this.#cancelSpread();
    this.#cancelSpread = clock.setTimer(pauseMs, () => this.#spread());
  }

  #spread(): void {
    this.#told = this.#logs.lengths;
    for (const peer of this.#node.peers) this.#node.send(peer, { type: 'spread', has: this.#told, items: this.#news });
    this.#news = [];
    this.#newsDueMs = Infinity;
  }

  async #compare(): Promise<void> {
    const { id, nodeIds, peers, random, clock } = this.#node;
    const has = this.#logs.lengths;
    clock.setTimer(this.#withinMs + LATE_MS_MAX, () => (this.#settled = has));
    const untold = this.#logs.since({ ...this.#settled, [id]: this.#told[id] ?? 0 }, this.#settled);
    if (untold.length > 0) {
      this.#relay = (this.#relay + 1) % nodeIds.length;
      this.#handOn(untold, 0);
    }
    const peer = peers[random.nextUint32() % peers.length];
    if (peer === undefined) return;
    const askedMs = clock.monotonicMs();
    const answer = await this.#node.rpc(peer, { type: 'compare', has }, ANSWER_MS_MAX).catch(() => undefined);
    // Cut off: the next one may answer.
    if (answer === undefined) return;
    this.#hopMs = Math.min(this.#hopMs, (clock.monotonicMs() - askedMs) / 2);
    this.#relay = Math.min(this.#relay, nodeIds.indexOf(peer), nodeIds.indexOf(id));
    this.#tellAll(this.#learn(answer), 0);
    const lacking = this.#logs.since(objectOf(answer, 'has') as Lengths, this.#settled);
    if (lacking.length > 0) this.#node.send(peer, { type: 'hand-on', items: lacking, waitedMs: 0 });
  }
}
