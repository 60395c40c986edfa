/**
 * The protocol between the nodes of a cluster: a frame is a list of messages for any number of groups. What the members of a
 * group say to each other is opaque here: the protocol that the group runs has its own encoding.
 */
import type { GroupId, GroupReply, GroupRequest, Layout, NodeId, NodeLayout, Writer } from '@kvorum/common';
import {
  copyBytes,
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
import { extended } from './extended.ts';
import type { PinMessage } from './pin-protocol.ts';
import { readPinMessage, writePinMessage } from './pin-protocol.ts';
import type { StateRecord } from './storage/storage-ports.ts';

/** What a member says of itself about one group, in the encoding of the group's protocol. */
export interface GroupHeartbeat {
  readonly group: GroupId;
  readonly body: Uint8Array;
}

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
  /** This spare has just sent me its join request. */
  | { readonly type: 'spare'; readonly spare: Pick<NodeLayout, 'instance' | 'address' | 'zone'> }
  /** My disk is full. To the members of the metadata group, each round. */
  | { readonly type: 'disk-full' }
  /** The coordinator suspects these nodes, and asks when the receiver last reached them. */
  | { readonly type: 'silence-request'; readonly nodes: readonly NodeId[] }
  | { readonly type: 'silence-reply'; readonly silences: readonly Silence[] };

export type PeerMessage =
  | ControlMessage
  /** A step of a cluster snapshot. It needs cluster version 3. */
  | { readonly type: 'pin'; readonly body: PinMessage }
  /** How much more the sender's disk can take. To the peers of its groups, each round while that is little. It needs cluster version 3. */
  | {
      readonly type: 'disk-space';
      readonly isLow: boolean;
      readonly isBacklogged: boolean;
      readonly spareBytes: number;
    }
  /** From a node with a full disk: how large are the groups? Both need cluster version 3. See rebuild-guard.ts. */
  | { readonly type: 'size-request'; readonly shortage: number }
  | {
      readonly type: 'size-reply';
      readonly shortage: number;
      readonly epoch: number;
      readonly groups: readonly { readonly group: GroupId; readonly bytes: number }[];
    }
  /** Asks for the receiver's wall clock; the reply repeats `probe`. Both need cluster version 4. See clock-watch.ts. */
  | { readonly type: 'clock-request'; readonly probe: number }
  | { readonly type: 'clock-reply'; readonly probe: number; readonly wallMs: number }
  /** Are you there? To every peer, each round. */
  | { readonly type: 'heartbeat-request'; readonly round: number }
  /**
   * I am, and this is how the groups are doing that we share. Round 0: not an answer, but news about some groups, sent
   * when they change rather than when the next round asks.
   */
  | {
      readonly type: 'heartbeat-reply';
      readonly round: number;
      /** How often the sender was started. */
      readonly incarnation: number;
      /** Grows with every reply of that incarnation: a copy that comes late says what was. */
      readonly number: number;
      /** Of the sender's layout. */
      readonly epoch: number;
      /** Whom the sender would reach if it led: itself, and who of its groups answered in its last round; nobody while its disk does not finish its writes. */
      readonly reaches: readonly NodeId[];
      readonly groups: readonly GroupHeartbeat[];
    }
  /** In every frame: commits that the sender has on disk, and what it knows of the receiver's. */
  | { readonly type: 'commits'; readonly own: CommitCount; readonly yours: CommitCount }
  /** Between the members of a group, in the encoding of its protocol. */
  | { readonly type: 'replica'; readonly group: GroupId; readonly body: Uint8Array }
  /**
   * Serve this request of a client of mine, or pass it on if `hops` is below the limit. Once: a repetition is ignored, also
   * by a later incarnation of the receiver than the one it was sent to, because the first copy may have been refused for good.
   */
  | {
      readonly type: 'forward';
      readonly id: number;
      readonly incarnation: number;
      readonly hops: number;
      readonly request: GroupRequest;
    }
  | { readonly type: 'forwarded'; readonly id: number; readonly reply: GroupReply }
  | { readonly type: 'layout-request' }
  | { readonly type: 'layout'; readonly layout: Layout }
  /** Send me this part of your state of the group; part 0 opens a transfer of the requester's choosing. */
  | {
      readonly type: 'snapshot-request';
      readonly group: GroupId;
      readonly transfer: number;
      readonly part: number;
      /** Log entries whose effects the state must have. */
      readonly atLeast: number;
      /** What I have of an earlier transfer: leave it out if your state is of the same position. */
      readonly resume: SnapshotProgress | undefined;
    }
  /** An empty part is the last, unless it `isChanges`. */
  | {
      readonly type: 'snapshot-part';
      readonly group: GroupId;
      readonly transfer: number;
      readonly part: number;
      /** Log entries whose effects the state has. */
      readonly index: number;
      /** What the sender's log says of the state, in the encoding of the group's protocol. */
      readonly proof: Uint8Array;
      /** Of all records of the transfer up to the end of this part. */
      readonly checksum: number;
      readonly records: readonly StateRecord[];
      /** The records replace or delete those of earlier parts, and lead to a later `index`. It needs cluster version 3. @internal */
      readonly isChanges?: true;
    }
  /** That transfer cannot be served here, or no longer: begin another one. */
  | { readonly type: 'snapshot-lost'; readonly group: GroupId; readonly transfer: number }
  /** I am fetching a state: keep your log from this position on. To every member, each round. */
  | { readonly type: 'snapshot-retain'; readonly group: GroupId; readonly index: number };

export type PeerMessageOf<Type extends PeerMessage['type']> = Extract<PeerMessage, { type: Type }>;

/** The records of the state at this log position, up to and with this key. */
export interface SnapshotProgress {
  readonly index: number;
  readonly lastKey: Uint8Array;
}

/** Parts of a snapshot that are asked for at a time. */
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
  // A `snapshot-part` that `isChanges`.
  'snapshot-changes',
  // A `forward-as` whose request also has an author. It needs cluster version 3.
  'forward-by',
  'clock-request',
  'clock-reply',
] as const;

