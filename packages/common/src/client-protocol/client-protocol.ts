/**
 * The protocol between clients and nodes. A frame is a list of messages; each request has an id that its reply repeats.
 * Ids grow on a connection: one that does not is a repetition, and closes it.
 * Nodes that want to join speak it too: a check-in is a request.
 */
import type { Arena } from '../arena.ts';
import { DecodeError, Reader, Writer } from '../codec.ts';
import type { CommandBlock } from '../key-value/command-block.ts';
import { readCommandBlock, writeCommandBlock } from '../key-value/command-block.ts';
import type { Answer, CommandResult, Problem, Query, Version, Versioned } from '../key-value/commands.ts';
import {
  readCommandResult,
  readFound,
  readKind,
  readPage,
  writeCommandResult,
  writeFound,
  writePage,
} from '../key-value/commands.ts';
import type { GetBlock } from '../key-value/get-block.ts';
import { readQueries, writeQueries } from '../key-value/get-block.ts';
import type { ErrorCode } from '../errors.ts';
import { errorCodes } from '../errors.ts';
import type { Address, GroupId, NodeId } from '../ids.ts';
import type { Layout } from '../layout/layout.ts';
import { readAddress, readLayout, writeAddress, writeLayout } from '../layout/layout.ts';
import {
  COMMANDS_PER_REQUEST_MAX,
  FRAME_BYTES_MAX,
  OPERATIONS_PER_FRAME_MAX,
  PARTITIONS_MAX,
  REQUESTS_PER_FRAME_MAX,
} from '../limits.ts';

/** Path and WebSocket subprotocol of the newest version; negotiation.ts has the supported range. */
export const CLIENT_PATH = '/client';
export const CLIENT_PROTOCOL_VERSION = 11;
export const CLIENT_SUBPROTOCOL = `kvorum.client.${CLIENT_PROTOCOL_VERSION}`;

/** What a group is asked, by a client or on its behalf by another node. */
export type GroupRequest =
  /** Opens a session: a logged command; the reply names the session. */
  | { readonly type: 'open-session'; readonly group: GroupId }
  | ExecuteRequest
  /** A linearizable read, by whoever takes the group's commands. */
  | { readonly type: 'read'; readonly group: GroupId; readonly query: Query | GetBlock }
  /** A read that any member serves from what it has applied, once that is fresh enough. */
  | LocalRead
  /**
   * Which revision a linearizable read must see at least: members that serve one ask the leader. A group that has not come as
   * far as `atLeast`, the revision of another one, goes there first.
   */
  | { readonly type: 'revision'; readonly group: GroupId; readonly atLeast: Version };

/**
 * Executes commands in their order, each at most once: a retry of one carries the same session and sequence, in whatever company.
 * `floor` is the lowest sequence of the session that the client still waits for; replies below it can be forgotten. `after` is
 * the latest revision that the client has seen, of any group: those of the commands will be above it, so that revisions tell cause
 * from effect (Lamport, 1978).
 */
export interface ExecuteRequest {
  readonly type: 'execute';
  readonly group: GroupId;
  readonly session: number;
  readonly floor: number;
  readonly after: Version;
  /** One at least; several weigh at most {@link COMMAND_BYTES_PER_REQUEST_MAX} together. */
  readonly commands: CommandBlock;
}

export interface LocalRead {
  readonly type: 'local-read';
  readonly group: GroupId;
  readonly query: Query | GetBlock;
  /** The member must have applied this revision, which its session has seen. Undefined: it belongs to none. */
  readonly floor: Version | undefined;
  /**
   * It must have applied what was acknowledged so many milliseconds before the request came in: with 0 the read is linearizable.
   * Undefined: however old it is.
   */
  readonly ageMsMax: number | undefined;
  /** It must see what was there when any group had this revision. Undefined: it may come before that. */
  readonly after: ReadAfter | undefined;
}

/**
 * What its client has seen of all groups together. A member that has come so far answers at once; else it asks the leader how far
 * the group is. Where all reads and writes are to have one order, the group also has to come so far, lest a later write gets a
 * revision below that of this read.
 */
export interface ReadAfter {
  readonly revision: Version;
  readonly inOneOrder: boolean;
}

/** Whether it changes nothing, so that it can be asked again elsewhere. */
export function isRead(request: GroupRequest): boolean {
  return request.type !== 'execute' && request.type !== 'open-session';
}

