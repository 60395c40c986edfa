/**
 * How many commits of its log each other node had on disk when it last spoke. Nodes tell each other with every frame: one that others
 * have heard more of than it has itself was given an older copy of its data. It has forgotten promises and entries that others count on,
 * so it must not vote before it has caught up.
 *
 * A node believes only numbers that it has said itself, lest somebody else can end it with one: each comes with a proof, which takes a
 * secret that never leaves its disk. Every copy of its data has the secret.
 *
 * State: the counts, which only grow. What is new of them is written down in every heartbeat round, for all nodes may end at once, and nobody
 * be left who remembers them.
 */
import type { Digest, NodeId, Random } from '@kvorum/common';
import { NODES_MAX } from '@kvorum/common';
import type { CommitCount } from '../peer-protocol.ts';
import { randomId } from '../random-id.ts';
import { readSealed, seal } from '../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../storage/storage-ports.ts';

const COUNTS_RECORD = 'peer-commits';
const COUNTS_FORMAT = 2;
const SECRET_RECORD = 'commits-secret';
const SECRET_FORMAT = 1;
/** Of one frame to the next no node writes so much: that is damage, or comes from a program that is none of ours. */
const LEAP_MAX = 2 ** 32;

const none: CommitCount = { count: 0, proof: 0 };

export class PeerCommits {
  readonly #records: NodeRecords;
  readonly #digest: Digest;
  readonly #secret: string;
  readonly #counts: Map<NodeId, CommitCount>;
  #own = none;
  #changed = false;
  /** Commits that the log has lost: they count all the same, so that it never falls behind what others have heard. */
  lost = 0;

  constructor(records: NodeRecords, random: Random, digest: Digest) {
    this.#records = records;
    this.#digest = digest;
    const secret = records.read(SECRET_RECORD);
    this.#secret =
      secret === undefined
        ? randomId(random) + randomId(random)
        : readSealed(secret, 'the secret of this node', SECRET_FORMAT, (reader) => reader.text(32));
    const counts = records.read(COUNTS_RECORD);
    this.#counts = new Map(
      counts &&
        readSealed(counts, "the record of the peers' WAL write counts", COUNTS_FORMAT, (reader) =>
          reader.list(NODES_MAX, (r) => [r.uint(), { count: r.uint(), proof: r.uint() }] as const),
        ),
    );
  }

  /** To be on disk before this node speaks. */
  get secretRecord(): NodeRecord {
    return { name: SECRET_RECORD, value: seal(SECRET_FORMAT, (writer) => writer.text(this.#secret)) };
  }

  /** What this node says of itself when its log has so many commits. */
  own(inLog: number): CommitCount {
    const count = this.lost + inLog;
    if (count !== this.#own.count) this.#own = { count, proof: this.#proofOf(count) };
    return this.#own;
  }

  /** Whether this node, or a later state of its data, has said so. */
  isOwn({ count, proof }: CommitCount): boolean {
    return proof === this.#proofOf(count);
  }

  #proofOf(count: number): number {
    return this.#digest(`${this.#secret} ${count}`);
  }

  /** 0 before it spoke. */
  of(peer: NodeId): CommitCount {
    return this.#counts.get(peer) ?? none;
  }

  note(peer: NodeId, said: CommitCount): void {
    const known = this.of(peer).count;
    if (said.count <= known || said.count > known + LEAP_MAX) return;
    this.#counts.set(peer, said);
    this.#changed = true;
  }

  /** Drops the counts of removed nodes, whose ids never return, so that the record stays within its bound. */
  retain(nodes: readonly { readonly id: NodeId }[]): void {
    for (const peer of this.#counts.keys()) if (!nodes.some(({ id }) => id === peer)) this.#counts.delete(peer);
  }

  /** Writes down what is new. */
  save(done: () => void = () => undefined): void {
    if (!this.#changed) return done();
    this.#changed = false;
    const value = seal(COUNTS_FORMAT, (writer) =>
      writer.list([...this.#counts], (w, [peer, { count, proof }]) => w.uint(peer).uint(count).uint(proof)),
    );
    this.#records.write([{ name: COUNTS_RECORD, value }], done);
  }
}
