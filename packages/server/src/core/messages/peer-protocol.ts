/**
 * The protocol between the nodes of a cluster. A frame is a list of messages for any number of groups. Messages between
 * the replicas of a group are opaque here, because the group's replication protocol encodes them.
 *
 * Every message tolerates loss, duplication and reordering. These rules complete the types below:
 * - `forward-as` is a `forward` of an authorized `open-session` or `execute`, preceded by the client's principal.
 *   `forward-by` also names the client's access token. `forward-for` is a `forward` of a read, preceded by 32-bit
 *   hashes of its client's access token, address, name and connection.
 * - A `snapshot-part` that covers only deleted keys holds a placeholder record, because an empty part ends the
 *   transfer. In `snapshot-changes`, an empty value deletes a record. `snapshot-request-sized` is a `snapshot-request`,
 *   preceded by the size that the part may have. The sender may choose a smaller size.
 * - From cluster version 3, `spare` may name a removed node, which the layout tells apart.
 * - `disk-space` is sent while the sender can take less than 1 GiB. `memory` is sent every ten rounds, and when
 *   `isFull` changes. `clock-request` is sent at most every 10 s.
 * - A `sync-wave` without groups says that a wave will follow.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, NodeId, NodeLayout, Writer } from '@kvorum/common';
import {
  DecodeError,
  FRAME_BYTES_MAX,
  NODES_MAX,
  PARTITIONS_MAX,
  readAddress,
  readGroupReply,
  readGroupRequest,
  readKind,
  EPOCH_MAX,
  readLayout,
  Reader,
  readZone,
  writeAddress,
  writeGroupReply,
  writeGroupRequest,
  writeLayout,
} from '@kvorum/common';
import { AUTHOR_BYTES_MAX } from '@kvorum/common/internal';
import { extended } from '../support/extended.ts';
import type { GroupHeartbeat } from './heartbeat-protocol.ts';
import { readGroupHeartbeats, writeGroupHeartbeats } from './heartbeat-protocol.ts';
import type { PinMessage } from './pin-protocol.ts';
import { readPinMessage, writePinMessage } from './pin-protocol.ts';
import type { ReaderId } from './reader-id.ts';
import type { RedisReport } from './redis-report.ts';
import { readRedisReport, writeRedisReport } from './redis-report.ts';
import type { StateRecord } from '../storage/storage-ports.ts';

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

/** The messages of the control plane. They need cluster version 2, and those about silence need 3. */
export type ControlMessage =
  /** The sender has just received a join request from this spare. */
  | { readonly type: 'spare'; readonly spare: Pick<NodeLayout, 'instance' | 'address' | 'zone'> }
  /** The sender's disk is full. It tells the members of the metadata group in every round. */
  | { readonly type: 'disk-full' }
  /** The coordinator suspects these nodes, and asks when the receiver last reached them. */
  | { readonly type: 'silence-request'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'silence-reply'; readonly silences: readonly Silence[] };

export type PeerMessage =
  | ControlMessage
  /** A step of a cluster snapshot. It needs cluster version 3. */
  | { readonly type: 'pin'; readonly body: PinMessage }
  /**
   * The sender's remaining disk space, sent to its groups' peers in every round while it is short. It needs cluster
   * version 3.
   */
  | {
      readonly type: 'disk-space';
      readonly isLow: boolean;
      readonly isBacklogged: boolean;
      readonly spareBytes: number;
    }
  /**
   * A node with a full disk asks for the sizes of the groups. Request and reply need cluster version 3. See
   * rebuild-guard.ts.
   */
  | { readonly type: 'size-request'; readonly shortage: number }
  | {
      readonly type: 'size-reply';
      readonly shortage: number;
      readonly epoch: number;
      readonly groups: readonly { readonly group: GroupId; readonly bytes: number }[];
    }
  /** The `size-request` of a damaged node, which only a clean scrub answers. It needs cluster version 6. */
  | { readonly type: 'scrub-request'; readonly shortage: number }
  /** The answer of a node whose scrub is not clean. */
  | { readonly type: 'scrub-refusal'; readonly shortage: number }
  /** Asks for the receiver's wall clock; the reply repeats `probe`. Both need cluster version 4. See clock-watch.ts. */
  | { readonly type: 'clock-request'; readonly probe: number }
  | { readonly type: 'clock-reply'; readonly probe: number; readonly wallMs: number }
  /**
   * The sender's memory for the sessions and the leases of each replica, and for a large transaction. It needs cluster
   * version 5. See member-budgets.ts.
   */
  | {
      readonly type: 'memory';
      readonly sessionBytes: number;
      readonly leaseBytes: number;
      readonly partBytes: number;
      readonly isFull: boolean;
    }
  /** The sender works on a large request. It needs cluster version 5. See grace-period.ts. */
  | { readonly type: 'large-request' }
  /**
   * This frame has the sender's part of the entries that `origin` causes in these groups. It needs cluster version 6.
   * See sync-waves.ts.
   */
  | {
      readonly type: 'sync-wave';
      readonly origin: NodeId;
      readonly number: number;
      readonly groups: readonly GroupId[];
    }
  /** The state of the sender's Redis port. It needs cluster version 6. See redis-directory.ts. */
  | { readonly type: 'redis-report'; readonly report: RedisReport }
  /** Asks how long the receiver's syncs take. Request and reply need cluster version 6. See disk-speed.ts. */
  | { readonly type: 'sync-time-request'; readonly isSlow: boolean; readonly wantsProbe: boolean }
  | { readonly type: 'sync-time-reply'; readonly syncMs: number }
  /** The sender finds the receiver erratic. It needs cluster version 6. See complaints.ts. */
  | { readonly type: 'complaint' }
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
      /** The size that the part may have, if that is more than one chunk. It needs cluster version 6. @internal */
      readonly bytes?: number;
    }
  /** One part of a replica snapshot. An empty part is the last, unless `isChanges` is set. */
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
       * The records replace or delete those of earlier parts, and lead to a later `index`. It needs cluster version 3.
       *
       * @internal
       */
      readonly isChanges?: true;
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