/** How many operations it counts as. */
export function operationsIn(request: GroupRequest): number {
  if (request.type === 'execute') return request.commands.length;
  return 'query' in request && request.query.type === 'gets' ? request.query.length : 1;
}

export type RequestBody =
  | { readonly type: 'layout' }
  /** Lets the stream of replies to an earlier request go on by so many bytes; has no reply of its own. */
  | { readonly type: 'credit'; readonly of: number; readonly bytes: number }
  /** Ends the stream of replies to an earlier request; has no reply of its own. */
  | { readonly type: 'cancel'; readonly of: number }
  /** What the node knows about itself and its groups, as JSON. */
  | { readonly type: 'status' }
  /** `forward`: a node that does not lead the group passes the request on instead of answering not-leader. */
  | { readonly type: 'group'; readonly forward: boolean; readonly request: GroupRequest }
  /**
   * All keys of a group with their values, as they are at one revision: a stream of pages, whose last reply is of type `revision`.
   */
  | { readonly type: 'export'; readonly group: GroupId }
  /** Raises the cluster version to the highest that the node supports. The reply is the layout once that is done, and a refusal until then. */
  | { readonly type: 'finalize' }
  /** From a node that wants to join. `instance` names its data directory, for good. */
  | {
      readonly type: 'check-in';
      readonly instance: string;
      readonly clusterId: string | undefined;
      readonly address: Address;
      /** What it is told that the cluster runs; undefined for whatever that is. */
      readonly protocol: string | undefined;
      /** A node whose data are lost, and whose place this one is to take. */
      readonly replaces: NodeId | undefined;
      /** The highest cluster version that an older binary supports. Not encoded: the connection's dialect supplies it. */
      readonly clusterVersionMax?: number;
    };

/** Who served a request, and where in the order of its group. */
export interface Served {
  readonly node: NodeId;
  /** The number of the ballot the leader had. */
  readonly ballot: number;
  /** The revision that the group had when the answer was taken from its state; 0 where there is no such order. */
  readonly revision: Version;
  /**
   * Of a read that any member may answer: it sees every write that was acknowledged so many milliseconds before it was asked.
   * Absent where that is not known.
   */
  readonly ageMs?: number;
  /** @deprecated Use `revision`. Results of the client library set it to the same value. */
  readonly index?: number;
}

/** What became of one command: it was executed, or there is a reason why it was not. */
export type CommandOutcome = CommandResult | ({ readonly type: 'refused' } & Problem);

/** To the first gets of a block, one at least, in their order: it ends where the values become too large, and the others are to be asked again. */
export interface Values {
  readonly type: 'values';
  readonly found: readonly (Versioned | undefined)[];
}

export type ReadReply = (Answer | Values) & { readonly served: Served };

export function isReadReply(body: ReplyBody): body is ReadReply {
  return body.type === 'value' || body.type === 'values' || body.type === 'page';
}

export type GroupReply =
  | { readonly type: 'session'; readonly session: number; readonly served: Served }
  /** To each command of the request, in their order. */
  | { readonly type: 'results'; readonly results: readonly CommandOutcome[]; readonly served: Served }
  | ReadReply
  /** To a request of that type: it is in `served`. */
  | { readonly type: 'revision'; readonly served: Served }
  /** `leader` is a hint with not-leader, `epoch` the node's layout epoch with wrong-group; 0 for none. */
  | {
      readonly type: 'refused';
      readonly code: ErrorCode;
      readonly message: string;
      readonly leader: NodeId;
      readonly epoch: number;
      /** With busy: it is of no use to ask again sooner, milliseconds. */
      readonly retryAfterMs?: number;
    };

export type CheckInState =
  /** `present` of `wanted` nodes have checked in. */
  /** `protocol`: what the groups that hold keys are to run. Who is told to run another one is not counted. */
  | { readonly type: 'forming'; readonly present: number; readonly wanted: number; readonly protocol: string }
  /** The layout names this node: persist it and start. */
  | { readonly type: 'member'; readonly layout: Layout }
  /** The cluster is complete without this node. */
  | { readonly type: 'spare'; readonly layout: Layout }
  /** Not a node that forms the cluster: check in there. */
  | { readonly type: 'elsewhere'; readonly address: Address }
  /** What it asks for may be possible later. */
  | { readonly type: 'not-yet'; readonly reason: string }
  /** It never will be. */
  | { readonly type: 'rejected'; readonly reason: string };

