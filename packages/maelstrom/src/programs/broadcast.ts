/**
 * Broadcast through a relay that batches. A node forwards its clients' values to the relay, which periodically sends
 * them to all nodes.
 *
 * Cost: one message to the relay per value, and one to every node per batch. A value must reach all nodes within a
 * given time. Two message delays use part of that time, and the relay waits for the rest, D. If values arrive often
 * enough, nodes batch them too, for a part p of D. With n nodes that each get a value every t, the rate of messages is
 * n / (p + t) + (n - 1) / (D - p). It is lowest when both terms are about equal, at p = (D - t) / 2.
 *
 * Failure: any node can be the relay. A relay that does not spread a node's values is replaced by the next node in the
 * list, until it answers again. Once a second, each node compares its logs with those of a random peer, which recovers
 * lost values after a partition. A node that learns values this way sends them to all nodes, because its whole side of
 * the partition may lack them.
 */
import type { MaelstromNode } from '../node/maelstrom-node.ts';
import type { Body } from '../node/message.ts';
import { fieldOf, integerOf, listOf, objectOf } from '../node/message.ts';
import { OriginLogs } from '../node/origin-logs.ts';
import type { Item, Lengths } from '../node/origin-logs.ts';

/**
 * All values must reach all nodes within 5 s of a partition's end. Two comparisons replace a silent relay, a third
 * finds the missing values, and spreading them takes the remaining time.
 */
const COMPARE_INTERVAL_MS = 1000;
/** A value may be this late before comparisons treat it as missing. */
const LATE_MS_MAX = 300;
/** The weight of the newest sample in the moving average `#betweenMs`. */
const NEWEST_SHARE = 0.1;
/** The timeout of a comparison. It can be long, because nothing waits for the result. */
const ANSWER_MS_MAX = 5000;

export class Broadcast {
  readonly #node: MaelstromNode;
  readonly #withinMs: number;
  readonly #logs = new OriginLogs();
  /** The relay's index in the list of nodes. */
  #relay = 0;
  /** The shortest one-way delay measured. Until there is one, values are not batched. */
  #hopMs = Infinity;
  /** The moving average of the time between two values from this node's clients. */
  #betweenMs = Infinity;
  #lastValueMs = -Infinity;
  /** The clients' values that wait to be sent to the relay. */
  #waiting: Item[] = [];
  /** The values to send to all nodes, and the time by which that is due. */
  #news: Item[] = [];
  #newsDueMs = Infinity;
  #cancelSpread: () => void = () => undefined;
  /** The log lengths in the latest batch that any node has sent to all. */
  #told: Lengths = {};
  /** The log lengths that all nodes should have reached by now. */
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
    // Compare at once, because batching starts only when the message delay is known.
    node.onReady(() => void this.#compare());
    node.onInit(() => node.every(COMPARE_INTERVAL_MS, () => void this.#compare()));
  }

  /** Merges the message's items, and returns those that were new. */
  #learn(body: Body): readonly Item[] {
    return this.#logs.merge(listOf(body, 'items') as Item[]);
  }

  /** The total time for which a value may wait in batches. */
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
    // The peer is unreachable. The next comparison picks a peer anew.
    if (answer === undefined) return;
    this.#hopMs = Math.min(this.#hopMs, (clock.monotonicMs() - askedMs) / 2);
    this.#relay = Math.min(this.#relay, nodeIds.indexOf(peer), nodeIds.indexOf(id));
    this.#tellAll(this.#learn(answer), 0);
    const lacking = this.#logs.since(objectOf(answer, 'has') as Lengths, this.#settled);
    if (lacking.length > 0) this.#node.send(peer, { type: 'hand-on', items: lacking, waitedMs: 0 });
  }
}