/** The number of parts of a replica snapshot that are requested at a time. */
export const SNAPSHOT_WINDOW = 4;

const kinds = [
  'heartbeat-request',
  'heartbeat-reply',
  'commits',
  'replica',
  'forward',
  'forwarded',
  'layout-request',
  'layout',
  'snapshot-request',
  'snapshot-part',
  'snapshot-lost',
  'snapshot-retain',
  'spare',
  'disk-full',
  // A `forward` whose request has a principal. It needs cluster version 2.
  'forward-as',
  'silence-request',
  'silence-reply',
  'disk-space',
  'size-request',
  'size-reply',
  'pin',
  // A `snapshot-part` with `isChanges` set.
  'snapshot-changes',
  // A `forward-as` whose request also has an author. It needs cluster version 3.
  'forward-by',
  'clock-request',
  'clock-reply',
  // A `forward` with a reader. It needs cluster version 5.
  'forward-for',
  'memory',
  'large-request',
  'sync-wave',
  'scrub-request',
  'scrub-refusal',
  // A `snapshot-request` with a size.
  'snapshot-request-sized',
  'redis-report',
  'sync-time-request',
  'sync-time-reply',
  'complaint',
] as const;

/** The most times that a node can be started, far more than any real node is. */
export const INCARNATION_MAX = 2 ** 24;
/** The longest key that a storage accepts. */
const RECORD_KEY_BYTES_MAX = 2 ** 15;
const PROOF_BYTES_MAX = 1024;

/**
 * Begins a replica message, whose body the group's protocol writes directly into the frame. Pass the result to
 * `writer.endSized` to end the message.
 */
export function beginReplicaMessage(writer: Writer, group: GroupId): number {
  return writer.u8(kinds.indexOf('replica')).uint(group).beginSized();
}

