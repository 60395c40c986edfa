/** Encodes and decodes the messages of peer-protocol.ts. A message begins with the index of its kind in `kinds`. */
import type { GroupId, Writer } from '@kvorum/common';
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
import { AUTHOR_BYTES_MAX, extended } from '@kvorum/common/internal';
import type { StateRecord } from '../storage/storage-ports.ts';
import type { GroupHeartbeat } from './heartbeat-protocol.ts';
import { readGroupHeartbeats, writeGroupHeartbeats } from './heartbeat-protocol.ts';
import type { CommitCount, PeerMessage, PeerMessageOf } from './peer-protocol.ts';
import { INCARNATION_MAX, SNAPSHOT_DIGEST_BYTES } from './peer-protocol.ts';
import { readPinMessage, writePinMessage } from './pin-protocol.ts';
import { readRedisReport, writeRedisReport } from './redis-report.ts';
import { readTimeMessage, writeTimeMessage } from './time-protocol.ts';
import { readPrefixes, writePrefixes } from '../state/token-prefixes-codec.ts';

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
  // A `forward` whose request has a principal.
  'forward-as',
  'silence-request',
  'silence-reply',
  'disk-space',
  'size-request',
  'size-reply',
  'pin',
  // A `snapshot-part` with `isChanges` set.
  'snapshot-changes',
  // A `forward-as` whose request also has an author.
  'forward-by',
  'clock-request',
  'clock-reply',
  // A `forward` with a reader.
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
  'decision-request',
  // A `forward-by` whose request also has prefixes.
  'forward-within',
  'time',
  'split-report',
  // Of these three, the first has `kept`, and the second is a `snapshot-part` with `compared`.
  'snapshot-request-kept',
  'snapshot-differences',
  'snapshot-inventory',
] as const;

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
  const execute = message.type === 'forward' && message.request.type === 'execute' ? message.request : undefined;
  const author = execute?.author;
  const prefixes = execute?.prefixes;
  const isChanges = message.type === 'snapshot-part' && message.isChanges === true;
  if (message.type === 'forward' && message.reader !== undefined) {
    writer.u8(kinds.indexOf('forward-for'));
    for (const hash of message.reader) writer.u32(hash);
  } else if (message.type === 'snapshot-part' && message.compared !== undefined) {
    writer.u8(kinds.indexOf('snapshot-differences')).uint(message.compared);
  } else if (message.type === 'snapshot-request' && message.kept !== undefined) {
    writer.u8(kinds.indexOf('snapshot-request-kept')).bytes(message.kept.proof);
    writer.uint(message.bytes ?? 0);
  } else if (message.type === 'snapshot-request' && message.bytes !== undefined) {
    writer.u8(kinds.indexOf('snapshot-request-sized')).uint(message.bytes);
  } else if (principal === undefined) writer.u8(kinds.indexOf(isChanges ? 'snapshot-changes' : message.type));
  else if (author === undefined) writer.u8(kinds.indexOf('forward-as')).uint(principal);
  else if (prefixes === undefined) writer.u8(kinds.indexOf('forward-by')).uint(principal).text(author);
  else writePrefixes(writer.u8(kinds.indexOf('forward-within')).uint(principal).text(author), prefixes);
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
    case 'decision-request':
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
    case 'time':
      writeTimeMessage(writer.uint(message.group), message.body);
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
    case 'split-report':
      writer.uint(message.epoch).bool(message.isShortOfDisk);
      for (const groups of [message.ready, message.led]) writer.list(groups, (w, group) => w.uint(group));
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
      writer.list(message.records, writeRecord);
      return;
    case 'snapshot-inventory':
      writer.uint(message.group).uint(message.transfer).uint(message.number).bool(message.isLast);
      writer.uint(message.checksum).list(message.digests, writeRecord);
      return;
    case 'snapshot-lost':
      writer.uint(message.group).uint(message.transfer);
      return;
  }
}

function writeRecord(writer: Writer, { key, value = new Uint8Array() }: StateRecord): void {
  writer.bytes(key).bytes(value);
}

function readRecords(reader: Reader, valueBytesMax: number): StateRecord[] {
  return reader.list(FRAME_BYTES_MAX, (r) => ({ key: r.bytes(RECORD_KEY_BYTES_MAX), value: r.bytes(valueBytesMax) }));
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
    case 'time':
      return { type, group: reader.uint(PARTITIONS_MAX), body: readTimeMessage(reader) };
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
    case 'forward-by':
    case 'forward-within': {
      const token = { principal: reader.uint(), author: reader.text(AUTHOR_BYTES_MAX) };
      const sender = type === 'forward-by' ? token : extended(token, { prefixes: readPrefixes(reader) });
      const forward = readForward(reader);
      if (forward.request.type !== 'execute') throw new DecodeError('only commands have an author');
      return { ...forward, request: extended(forward.request, sender) };
    }
    case 'forwarded':
      return { type, id: reader.uint(), reply: readGroupReply(reader) };
    case 'layout-request':
    case 'disk-full':
    case 'complaint':
    case 'decision-request':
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
    case 'split-report': {
      const readGroups = (): GroupId[] => reader.list(PARTITIONS_MAX, (r) => r.uint(PARTITIONS_MAX));
      return { type, epoch: reader.uint(), isShortOfDisk: reader.bool(), ready: readGroups(), led: readGroups() };
    }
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
    case 'snapshot-changes':
      return { ...withDeletions(readSnapshotPart(reader)), isChanges: true };
    case 'snapshot-differences':
      return { compared: reader.uint(), ...withDeletions(readSnapshotPart(reader)) };
    case 'snapshot-request-kept': {
      const kept = { proof: reader.bytes(PROOF_BYTES_MAX) };
      const bytes = reader.uint(FRAME_BYTES_MAX);
      return { kept, ...(bytes > 0 && { bytes }), ...readSnapshotRequest(reader) };
    }
    case 'snapshot-inventory':
      return {
        type,
        group: reader.uint(PARTITIONS_MAX),
        transfer: reader.uint(),
        number: reader.uint(),
        isLast: reader.bool(),
        checksum: reader.uint(),
        digests: readRecords(reader, SNAPSHOT_DIGEST_BYTES),
      };
  }
}

/** A stored value is never empty, because it has a seal. */
function withDeletions(part: PeerMessageOf<'snapshot-part'>): PeerMessageOf<'snapshot-part'> {
  const records = part.records.map(({ key, value }) => ({ key, value: value?.length === 0 ? undefined : value }));
  return { ...part, records };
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
    records: readRecords(reader, FRAME_BYTES_MAX),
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
