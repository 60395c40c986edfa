/**
 * The protocol between the nodes of a cluster. A frame is a list of messages for any number of groups. Messages between
 * the replicas of a group are opaque here, because the group's replication protocol encodes them. peer-codec.ts
 * has the encoding.
 *
 * Every message tolerates loss, duplication and reordering. These rules complete the types below:
 * - `forward-as` is a `forward` of an authorized `open-session` or `execute`, preceded by the client's principal.
 *   `forward-by` also names the client's access token, and `forward-within` adds that token's prefixes.
 *   `forward-for` is a `forward` of a read, preceded by 32-bit hashes of its client's access token, address, name and
 *   connection.
 * - A `snapshot-part` that covers only deleted keys holds a placeholder record, because an empty part ends the
 *   transfer. In `snapshot-changes`, an empty value deletes a record. `snapshot-request-sized` is a `snapshot-request`,
 *   preceded by the size that the part may have. The sender may choose a smaller size. `snapshot-request-kept` adds
 *   `kept` before that size, which may be 0. `snapshot-differences` is like `snapshot-changes`, preceded by `compared`.
 * - `spare` may name a removed node, which the layout tells apart.
 * - `disk-space` is sent while the sender can take less than 1 GiB. `memory` is sent every ten rounds, and when
 *   `isFull` changes. `clock-request` is sent at most every 10 s.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, NodeId, NodeLayout } from '@kvorum/common';
import type { StateRecord } from '../storage/storage-ports.ts';
import type { GroupHeartbeat } from './heartbeat-protocol.ts';
import type { PinMessage } from './pin-protocol.ts';
import type { ReaderId } from './reader-id.ts';
import type { RedisReport } from './redis-report.ts';
import type { TimeMessage } from './time-protocol.ts';

export type { GroupHeartbeat };

/** A number of WAL writes of one node, and the proof that this node reported it. See peer-commits.ts. */
export interface CommitCount {
  readonly count: number;
  readonly proof: number;
}

/** The time since a node last answered the sender's heartbeats. */
export interface Silence {
  readonly node: NodeId;
  readonly ms: number;
}

/** The messages of the control plane. */
export type ControlMessage =
  /** The sender has just received a join request from this spare. */
  | { readonly type: 'spare'; readonly spare: Pick<NodeLayout, 'instance' | 'address' | 'zone'> }
  /** The sender's disk is full. It tells the members of the metadata group in every round. */
  | { readonly type: 'disk-full' }
  /**
   * The sender's part in the split of its layout: the groups whose replicas are ready for the commit, and the groups
   * that it leads after their cut.
   */
  | {
      readonly type: 'split-report';
      readonly epoch: number;
      /** Whether the sender has given up the preparation for lack of disk space. */
      readonly isShortOfDisk: boolean;
      readonly ready: readonly GroupId[];
      readonly led: readonly GroupId[];
    }
  /** The coordinator suspects these nodes, and asks when the receiver last reached them. */
  | { readonly type: 'silence-request'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'silence-reply'; readonly silences: readonly Silence[] };