export function writePeerMessage(writer: Writer, message: PeerMessage): void {
  const principal =
    message.type === 'forward' && 'principal' in message.request ? message.request.principal : undefined;
  const author = message.type === 'forward' && message.request.type === 'execute' ? message.request.author : undefined;
  const isChanges = message.type === 'snapshot-part' && message.isChanges === true;
  if (message.type === 'forward' && message.reader !== undefined) {
    writer.u8(kinds.indexOf('forward-for'));
    for (const hash of message.reader) writer.u32(hash);
  } else if (message.type === 'snapshot-request' && message.bytes !== undefined) {
    writer.u8(kinds.indexOf('snapshot-request-sized')).uint(message.bytes);
  } else if (principal === undefined) writer.u8(kinds.indexOf(isChanges ? 'snapshot-changes' : message.type));
  else if (author === undefined) writer.u8(kinds.indexOf('forward-as')).uint(principal);
  else writer.u8(kinds.indexOf('forward-by')).uint(principal).text(author);
  switch (message.type) {
    case 'heartbeat-request':
      writer.uint(message.round);
      return;
    case 'heartbeat-reply':
      writer.uint(message.round).uint(message.incarnation).uint(message.number).uint(message.epoch);
      writer.list(message.reaches, (w, node) => w.uint(node));
      writeGroupHeartbeats(writer, message.groups);
      return;
    case 'commits':
      writer.uint(message.own.count).uint(message.own.proof).uint(message.yours.count).uint(message.yours.proof);
      return;
    case 'replica':
      writer.uint(message.group).u32(message.body.length).raw(message.body);
      return;
    case 'forward':
      writer.uint(message.id).uint(message.incarnation).uint(message.hops);
      writeGroupRequest(writer, message.request);
      return;
    case 'forwarded':
      writer.uint(message.id);
      writeGroupReply(writer, message.reply);
      return;
    case 'layout-request':
    case 'disk-full':
    case 'complaint':
    case 'large-request':
      return;
    case 'disk-space':
      writer.bool(message.isLow).bool(message.isBacklogged).uint(message.spareBytes);
      return;
    case 'memory':
      writer.uint(message.sessionBytes).uint(message.leaseBytes).uint(message.partBytes).bool(message.isFull);
      return;
    case 'sync-wave':
      writer.uint(message.origin).uint(message.number);
      writer.list(message.groups, (w, group) => w.uint(group));
      return;
    case 'redis-report':
      writeRedisReport(writer, message.report);
      return;
    case 'sync-time-request':
      writer.bool(message.isSlow).bool(message.wantsProbe);
      return;
    case 'sync-time-reply':
      writer.uint(message.syncMs);
      return;
    case 'pin':
      writePinMessage(writer, message.body);
      return;
    case 'clock-request':
      writer.uint(message.probe);
      return;
    case 'clock-reply':
      writer.uint(message.probe).uint(message.wallMs);
      return;
    case 'scrub-request':
    case 'scrub-refusal':
    case 'size-request':
      writer.uint(message.shortage);
      return;
    case 'size-reply':
      writer.uint(message.shortage).uint(message.epoch);
      writer.list(message.groups, (w, { group, bytes }) => w.uint(group).uint(bytes));
      return;
    case 'spare':
      writeAddress(writer.text(message.spare.instance), message.spare.address);
      writer.text(message.spare.zone ?? '');
      return;
    case 'silence-request':
      writer.list(message.nodes, (w, node) => w.uint(node));
      return;
    case 'silence-reply':
      writer.list(message.silences, (w, { node, ms }) => w.uint(node).uint(ms));
      return;
    case 'layout':
      writeLayout(writer, message.layout);
      return;
    case 'snapshot-request':
      writer.uint(message.group).uint(message.transfer).uint(message.part).uint(message.atLeast);
      writer.bool(message.resume !== undefined);
      if (message.resume !== undefined) writer.uint(message.resume.index).bytes(message.resume.lastKey);
      return;
    case 'snapshot-retain':
      writer.uint(message.group).uint(message.index);
      return;
    case 'snapshot-part':
      writer.uint(message.group).uint(message.transfer).uint(message.part).uint(message.index);
      writer.bytes(message.proof).uint(message.checksum);
      writer.list(message.records, (w, record) => w.bytes(record.key).bytes(record.value ?? new Uint8Array()));
      return;
    case 'snapshot-lost':
      writer.uint(message.group).uint(message.transfer);
      return;
  }
}

function readCommitCount(reader: Reader): CommitCount {
  return { count: reader.uint(), proof: reader.uint() };
}

/**
 * Throws a DecodeError if the frame is not a list of messages. A group heartbeat that equals its counterpart in
 * `before`, as most do, is returned as that same object, so callers can detect changes by identity.
 */
export function decodePeerFrame(frame: Uint8Array, before: readonly GroupHeartbeat[] = []): PeerMessage[] {
  const reader = new Reader(frame);
  const messages: PeerMessage[] = [];
  while (reader.remaining > 0) messages.push(readPeerMessage(reader, before));
  return messages;
}