export type ReplyBody =
  | GroupReply
  /** Undefined while the cluster is being formed. */
  | { readonly type: 'layout'; readonly layout: Layout | undefined }
  | { readonly type: 'status'; readonly json: string }
  | {
      readonly type: 'checked-in';
      readonly clusterId: string;
      readonly node: NodeId;
      readonly state: CheckInState;
    };

export interface Request {
  readonly id: number;
  readonly body: RequestBody;
  /**
   * How many bytes of replies the client takes before it grants more: it asks for a stream, which goes on until it is
   * cancelled. Without it there is one reply. Pushed replies count against the credit, never against the connection's
   * backlog, so that a slow watcher costs its own stream only.
   */
  readonly credit?: number;
}

export interface Reply {
  readonly id: number;
  readonly body: ReplyBody;
  /** Others will follow to the same request. */
  readonly more?: boolean;
  /** What such a reply took of the credit, once it was read. */
  readonly bytes?: number;
}

/** The weakest bound on the age of a read: a day. */
export const AGE_MS_MAX = 24 * 60 * 60 * 1000;

/** The longest pause that a node may ask for. */
export const RETRY_AFTER_MS_MAX = 250;

/** What a client may grant at a time. */
export const CREDIT_BYTES_MAX = 2 * 1024 * 1024;

const requestKinds = ['layout', 'status', 'group', 'check-in', 'credit', 'cancel', 'export', 'finalize'] as const;
const groupRequestKinds = ['open-session', 'execute', 'read', 'local-read', 'revision'] as const;
const replyKinds = [
  'session',
  'results',
  'value',
  'refused',
  'layout',
  'status',
  'checked-in',
  'revision',
  'page',
  'values',
] as const;
const checkInKinds = ['forming', 'member', 'spare', 'elsewhere', 'rejected', 'not-yet'] as const;

export function encodeRequests(requests: readonly Request[], arena?: Arena): Uint8Array {
  const writer = new Writer();
  for (const request of requests) {
    writer.uint(request.id).uint(request.credit ?? 0);
    writeRequestBody(writer, request.body);
  }
  return writer.finish(arena);
}

/** Throws a {@link DecodeError} when the frame is not a list of requests. */
export function decodeRequests(frame: Uint8Array): Request[] {
  const reader = new Reader(frame);
  const requests: Request[] = [];
  let operations = 0;
  while (reader.remaining > 0) {
    if (requests.length === REQUESTS_PER_FRAME_MAX) {
      throw new DecodeError(`more than ${REQUESTS_PER_FRAME_MAX} requests in a frame`);
    }
    const id = reader.uint();
    const credit = reader.uint(CREDIT_BYTES_MAX);
    const body = readRequestBody(reader);
    if (body.type === 'group') operations += operationsIn(body.request);
    if (operations > OPERATIONS_PER_FRAME_MAX)
      throw new DecodeError(`more than ${OPERATIONS_PER_FRAME_MAX} operations in a frame`);
    requests.push(credit === 0 ? { id, body } : { id, body, credit });
  }
  return requests;
}

function writeRequestBody(writer: Writer, body: RequestBody): void {
  writer.u8(requestKinds.indexOf(body.type));
  switch (body.type) {
    case 'layout':
    case 'status':
    case 'finalize':
      return;
    case 'group':
      writer.bool(body.forward);
      writeGroupRequest(writer, body.request);
      return;
    case 'export':
      writer.uint(body.group);
      return;
    case 'check-in':
      writer.text(body.instance).text(body.clusterId ?? '');
      writeAddress(writer, body.address);
      writer.text(body.protocol ?? '').uint(body.replaces ?? 0);
      return;
    case 'credit':
      writer.uint(body.of).uint(body.bytes);
      return;
    case 'cancel':
      writer.uint(body.of);
      return;
  }
}

function readRequestBody(reader: Reader): RequestBody {
  const type = readKind(reader, requestKinds);
  switch (type) {
    case 'layout':
    case 'status':
    case 'finalize':
      return { type };
    case 'group':
      return { type, forward: reader.bool(), request: readGroupRequest(reader) };
    case 'export':
      return { type, group: reader.uint(PARTITIONS_MAX) };
    case 'check-in': {
      const instance = reader.text(64);
      const clusterId = reader.text(64) || undefined;
      const address = readAddress(reader);
      const protocol = reader.text(64) || undefined;
      return { type, instance, clusterId, address, protocol, replaces: reader.uint() || undefined };
    }
    case 'credit':
      return { type, of: reader.uint(), bytes: reader.uint(CREDIT_BYTES_MAX) };
    case 'cancel':
      return { type, of: reader.uint() };
  }
}

