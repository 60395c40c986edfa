/** Decodes what the messages of a frame reveal about the client operations that they serve. */
import type { Command, GroupReply, GroupRequest, ProtocolName, Query, ReplyBody } from '@kvorum/common';
import {
  decodeAll,
  decodeCommands,
  decodeReplies,
  decodeRequests,
  decodeUtf8,
  GetCursor,
  METADATA_GROUP,
  murmur3,
} from '@kvorum/common';
import type { ChainMessage, Entry, MultiPaxosMessage, RaftMessage } from '@kvorum/consensus';
import {
  abdCodec,
  broadcastCodec,
  chainCodec,
  formatTerm,
  lastWriterWinsCodec,
  multiPaxosCodec,
  paxosRegisterCodec,
  raftCodec,
} from '@kvorum/consensus';
import type { PeerMessage } from '@kvorum/server/core';
import { decodeBatch, decodePeerFrame } from '@kvorum/server/core';
import { isClient } from '../world/process-name.ts';
import type { Where } from './frame-parts.ts';

/** One operation within a request or a log entry. */
export interface Asked {
  readonly key: string;
  /** Equal for operations that have the same type, key and arguments. */
  readonly content: string;
  /** A write's group, session and sequence, which all its retries share. Undefined for a read. */
  readonly command: string | undefined;
}

/** `weak-read` needs no leader. `replica-read` is linearizable, and asks the leader for its `revision`. */
export type RequestKind = 'write' | 'read' | 'weak-read' | 'replica-read' | 'revision';

export interface RequestClue {
  readonly type: 'request';
  readonly id: number;
  readonly group: number;
  readonly kind: RequestKind;
  readonly asked: readonly Asked[];
}

/** The messages of a replicated log. `term` is a term or a ballot. */
export type LogClue = { readonly group: number; readonly term: string } & (
  | { readonly type: 'entries'; readonly from: number; readonly entries: Asked[][]; readonly decidedIndex: number }
  | { readonly type: 'acknowledgement' | 'decision'; readonly index: number }
  | { readonly type: 'read-check' | 'read-checked'; readonly round: number }
);

export interface TaggedWrite {
  readonly tag: number;
  readonly content: string;
}

/** The messages of the protocols without a log. `number` is the one that the answers to a question repeat. */
export type RegisterClue = { readonly group: number } & (
  | { readonly type: 'abd-question'; readonly number: number; readonly key: string }
  | { readonly type: 'paxos-question'; readonly number: number; readonly key: string; readonly change: number }
  | { readonly type: 'answer'; readonly number: number }
  | { readonly type: 'vote'; readonly change: number }
  | { readonly type: 'store'; readonly write: TaggedWrite }
  | {
      readonly type: 'broadcast';
      readonly writes: readonly TaggedWrite[];
      readonly clock: number;
      readonly stored: number;
      readonly asks: boolean;
    }
);

export type Clue =
  | RequestClue
  | { readonly type: 'reply'; readonly id: number; readonly isServed: boolean }
  | LogClue
  | RegisterClue;

/** Has one element for each of the frame's parts (frame-parts.ts). Throws a DecodeError if the frame is unreadable. */
export function cluesOf(frame: Uint8Array, { from, to, protocol }: Where): (Clue | undefined)[] {
  if (isClient(from)) {
    return decodeRequests(frame).map(({ id, body }) =>
      body.type === 'group' ? requestClue(id, body.request) : undefined,
    );
  }
  if (isClient(to)) return decodeReplies(frame).map(({ id, body }) => replyClue(id, body));
  return decodePeerFrame(frame)
    .filter(({ type }) => type !== 'commits')
    .map((message) => peerClue(message, protocol));
}

export function askedOf(operation: Command | Query, command?: string): Asked {
  const key = decodeUtf8(operation.key);
  const given: unknown[] = [operation.type, key];
  if (operation.type === 'put') given.push(murmur3(operation.value));
  if (operation.type === 'cas') given.push(murmur3(operation.next), operation.expected && murmur3(operation.expected));
  if (operation.type === 'cas-version') given.push(murmur3(operation.next), operation.expectedVersion);
  return { key, content: JSON.stringify(given), command };
}

function peerClue(message: PeerMessage, protocol: string): Clue | undefined {
  if (message.type === 'forward') return requestClue(message.id, message.request);
  if (message.type === 'forwarded') return replyClue(message.id, message.reply);
  if (message.type !== 'replica' || message.group === METADATA_GROUP) return undefined;
  const read = readers[protocol as ProtocolName] as ReadClue | undefined;
  return read?.(message.body, message.group);
}

function replyClue(id: number, reply: GroupReply | ReplyBody): Clue {
  return { type: 'reply', id, isServed: reply.type !== 'refused' };
}

function requestClue(id: number, request: GroupRequest): RequestClue | undefined {
  const { group } = request;
  const clue = (kind: RequestKind, asked: Asked[]): RequestClue => ({ type: 'request', id, group, kind, asked });
  switch (request.type) {
    case 'open-session':
      return undefined;
    case 'revision':
      return clue('revision', []);
    case 'execute':
      return clue('write', writesOf(group, request));
    case 'read':
      return clue('read', readsOf(request));
    case 'local-read':
      return clue(request.ageMsMax === 0 ? 'replica-read' : 'weak-read', readsOf(request));
  }
}

type Execute = Pick<Extract<GroupRequest, { type: 'execute' }>, 'session' | 'commands'>;

