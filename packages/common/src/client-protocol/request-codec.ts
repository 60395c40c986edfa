/**
 * Encodes and decodes frames of requests. Stateless.
 *
 * Invariants: the decoder bounds the requests and operations in a frame, and throws only DecodeError, whatever the
 * input. A kind's index in its table is its tag on the wire, so new kinds are appended.
 */
import { readAccessRequest, writeAccessRequest } from '../access/access-protocol.ts';
import type { Arena } from '../encoding/arena.ts';
import { DecodeError, Reader, Writer } from '../encoding/codec.ts';
import { readCommandBlock, writeCommandBlock } from '../key-value/command-block.ts';
import { readKind } from '../encoding/fields.ts';
import { readQueries, writeQueries } from '../key-value/get-block.ts';
import { SPLITS_MAX } from '../layout/splits.ts';
import { OPERATIONS_PER_FRAME_MAX, PARTITIONS_MAX, REQUESTS_PER_FRAME_MAX } from '../settings/limits.ts';
import { readWatchRequest, writeWatchRequest } from '../watch/watch-codec.ts';
import type { ExecuteRequest, GroupRequest, Request, RequestBody } from './client-protocol.ts';
import { AGE_MS_MAX, CREDIT_BYTES_MAX, operationsIn } from './client-protocol.ts';
import { readClientFilter, writeClientFilter } from '../access/clients.ts';
import { readChange, writeChange } from './cluster-change.ts';
import { isExtendedJoin, readExtendedJoinRequest, readJoinRequest, writeJoinRequest } from './join-protocol.ts';

const requestKinds = [
  'layout',
  'status',
  'group',
  'check-in',
  'credit',
  'cancel',
  'export',
  'finalize',
  'change',
  'extended-check-in',
  'access',
  'watch',
  'snapshot',
  'clients',
  'scrub',
  'resumable-snapshot',
  'after-splits',
] as const;
const groupRequestKinds = [
  'open-session',
  'execute',
  'read',
  'local-read',
  'revision',
  'snapshot-read',
  'reserved-execute',
  'after-splits',
] as const;

export function encodeRequests(requests: readonly Request[], arena?: Arena): Uint8Array {
  const writer = new Writer();
  for (const request of requests) {
    writer.uint(request.id).uint(request.credit ?? 0);
    writeRequestBody(writer, request.body);
  }
  return writer.finish(arena);
}

/** Throws a {@link DecodeError} if the frame is not a valid list of requests. */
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
    else if (body.type === 'watch') operations += body.groups.length;
    if (operations > OPERATIONS_PER_FRAME_MAX)
      throw new DecodeError(`more than ${OPERATIONS_PER_FRAME_MAX} operations in a frame`);
    requests.push(credit === 0 ? { id, body } : { id, body, credit });
  }
  return requests;
}