export function writeGroupRequest(writer: Writer, request: GroupRequest): void {
  writer.u8(groupRequestKinds.indexOf(request.type)).uint(request.group);
  switch (request.type) {
    case 'open-session':
      return;
    case 'revision':
      writer.uint(request.atLeast);
      return;
    case 'execute':
      writer.uint(request.session).uint(request.floor).uint(request.after);
      writeCommandBlock(writer, request.commands);
      return;
    case 'read':
      writeQueries(writer, request.query);
      return;
    case 'local-read':
      writeOptionalUint(writer, request.floor);
      writeOptionalUint(writer, request.ageMsMax);
      writeOptionalUint(writer, request.after?.revision);
      if (request.after !== undefined) writer.bool(request.after.inOneOrder);
      writeQueries(writer, request.query);
      return;
  }
}

export function readGroupRequest(reader: Reader): GroupRequest {
  const type = readKind(reader, groupRequestKinds);
  const group = reader.uint(PARTITIONS_MAX);
  switch (type) {
    case 'open-session':
      return { type, group };
    case 'revision':
      return { type, group, atLeast: reader.uint() };
    case 'execute':
      return {
        type,
        group,
        session: reader.uint(),
        floor: reader.uint(),
        after: reader.uint(),
        commands: readCommandBlock(reader),
      };
    case 'read':
      return { type, group, query: readQueries(reader) };
    case 'local-read': {
      const floor = readOptionalUint(reader);
      const ageMsMax = readOptionalUint(reader, AGE_MS_MAX);
      const revision = readOptionalUint(reader);
      const after = revision === undefined ? undefined : { revision, inOneOrder: reader.bool() };
      return { type, group, floor, ageMsMax, after, query: readQueries(reader) };
    }
  }
}

function writeOptionalUint(writer: Writer, value: number | undefined): void {
  writer.uint(value === undefined ? 0 : value + 1);
}

function readOptionalUint(reader: Reader, max = Number.MAX_SAFE_INTEGER - 1): number | undefined {
  const value = reader.uint(max + 1);
  return value === 0 ? undefined : value - 1;
}

export function encodeReplies(replies: readonly Reply[]): Uint8Array {
  const writer = new Writer();
  for (const reply of replies) writeReply(writer, reply);
  return writer.finish();
}

export function writeReply(writer: Writer, reply: Reply): void {
  writer.uint(reply.id).bool(reply.more === true);
  const { body } = reply;
  switch (body.type) {
    case 'layout':
      writer.u8(replyKinds.indexOf(body.type)).bool(body.layout !== undefined);
      if (body.layout !== undefined) writeLayout(writer, body.layout);
      return;
    case 'status':
      writer.u8(replyKinds.indexOf(body.type)).text(body.json);
      return;
    case 'checked-in':
      writer.u8(replyKinds.indexOf(body.type)).text(body.clusterId).uint(body.node);
      writeCheckInState(writer, body.state);
      return;
    default:
      writeGroupReply(writer, body);
  }
}

/** Throws a {@link DecodeError} when the frame is not a list of replies. */
export function decodeReplies(frame: Uint8Array): Reply[] {
  const reader = new Reader(frame);
  const replies: Reply[] = [];
  while (reader.remaining > 0) {
    const before = reader.remaining;
    const id = reader.uint();
    const more = reader.bool();
    const body = readReplyBody(reader);
    replies.push(more ? { id, body, more, bytes: before - reader.remaining } : { id, body });
  }
  return replies;
}

export function writeGroupReply(writer: Writer, reply: GroupReply): void {
  writer.u8(replyKinds.indexOf(reply.type));
  switch (reply.type) {
    case 'session':
      writer.uint(reply.session);
      writeServed(writer, reply.served);
      return;
    case 'results':
      writeOutcomes(writer, reply.results);
      writeServed(writer, reply.served);
      return;
    case 'value':
      writeFound(writer, reply.found);
      writeServed(writer, reply.served);
      return;
    case 'values':
      writeServed(writer.list(reply.found, writeFound), reply.served);
      return;
    case 'page':
      writePage(writer, reply);
      writeServed(writer, reply.served);
      return;
    case 'revision':
      writeServed(writer, reply.served);
      return;
    case 'refused':
      writer.u8(errorCodes.indexOf(reply.code)).text(reply.message).uint(reply.leader).uint(reply.epoch);
      writer.uint(reply.retryAfterMs ?? 0, RETRY_AFTER_MS_MAX);
      return;
  }
}