/** How often a node can be started, far beyond any that is. */
export const INCARNATION_MAX = 2 ** 24;
/** The longest that a storage takes. */
const RECORD_KEY_BYTES_MAX = 2 ** 15;
const PROOF_BYTES_MAX = 1024;
const HEARTBEAT_BYTES_MAX = 1024;

/**
 * Begins a message between the members of a group, which its protocol writes right into the frame; `writer.endSized` takes what
 * this returns and ends it.
 */
export function beginReplicaMessage(writer: Writer, group: GroupId): number {
  return writer.u8(kinds.indexOf('replica')).uint(group).beginSized();
}

export function writePeerMessage(writer: Writer, message: PeerMessage): void {
  const principal =
    message.type === 'forward' && 'principal' in message.request ? message.request.principal : undefined;
  const author = message.type === 'forward' && message.request.type === 'execute' ? message.request.author : undefined;
  const isChanges = message.type === 'snapshot-part' && message.isChanges === true;
  if (principal === undefined) writer.u8(kinds.indexOf(isChanges ? 'snapshot-changes' : message.type));
  else if (author === undefined) writer.u8(kinds.indexOf('forward-as')).uint(principal);
  else writer.u8(kinds.indexOf('forward-by')).uint(principal).text(author);
  switch (message.type) {
    case 'heartbeat-request':
      writer.uint(message.round);
      return;
    case 'heartbeat-reply':
      writer.uint(message.round).uint(message.incarnation).uint(message.number).uint(message.epoch);
      writer.list(message.reaches, (w, node) => w.uint(node)).list(message.groups, writeGroupHeartbeat);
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
      return;
    case 'disk-space':
      writer.bool(message.isLow).bool(message.isBacklogged).uint(message.spareBytes);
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
 * Throws a DecodeError when the frame is not a list of messages. What the sender says of a group in a heartbeat is mostly what it said
 * `before`: then it is that very object, so that whoever has read it knows.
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
        groups: reader.list(PARTITIONS_MAX + 1, (r, place) => readGroupHeartbeat(r, before[place])),
      };
    case 'commits':
      return { type, own: readCommitCount(reader), yours: readCommitCount(reader) };
    case 'replica':
      return { type, group: reader.uint(PARTITIONS_MAX), body: reader.sized() };
    case 'forward':
      return readForward(reader);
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
      return { type };
    case 'disk-space':
      return { type, isLow: reader.bool(), isBacklogged: reader.bool(), spareBytes: reader.uint() };
    case 'clock-request':
      return { type, probe: reader.uint() };
    case 'clock-reply':
      return { type, probe: reader.uint(), wallMs: reader.uint() };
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
      return {
        type,
        group: reader.uint(PARTITIONS_MAX),
        transfer: reader.uint(),
        part: reader.uint(),
        atLeast: reader.uint(),
        resume: reader.bool() ? { index: reader.uint(), lastKey: reader.bytes(RECORD_KEY_BYTES_MAX) } : undefined,
      };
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

function writeGroupHeartbeat(writer: Writer, { group, body }: GroupHeartbeat): void {
  writer.uint(group).bytes(body);
}

function readGroupHeartbeat(reader: Reader, before: GroupHeartbeat | undefined): GroupHeartbeat {
  const group = reader.uint(PARTITIONS_MAX);
  const body = reader.bytesOr(before?.body, HEARTBEAT_BYTES_MAX);
  // Kept for as long as it is said again: a view would keep its whole frame.
  return group === before?.group && body === before.body ? before : { group, body: copyBytes(body) };
}