export type PeerMessage =
  | ControlMessage
  /** A step of a cluster snapshot. */
  | { readonly type: 'pin'; readonly body: PinMessage }
  /** The sender's remaining disk space, sent to its groups' peers in every round while it is short. */
  | {
      readonly type: 'disk-space';
      readonly isLow: boolean;
      readonly isBacklogged: boolean;
      readonly spareBytes: number;
    }
  /** A node with a full disk asks for the sizes of the groups. See rebuild-guard.ts. */
  | { readonly type: 'size-request'; readonly shortage: number }
  | {
      readonly type: 'size-reply';
      readonly shortage: number;
      readonly epoch: number;
      readonly groups: readonly { readonly group: GroupId; readonly bytes: number }[];
    }
  /** The `size-request` of a damaged node, which only a clean scrub answers. */
  | { readonly type: 'scrub-request'; readonly shortage: number }
  /** The answer of a node whose scrub is not clean. */
  | { readonly type: 'scrub-refusal'; readonly shortage: number }
  /** Asks for the receiver's wall clock; the reply repeats `probe`. See clock-watch.ts. */
  | { readonly type: 'clock-request'; readonly probe: number }
  | { readonly type: 'clock-reply'; readonly probe: number; readonly wallMs: number }
  /**
   * The sender's memory for the sessions and the leases of each replica, and for a large transaction. See
   * member-budgets.ts.
   */
  | {
      readonly type: 'memory';
      readonly sessionBytes: number;
      readonly leaseBytes: number;
      readonly partBytes: number;
      readonly isFull: boolean;
    }
  /** The sender works on a large request. See grace-period.ts. */
  | { readonly type: 'large-request' }
  /** Sent only by release 0.8, and ignored. Its sender delays a sync for an answer, but for at most 20 ms. */
  | {
      readonly type: 'sync-wave';
      readonly origin: NodeId;
      readonly number: number;
      readonly groups: readonly GroupId[];
    }
  /** The state of the sender's Redis port. See redis-directory.ts. */
  | { readonly type: 'redis-report'; readonly report: RedisReport }
  /** Asks how long the receiver's syncs take. See disk-speed.ts. */
  | { readonly type: 'sync-time-request'; readonly isSlow: boolean; readonly wantsProbe: boolean }
  | { readonly type: 'sync-time-reply'; readonly syncMs: number }
  /** The sender finds the receiver erratic. See complaints.ts. */
  | { readonly type: 'complaint' }
  /** The sender awaits the receiver's decisions. See decision-requests.ts. */
  | { readonly type: 'decision-request' }
  /** A step of the agreement on a group's downtime. */
  | { readonly type: 'time'; readonly group: GroupId; readonly body: TimeMessage }
  /** Asks for a heartbeat reply. */
  | { readonly type: 'heartbeat-request'; readonly round: number }
  /**
   * Answers a heartbeat request with the state of the groups that both nodes share. Round 0 marks an unsolicited
   * update, which is sent as soon as a group's state changes.
   */
  | {
      readonly type: 'heartbeat-reply';
      readonly round: number;
      /** The number of times that the sender has been started. */
      readonly incarnation: number;
      /** Increases with every reply of the incarnation, so that the receiver can recognize a stale one. */
      readonly number: number;
      /** The epoch of the sender's layout. */
      readonly epoch: number;
      /**
       * The nodes that the sender would reach as a leader: itself, and the members of its groups that answered in its
       * last round. Empty while its disk is stalled.
       */
      readonly reaches: readonly NodeId[];
      readonly groups: readonly GroupHeartbeat[];
    }
  /**
   * Part of every frame: the number of the sender's durable WAL commits, and the highest number that it has seen from
   * the receiver.
   */
  | { readonly type: 'commits'; readonly own: CommitCount; readonly yours: CommitCount }
  /** A message between the replicas of a group, encoded by the group's protocol. */
  | { readonly type: 'replica'; readonly group: GroupId; readonly body: Uint8Array }
  /**
   * A client request for the receiver to serve, or to forward again if `hops` is below the limit. The receiver ignores
   * a duplicate, and a message addressed to an earlier incarnation, because the first copy may have been refused as not
   * applied.
   */
  | {
      readonly type: 'forward';
      readonly id: number;
      readonly incarnation: number;
      readonly hops: number;
      readonly request: GroupRequest;
      /** The client of a read. @internal */
      readonly reader?: ReaderId | undefined;
    }
  | { readonly type: 'forwarded'; readonly id: number; readonly reply: GroupReply }
  | { readonly type: 'layout-request' }
  | { readonly type: 'layout'; readonly layout: Layout }
  /** Requests one part of a replica snapshot. Part 0 opens a transfer, whose number the requester chooses. */
  | {
      readonly type: 'snapshot-request';
      readonly group: GroupId;
      readonly transfer: number;
      readonly part: number;
      /** The fewest log entries that the state must reflect. */
      readonly atLeast: number;
      /**
       * What the requester kept of an earlier transfer. The sender skips those records if its state has the same log
       * position.
       */
      readonly resume: SnapshotProgress | undefined;
      /** The size that the part may have, if that is more than one chunk. @internal */
      readonly bytes?: number;
      /**
       * The requester has kept records, and can list them. The sender then compares them with its own, unless it has
       * the position of `resume` and this proof.
       *
       * @internal
       */
      readonly kept?: { readonly proof: Uint8Array };
    }
  | ({ readonly type: 'snapshot-inventory'; readonly group: GroupId; readonly transfer: number } & SnapshotInventory)
  /** One part of a replica snapshot. An empty part is the last, unless `isChanges` or `compared` is set. */
  | {
      readonly type: 'snapshot-part';
      readonly group: GroupId;
      readonly transfer: number;
      readonly part: number;
      /** The number of log entries that the state reflects. */
      readonly index: number;
      /** The log metadata that belongs to the state, encoded by the group's protocol. */
      readonly proof: Uint8Array;
      /** The checksum of all records of the transfer up to the end of this part. */
      readonly checksum: number;
      readonly records: readonly StateRecord[];
      /**
       * The records replace or delete those of earlier parts, and lead to a later `index`.
       *
       * @internal
       */
      readonly isChanges?: true;
      /**
       * The records replace or delete those that the requester has listed, and this many of its lists are finished.
       *
       * @internal
       */
      readonly compared?: number;
    }
  /** The sender cannot serve this transfer, or no longer can. The requester must start a new one. */
  | { readonly type: 'snapshot-lost'; readonly group: GroupId; readonly transfer: number }
  /**
   * Asks the receiver to keep its log from `index` on. A node that fetches a replica snapshot sends it to every member
   * in every round.
   */
  | { readonly type: 'snapshot-retain'; readonly group: GroupId; readonly index: number };

export type PeerMessageOf<Type extends PeerMessage['type']> = Extract<PeerMessage, { type: Type }>;

/**
 * The received part of a replica snapshot: the records of the state at log position `index`, up to and including
 * `lastKey`.
 */
export interface SnapshotProgress {
  readonly index: number;
  readonly lastKey: Uint8Array;
}

/** One of the lists of the records that the requester of a replica snapshot has kept, counted from 0. */
export interface SnapshotInventory {
  readonly number: number;
  readonly isLast: boolean;
  readonly checksum: number;
  /** The next keys in order, each with the digest of its value. */
  readonly digests: readonly StateRecord[];
}

export const SNAPSHOT_DIGEST_BYTES = 8;

/** The number of parts of a replica snapshot that are requested at a time. */
export const SNAPSHOT_WINDOW = 4;

/** The most times that a node can be started, far more than any real node is. */
export const INCARNATION_MAX = 2 ** 24;