function writesOf(group: number, { session, commands }: Execute): Asked[] {
  return decodeCommands(commands).map(({ sequence, command }) => askedOf(command, `${group} ${session} ${sequence}`));
}

function readsOf({ query }: Extract<GroupRequest, { query: unknown }>): Asked[] {
  if (query.type !== 'gets') return [askedOf(query)];
  const gets: Asked[] = [];
  const cursor = new GetCursor(query);
  while (cursor.next()) gets.push(askedOf(cursor.decode()));
  return gets;
}

type ReadClue = (body: Uint8Array, group: number) => Clue | undefined;

const readers: Readonly<Record<ProtocolName, ReadClue>> = {
  'sequence-paxos': (body, group) => sequencePaxosClue(decodeAll(body, chainCodec.readMessage), group),
  raft: (body, group) => termLogClue(decodeAll(body, raftCodec.readMessage), group),
  'multi-paxos': (body, group) => termLogClue(decodeAll(body, multiPaxosCodec.readMessage), group),
  abd: abdClue,
  'abd-two-phase': abdClue,
  'paxos-register': paxosRegisterClue,
  'paxos-register-two-phase': paxosRegisterClue,
  'fast-paxos': paxosRegisterClue,
  'fast-paxos-uncoordinated': paxosRegisterClue,
  broadcast: broadcastClue,
  'broadcast-local-reads': broadcastClue,
  'last-writer-wins': lastWriterWinsClue,
};

/** Without a `decidedIndex`, no acknowledgement or decision follows the entries, as is the case in a promise. */
function entriesClue(group: number, term: string, from: number, sent: readonly Entry[], decidedIndex = -1): LogClue {
  const entries = sent.map(({ kind, payload }) =>
    kind === 'command' && payload.length > 0
      ? decodeBatch(payload).commands.flatMap((logged) => (logged.type === 'execute' ? writesOf(group, logged) : []))
      : [],
  );
  return { type: 'entries', group, term, from, entries, decidedIndex };
}

function sequencePaxosClue(message: ChainMessage, group: number): LogClue | undefined {
  if (message.type === 'configured') {
    const clue = sequencePaxosClue(message.message, group);
    return clue && { ...clue, term: `${message.configuration}/${clue.term}` };
  }
  if (message.type === 'decided') return entriesClue(group, '', message.from, message.entries);
  if (!('ballot' in message)) return undefined;
  const term = formatTerm(message.ballot);
  switch (message.type) {
    case 'promise':
      return entriesClue(group, term, message.suffixFrom, message.suffix);
    case 'accept-sync':
      return entriesClue(group, term, message.at, message.entries, message.decidedIndex);
    case 'accept':
      return entriesClue(group, term, message.from, message.entries, message.decidedIndex);
    case 'accepted':
      return { type: 'acknowledgement', group, term, index: message.acceptedIndex };
    case 'decide':
      return { type: 'decision', group, term, index: message.decidedIndex };
    case 'read-check':
    case 'read-checked':
      return { type: message.type, group, term, round: message.round };
    default:
      return undefined;
  }
}

function termLogClue(message: RaftMessage | MultiPaxosMessage, group: number): LogClue | undefined {
  const term = String(message.term);
  switch (message.type) {
    case 'promise':
      return entriesClue(group, term, message.from, message.entries);
    case 'append':
      return entriesClue(group, term, message.from, message.entries, message.decidedIndex);
    case 'appended':
      return { type: 'acknowledgement', group, term, index: message.matchedIndex };
    case 'commit':
      return { type: 'decision', group, term, index: message.decidedIndex };
    case 'check-leader':
      return { type: 'read-check', group, term, round: message.round };
    case 'leader-checked':
      return { type: 'read-checked', group, term, round: message.round };
    default:
      return undefined;
  }
}

function abdClue(body: Uint8Array, group: number): RegisterClue {
  const message = decodeAll(body, abdCodec.readMessage);
  const number = message.operation;
  if ('key' in message) return { type: 'abd-question', group, number, key: decodeUtf8(message.key) };
  return { type: 'answer', group, number };
}

/** A state is identified by the timestamp of its last change. */
function paxosRegisterClue(body: Uint8Array, group: number): RegisterClue {
  const message = decodeAll(body, paxosRegisterCodec.readMessage);
  const number = message.phase;
  if (!('key' in message)) return { type: 'answer', group, number };
  const change = 'state' in message ? Math.max(0, ...message.state.changes) : 0;
  if (message.type === 'voted') return { type: 'vote', group, change };
  return { type: 'paxos-question', group, number, key: decodeUtf8(message.key), change };
}

function broadcastClue(body: Uint8Array, group: number): RegisterClue {
  const { writes, clock, stored, asks } = decodeAll(body, broadcastCodec.readMessage);
  return { type: 'broadcast', group, clock, stored, asks, writes: writes.map((write) => tagged(write.key, write)) };
}

function lastWriterWinsClue(body: Uint8Array, group: number): RegisterClue | undefined {
  const message = decodeAll(body, lastWriterWinsCodec.readMessage);
  return message.type === 'store' ? { type: 'store', group, write: tagged(message.key, message.cell) } : undefined;
}

function tagged(key: Uint8Array, cell: { readonly tag: number; readonly value: Uint8Array | undefined }): TaggedWrite {
  const { tag, value = new Uint8Array() } = cell;
  return { tag, content: askedOf({ type: 'put', key, value }).content };
}
