/**
 * A map that every node has and that only grows: what a node adds goes to each of the others until they have confirmed
 * it. Delta-state CRDTs (Almeida, Shoker and Baquero, "Delta state replicated data types", 2018): `join` puts two
 * values of a key together; it must be commutative, associative and idempotent, so that neither order nor repetition
 * matters.
 *
 * Cost: one message and its confirmation per change, node and interval, with what is new in it; a message has so many
 * entries at most, and one is under way to each node. Failure: every node takes changes at any time; what was cut off
 * arrives an interval and a timeout after the links are back, as long as an answer takes no more than two seconds. A
 * digest now and then finds maps that differ although all was confirmed, such as that of a node that lost its memory:
 * it is sent everything again.
 */
import type { MaelstromNode } from './maelstrom-node.ts';
import { integerOf, listOf } from './message.ts';
import { RpcError } from './rpc-error.ts';

const INTERVAL_MS = 200;
const ANSWER_MS_MAX = 2000;
const DIGEST_INTERVAL_MS = 2000;
const ENTRIES_MAX = 1000;

interface Peer {
  /** Keys whose present value it has not confirmed, but for those on their way. */
  readonly pending: Set<string>;
  asking: boolean;
  /** Its digest and this node's when they were compared last. */
  lastDigests: string;
}

export class DeltaMap<V> {
  readonly entries = new Map<string, V>();
  readonly #node: MaelstromNode;
  readonly #join: (a: V, b: V) => V;
  readonly #peers = new Map<string, Peer>();
  /** The sum of the entries' hashes: the same for equal maps, in whatever order they grew. */
  #digest = 0;

  constructor(node: MaelstromNode, join: (a: V, b: V) => V, isValue: (value: unknown) => value is V) {
    this.#node = node;
    this.#join = join;
    node.onInit(() => {
      for (const peer of node.peers) this.#peers.set(peer, { pending: new Set(), asking: false, lastDigests: '' });
      node.every(INTERVAL_MS, () => this.#spread());
      node.every(DIGEST_INTERVAL_MS, () => this.#compare());
    });
    node.handlePeers('delta', (body) => {
      const entries = listOf(body, 'entries');
      if (!entries.every((entry) => Array.isArray(entry) && typeof entry[0] === 'string' && isValue(entry[1])))
        throw new RpcError('malformed-request', `these are no entries: ${JSON.stringify(entries).slice(0, 200)}`);
      for (const [key, value] of entries as [string, V][]) this.#set(key, value);
      return { type: 'delta_ok' };
    });
    node.handlePeers('digest', (body, src) => {
      this.#onDigest(src, integerOf(body, 'digest'));
      return undefined;
    });
  }

  /** Changes it here, and before long everywhere. */
  add(key: string, value: V): void {
    this.#set(key, value);
    for (const { pending } of this.#peers.values()) pending.add(key);
  }

  #set(key: string, value: V): void {
    const before = this.entries.get(key);
    const after = before === undefined ? value : this.#join(before, value);
    this.entries.set(key, after);
    this.#digest = (this.#digest - hashOf(key, before) + hashOf(key, after)) >>> 0;
  }

  #spread(): void {
    for (const [id, peer] of this.#peers) if (!peer.asking && peer.pending.size > 0) void this.#send(id, peer);
  }

  async #send(id: string, peer: Peer): Promise<void> {
    const keys = [...peer.pending].slice(0, ENTRIES_MAX);
    for (const key of keys) peer.pending.delete(key);
    peer.asking = true;
    try {
      const entries = keys.map((key) => [key, this.entries.get(key)]);
      await this.#node.rpc(id, { type: 'delta', entries }, ANSWER_MS_MAX);
    } catch {
      // Cut off, or late: they are sent again.
      for (const key of keys) peer.pending.add(key);
    }
    peer.asking = false;
  }

  #compare(): void {
    const { peers, random } = this.#node;
    const peer = peers[random.nextUint32() % peers.length];
    if (peer !== undefined) this.#node.send(peer, { type: 'digest', digest: this.#digest });
  }

  #onDigest(src: string, digest: number): void {
    const peer = this.#peers.get(src);
    if (peer === undefined) return;
    const digests = `${digest} ${this.#digest}`;
    // Changes are on their way all the time. Two maps that differ and stand still have nothing on its way.
    if (digest !== this.#digest && digests === peer.lastDigests)
      for (const key of this.entries.keys()) peer.pending.add(key);
    peer.lastDigests = digests;
  }
}

/** FNV-1a (Fowler, Noll and Vo), by characters. */
function hashOf(key: string, value: unknown): number {
  if (value === undefined) return 0;
  let hash = 0x811c9dc5;
  for (const character of `${key} ${JSON.stringify(value)}`)
    hash = Math.imul(hash ^ (character.codePointAt(0) as number), 0x01000193);
  return hash >>> 0;
}