function writeRequestBody(writer: Writer, body: RequestBody): void {
  if ((body.type === 'export' || body.type === 'snapshot') && body.splits !== undefined && body.splits > 0)
    writer.u8(requestKinds.indexOf('after-splits')).uint(body.splits);
  if (body.type === 'snapshot' && body.resumable !== undefined) {
    const { mayPauseLong, resumes } = body.resumable;
    writer.u8(requestKinds.indexOf('resumable-snapshot')).bool(mayPauseLong);
    writer.bool(resumes !== undefined);
    if (resumes !== undefined) writer.uint(resumes.coordinator).uint(resumes.id);
    return;
  }
  writer.u8(requestKinds.indexOf(body.type === 'check-in' && isExtendedJoin(body) ? 'extended-check-in' : body.type));
  switch (body.type) {
    case 'layout':
    case 'status':
    case 'scrub':
    case 'finalize':
    case 'snapshot':
      return;
    case 'group':
      writer.bool(body.forward);
      writeGroupRequest(writer, body.request);
      return;
    case 'export':
      writer.uint(body.group);
      return;
    case 'change':
      writeChange(writer.bool(body.dryRun), body.change);
      return;
    case 'clients':
      writeClientFilter(writer.bool(body.disconnect), body.filter);
      return;
    case 'access':
      writeAccessRequest(writer, body.request);
      return;
    case 'watch':
      writeWatchRequest(writer, body);
      return;
    case 'check-in':
      writeJoinRequest(writer, body);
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
  if (type !== 'after-splits') return readRequestOfKind(reader, type);
  const splits = reader.uint(SPLITS_MAX);
  const body = readRequestOfKind(reader, readKind(reader, requestKinds));
  if (body.type !== 'export' && body.type !== 'snapshot') throw new DecodeError(`a ${body.type} request names splits`);
  return { ...body, splits };
}

function readRequestOfKind(reader: Reader, type: (typeof requestKinds)[number]): RequestBody {
  switch (type) {
    case 'after-splits':
      throw new DecodeError('a request names its splits twice');
    case 'layout':
    case 'status':
    case 'scrub':
    case 'finalize':
    case 'snapshot':
      return { type };
    case 'resumable-snapshot': {
      const mayPauseLong = reader.bool();
      const resumes = reader.bool() ? { coordinator: reader.uint(), id: reader.uint() } : undefined;
      return { type: 'snapshot', resumable: { mayPauseLong, resumes } };
    }
    case 'group':
      return { type, forward: reader.bool(), request: readGroupRequest(reader) };
    case 'export':
      return { type, group: reader.uint(PARTITIONS_MAX) };
    case 'change':
      return { type, dryRun: reader.bool(), change: readChange(reader) };
    case 'clients':
      return { type, disconnect: reader.bool(), filter: readClientFilter(reader) };
    case 'access':
      return { type, request: readAccessRequest(reader) };
    case 'watch':
      return readWatchRequest(reader);
    case 'check-in':
      return readJoinRequest(reader);
    case 'extended-check-in':
      return readExtendedJoinRequest(reader);
    case 'credit':
      return { type, of: reader.uint(), bytes: reader.uint(CREDIT_BYTES_MAX) };
    case 'cancel':
      return { type, of: reader.uint() };
  }
}

export function writeGroupRequest(writer: Writer, request: GroupRequest): void {
  const { splits = 0 } = request;
  if (splits > 0) writer.u8(groupRequestKinds.indexOf('after-splits')).uint(splits);
  const snapshot = request.type === 'read' ? request.snapshot : undefined;
  const reservation = request.type === 'execute' ? request.reservation : undefined;
  const kind = snapshot !== undefined ? 'snapshot-read' : reservation !== undefined ? 'reserved-execute' : request.type;
  writer.u8(groupRequestKinds.indexOf(kind)).uint(request.group);
  const id = snapshot ?? reservation;
  if (id !== undefined) writer.uint(id);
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
  const first = readKind(reader, groupRequestKinds);
  const splits = first === 'after-splits' ? reader.uint(SPLITS_MAX) : undefined;
  const type = splits === undefined ? first : readKind(reader, groupRequestKinds);
  const group = reader.uint(PARTITIONS_MAX);
  switch (type) {
    case 'after-splits':
      throw new DecodeError('a request names its splits twice');
    case 'open-session':
      return { type, group, splits };
    case 'revision':
      return { type, group, splits, atLeast: reader.uint() };
    case 'execute':
      return readExecute(reader, group, splits);
    case 'reserved-execute':
      return { reservation: reader.uint(), ...readExecute(reader, group, splits) };
    case 'read':
      return { type, group, splits, query: readQueries(reader) };
    case 'snapshot-read':
      return { type: 'read', group, splits, snapshot: reader.uint(), query: readQueries(reader) };
    case 'local-read': {
      const floor = readOptionalUint(reader);
      const ageMsMax = readOptionalUint(reader, AGE_MS_MAX);
      const revision = readOptionalUint(reader);
      const after = revision === undefined ? undefined : { revision, inOneOrder: reader.bool() };
      return { type, group, splits, floor, ageMsMax, after, query: readQueries(reader) };
    }
  }
}

function readExecute(reader: Reader, group: number, splits: number | undefined): ExecuteRequest {
  const session = reader.uint();
  return {
    type: 'execute',
    group,
    splits,
    session,
    floor: reader.uint(),
    after: reader.uint(),
    commands: readCommandBlock(reader),
  };
}

function writeOptionalUint(writer: Writer, value: number | undefined): void {
  writer.uint(value === undefined ? 0 : value + 1);
}

function readOptionalUint(reader: Reader, max = Number.MAX_SAFE_INTEGER - 1): number | undefined {
  const value = reader.uint(max + 1);
  return value === 0 ? undefined : value - 1;
}
