/**
 * Detects a stale data directory. Every frame carries the sender's count of durable WAL commits, and the highest count
 * that it has seen from the receiver. If a peer has seen more commits than a node has, the node was restored from an
 * older copy. It has forgotten promises and entries that others rely on, so it must not vote until it has caught up.
 *
 * A node believes only counts that it has issued itself, so that a peer cannot take it out of service with a false one.
 * Each count carries a proof, derived from a secret that never leaves the node's disk. Every copy of its data has the
 * same secret.
 *
 * State: the peers' counts, which only grow. Changes are persisted in every heartbeat round, because all nodes may
 * crash at once.
 */
import type { Digest, NodeId, Random, Reader, Writer } from '@kvorum/common';
import { NODES_MAX } from '@kvorum/common';
import type { CommitCount } from '../../messages/peer-protocol.ts';
import { randomId } from '../../support/random-id.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { NodeRecord, NodeRecords } from '../../storage/storage-ports.ts';

const COUNTS_RECORD = 'peer-commits';
const COUNTS_FORMAT = 2;
const SECRET_RECORD = 'commits-secret';
const SECRET_FORMAT = 1;
/** The largest accepted jump of a commit count between two frames. More indicates corruption or a foreign program. */
const LEAP_MAX = 2 ** 32;
/**
 * The number of proofs that are computed together. A lone digest takes several times as long as one of many, because
 * its code has left the CPU cache.
 */
const PROOFS_AT_ONCE = 64;

const NO_COMMITS: CommitCount = { count: 0, proof: 0 };

export class PeerCommits {
  readonly #records: NodeRecords;
  readonly #digest: Digest;
  readonly #secret: string;
  readonly #counts: Map<NodeId, CommitCount>;
  /** The latest own counts, and the next ones. */
  #ownCounts: readonly CommitCount[] = [];
  #changed = false;
  /**
   * The commits that the WAL has lost. They still count, so that this node's count never falls below what peers have
   * seen.
   */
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
    this.#counts =
      counts === undefined
        ? new Map<NodeId, CommitCount>()
        : readSealed(counts, "the record of the peers' WAL write counts", COUNTS_FORMAT, readCounts);
  }

  /** The record of the secret. It must be durable before this node sends a frame. */
  get secretRecord(): NodeRecord {
    return { name: SECRET_RECORD, value: seal(SECRET_FORMAT, (writer) => writer.text(this.#secret)) };
  }

  /** The count and proof that this node reports when its WAL holds `inLog` commits. */
  own(inLog: number): CommitCount {
    const count = this.lost + inLog;
    if (count === 0) return NO_COMMITS;
    const first = count - (count % PROOFS_AT_ONCE);
    if (this.#ownCounts[0]?.count !== first)
      this.#ownCounts = Array.from({ length: PROOFS_AT_ONCE }, (_, offset) => ({
        count: first + offset,
        proof: this.#proofOf(first + offset),
      }));
    return this.#ownCounts[count - first] as CommitCount;
  }

  /** Whether this node issued the count, possibly from a later state of its data. */
  isOwn({ count, proof }: CommitCount): boolean {
    return proof === this.#proofOf(count);
  }

  #proofOf(count: number): number {
    return this.#digest(`${this.#secret} ${count}`);
  }

  /** The highest count that the peer has reported; 0 before its first frame. */
  of(peer: NodeId): CommitCount {
    return this.#counts.get(peer) ?? NO_COMMITS;
  }

  note(peer: NodeId, reported: CommitCount): void {
    const known = this.of(peer).count;
    if (reported.count <= known || reported.count > known + LEAP_MAX) return;
    this.#counts.set(peer, reported);
    this.#changed = true;
  }

  /** Drops the counts of removed nodes, whose ids never return, so that the record stays within its bound. */
  retain(nodes: readonly { readonly id: NodeId }[]): void {
    for (const peer of this.#counts.keys()) {
      const isMember = nodes.some(({ id }) => id === peer);
      if (!isMember) this.#counts.delete(peer);
    }
  }

  /** Persists the counts if they have changed. */
  save(done: () => void = () => undefined): void {
    if (!this.#changed) return done();
    this.#changed = false;
    const value = seal(COUNTS_FORMAT, (writer) => writeCounts(writer, this.#counts));
    this.#records.write([{ name: COUNTS_RECORD, value }], done);
  }
}

function writeCounts(writer: Writer, counts: ReadonlyMap<NodeId, CommitCount>): void {
  writer.list([...counts], (item, [peer, { count, proof }]) => item.uint(peer).uint(count).uint(proof));
}

function readCounts(reader: Reader): Map<NodeId, CommitCount> {
  const entries = reader.list(NODES_MAX, (item) => {
    const peer = item.uint();
    const count = item.uint();
    const proof = item.uint();
    return [peer, { count, proof }] as const;
  });
  return new Map(entries);
}