function readPeerMessage(reader: Reader, before: readonly GroupHeartbeat[]): PeerMessage {
  const type = readKind(reader, kinds);
  switch (type) {
    case 'heartbeat-request':
      return { type, round: reader.uint() };
    case 'heartbeat-reply':
      return {
        type,
        round: reader.uint(),
        incarnation: reader.uint(INCARNATION_MAX),
        number: reader.uint(),
        epoch: reader.uint(EPOCH_MAX),
        reaches: reader.list(NODES_MAX, (r) => r.uint()),
        groups: readGroupHeartbeats(reader, before),
      };
    case 'commits':
      return { type, own: readCommitCount(reader), yours: readCommitCount(reader) };
    case 'replica':
      return { type, group: reader.uint(PARTITIONS_MAX), body: reader.sized() };
    case 'forward':
      return readForward(reader);
    case 'sync-wave':
      return {
        type,
        origin: reader.uint(),
        number: reader.uint(),
        groups: reader.list(PARTITIONS_MAX + 1, (r) => r.uint(PARTITIONS_MAX)),
      };
    case 'redis-report':
      return { type, report: readRedisReport(reader) };
    case 'sync-time-request':
      return { type, isSlow: reader.bool(), wantsProbe: reader.bool() };
    case 'sync-time-reply':
      return { type, syncMs: reader.uint() };
    case 'pin':
      return { type, body: readPinMessage(reader) };
    case 'forward-as': {
      const principal = reader.uint();
      const forward = readForward(reader);
      const { request } = forward;
      if (request.type !== 'execute' && request.type !== 'open-session')
        throw new DecodeError('a read has no principal');
      return { ...forward, request: extended(request, { principal }) };
    }
    case 'forward-for': {
      const client = [reader.u32(), reader.u32(), reader.u32(), reader.u32()] as const;
      return extended(readForward(reader), { reader: client });
    }
    case 'forward-by': {
      const sender = { principal: reader.uint(), author: reader.text(AUTHOR_BYTES_MAX) };
      const forward = readForward(reader);
      if (forward.request.type !== 'execute') throw new DecodeError('only commands have an author');
      return { ...forward, request: extended(forward.request, sender) };
    }
    case 'forwarded':
      return { type, id: reader.uint(), reply: readGroupReply(reader) };
    case 'layout-request':
    case 'disk-full':
    case 'complaint':
    case 'large-request':
      return { type };
    case 'disk-space':
      return { type, isLow: reader.bool(), isBacklogged: reader.bool(), spareBytes: reader.uint() };
    case 'memory':
      return {
        type,
        sessionBytes: reader.uint(),
        leaseBytes: reader.uint(),
        partBytes: reader.uint(),
        isFull: reader.bool(),
      };
    case 'clock-request':
      return { type, probe: reader.uint() };
    case 'clock-reply':
      return { type, probe: reader.uint(), wallMs: reader.uint() };
    case 'scrub-request':
    case 'scrub-refusal':
    case 'size-request':
      return { type, shortage: reader.uint() };
    case 'size-reply':
      return {
        type,
        shortage: reader.uint(),
        epoch: reader.uint(),
        groups: reader.list(PARTITIONS_MAX + 1, (r) => ({ group: r.uint(), bytes: r.uint() })),
      };
    case 'spare':
      return { type, spare: { instance: reader.text(64), address: readAddress(reader), ...readZone(reader) } };
    case 'silence-request':
      return { type, nodes: reader.list(NODES_MAX, (r) => r.uint()) };
    case 'silence-reply':
      return { type, silences: reader.list(NODES_MAX, (r) => ({ node: r.uint(), ms: r.uint() })) };
    case 'layout':
      return { type, layout: readLayout(reader) };
    case 'snapshot-request':
      return readSnapshotRequest(reader);
    case 'snapshot-request-sized':
      return { bytes: reader.uint(FRAME_BYTES_MAX), ...readSnapshotRequest(reader) };
    case 'snapshot-retain':
      return { type, group: reader.uint(PARTITIONS_MAX), index: reader.uint() };
    case 'snapshot-lost':
      return { type, group: reader.uint(PARTITIONS_MAX), transfer: reader.uint() };
    case 'snapshot-part':
      return readSnapshotPart(reader);
    case 'snapshot-changes': {
      const part = readSnapshotPart(reader);
      // A stored value is never empty, because it has a seal.
      const records = part.records.map(({ key, value }) => ({ key, value: value?.length === 0 ? undefined : value }));
      return { ...part, records, isChanges: true };
    }
  }
}

function readSnapshotRequest(reader: Reader): PeerMessageOf<'snapshot-request'> {
  return {
    type: 'snapshot-request',
    group: reader.uint(PARTITIONS_MAX),
    transfer: reader.uint(),
    part: reader.uint(),
    atLeast: reader.uint(),
    resume: reader.bool() ? { index: reader.uint(), lastKey: reader.bytes(RECORD_KEY_BYTES_MAX) } : undefined,
  };
}

function readSnapshotPart(reader: Reader): PeerMessageOf<'snapshot-part'> {
  return {
    type: 'snapshot-part',
    group: reader.uint(PARTITIONS_MAX),
    transfer: reader.uint(),
    part: reader.uint(),
    index: reader.uint(),
    proof: reader.bytes(PROOF_BYTES_MAX),
    checksum: reader.uint(),
    records: reader.list(FRAME_BYTES_MAX, (r) => ({
      key: r.bytes(RECORD_KEY_BYTES_MAX),
      value: r.bytes(FRAME_BYTES_MAX),
    })),
  };
}

function readForward(reader: Reader): PeerMessageOf<'forward'> {
  return {
    type: 'forward',
    id: reader.uint(),
    incarnation: reader.uint(INCARNATION_MAX),
    hops: reader.uint(),
    request: readGroupRequest(reader),
  };
}