export function readGroupReply(reader: Reader): GroupReply {
  const body = readReplyBody(reader);
  if (body.type === 'layout' || body.type === 'status' || body.type === 'checked-in') {
    throw new DecodeError(`${body.type} is not a group's reply`);
  }
  return body;
}

function readReplyBody(reader: Reader): ReplyBody {
  const type = readKind(reader, replyKinds);
  switch (type) {
    case 'session':
      return { type, session: reader.uint(), served: readServed(reader) };
    case 'results':
      return { type, results: readOutcomes(reader), served: readServed(reader) };
    case 'value':
      return { type, found: readFound(reader), served: readServed(reader) };
    case 'values':
      return { type, found: reader.list(COMMANDS_PER_REQUEST_MAX, readFound), served: readServed(reader) };
    case 'page':
      return { type, ...readPage(reader), served: readServed(reader) };
    case 'revision':
      return { type, served: readServed(reader) };
    case 'refused': {
      const refused = {
        type,
        code: readKind(reader, errorCodes),
        message: reader.text(1024),
        leader: reader.uint(),
        epoch: reader.uint(),
      };
      const retryAfterMs = reader.uint(RETRY_AFTER_MS_MAX);
      return retryAfterMs === 0 ? refused : { ...refused, retryAfterMs };
    }
    case 'layout':
      return { type, layout: reader.bool() ? readLayout(reader) : undefined };
    case 'status':
      return { type, json: reader.text(FRAME_BYTES_MAX) };
    case 'checked-in':
      return { type, clusterId: reader.text(64), node: reader.uint(), state: readCheckInState(reader) };
  }
}

/** How an outcome begins. Most were written with the version after that of the one before, and take that one byte. */
const RESULT = 0;
const REFUSED = 1;
const WRITTEN_NEXT = 2;

function writeOutcomes(writer: Writer, outcomes: readonly CommandOutcome[]): void {
  writer.uint(outcomes.length);
  let version = 0;
  for (const outcome of outcomes) {
    if (outcome.type === 'refused') writer.u8(REFUSED).u8(errorCodes.indexOf(outcome.code)).text(outcome.message);
    else if (outcome.type === 'written' && outcome.version === version + 1) writer.u8(WRITTEN_NEXT);
    else writeCommandResult(writer.u8(RESULT), outcome);
    if (outcome.type === 'written') version = outcome.version;
  }
}

function readOutcomes(reader: Reader): CommandOutcome[] {
  let version = 0;
  return reader.list(COMMANDS_PER_REQUEST_MAX, (): CommandOutcome => {
    const kind = reader.uint(version < Number.MAX_SAFE_INTEGER ? WRITTEN_NEXT : REFUSED);
    if (kind === REFUSED) return { type: 'refused', code: readKind(reader, errorCodes), message: reader.text(1024) };
    const result: CommandResult =
      kind === RESULT ? readCommandResult(reader) : { type: 'written', version: version + 1 };
    if (result.type === 'written') version = result.version;
    return result;
  });
}

function writeServed(writer: Writer, { node, ballot, revision, ageMs }: Served): void {
  writer
    .uint(node)
    .uint(ballot)
    .uint(revision)
    .uint(ageMs === undefined ? 0 : ageMs + 1);
}

function readServed(reader: Reader): Served {
  const served = { node: reader.uint(), ballot: reader.uint(), revision: reader.uint() };
  const age = reader.uint();
  return age === 0 ? served : { ...served, ageMs: age - 1 };
}

function writeCheckInState(writer: Writer, state: CheckInState): void {
  writer.u8(checkInKinds.indexOf(state.type));
  switch (state.type) {
    case 'forming':
      writer.uint(state.present).uint(state.wanted).text(state.protocol);
      return;
    case 'member':
    case 'spare':
      writeLayout(writer, state.layout);
      return;
    case 'elsewhere':
      writeAddress(writer, state.address);
      return;
    case 'rejected':
    case 'not-yet':
      writer.text(state.reason);
      return;
  }
}

function readCheckInState(reader: Reader): CheckInState {
  const type = readKind(reader, checkInKinds);
  switch (type) {
    case 'forming':
      return { type, present: reader.uint(), wanted: reader.uint(), protocol: reader.text(64) };
    case 'member':
    case 'spare':
      return { type, layout: readLayout(reader) };
    case 'elsewhere':
      return { type, address: readAddress(reader) };
    case 'rejected':
    case 'not-yet':
      return { type, reason: reader.text(1024) };
  }
}
