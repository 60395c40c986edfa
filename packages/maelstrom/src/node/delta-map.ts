/**
 * A grow-only map that is replicated to every node, as a delta-state CRDT (Almeida, Shoker and Baquero, "Delta state
 * replicated data types", 2018). A node sends its changes to each peer until that peer acknowledges them. `join` merges
 * two values of a key. It must be commutative, associative and idempotent, so that neither reordering nor duplication
 * matters.
 *
 * Cost: in each interval with changes, one message with the changed entries to each peer, and its acknowledgement. A
 * message has at most `ENTRIES_MAX` entries, and only one is in flight to each peer.
 *
 * Failure: every node accepts changes at all times. After a partition heals, the missing changes arrive within an
 * interval and a timeout, if a reply takes at most two seconds. Periodic digests detect maps that differ although
 * everything was acknowledged, as after a node has lost its memory. That node is then sent all entries again.
 */
import type { MaelstromNode } from './maelstrom-node.ts';
import { integerOf, listOf } from './message.ts';
import { RpcError } from './rpc-error.ts';

const INTERVAL_MS = 200;
const ANSWER_MS_MAX = 2000;
const DIGEST_INTERVAL_MS = 2000;
const ENTRIES_MAX = 1000;

interface Peer {
  /** The keys whose current value the peer has not acknowledged, except those in flight. */
  readonly pending: Set<string>;
  asking: boolean;
  /** The peer's digest and this node's digest at their last comparison. */
  lastDigests: string;
}

export class DeltaMap<V> {
  readonly entries = new Map<string, V>();
  readonly #node: MaelstromNode;
  readonly #join: (a: V, b: V) => V;
  readonly #peers = new Map<string, Peer>();
  /** The sum of the entries' hashes. Equal maps have equal digests, whatever the order of their changes. */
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

  /** Joins the value into the local map, and queues the key for all peers. */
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
      // The peer is unreachable or slow, so send these keys again later.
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
    // Digests also differ while changes are in flight. So resend everything only if both are unchanged since the last
    // comparison.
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
