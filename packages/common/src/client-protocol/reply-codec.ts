/**
 * Encodes and decodes frames of replies. Stateless.
 *
 * Invariants: the decoder throws only DecodeError, whatever the input. A kind's index in its table is its tag on the
 * wire, so new kinds are appended.
 */
import {
  readAccessReply,
  readTokenMergeReply,
  readTokenTableReply,
  writeAccessReply,
  writeTokenMergeReply,
  writeTokenTableReply,
} from '../access/access-protocol.ts';
import { readTokenSet, writeTokenSet } from '../access/token-set.ts';
import { DecodeError, Reader, Writer } from '../encoding/codec.ts';
import { reasonInText } from '../errors/error-texts.ts';
import { errorCodes } from '../errors/errors.ts';
import { errorReasons, isLimitCode, reasonCodes } from '../errors/reasons.ts';
import type { CommandResult } from '../key-value/commands.ts';
import { readCommandResult, writeCommandResult } from '../key-value/commands.ts';
import { hasExpiringKeys, readExpiringPage, writeExpiringPage } from '../key-value/export-page.ts';
import { readKind } from '../encoding/fields.ts';
import { readFound, writeFound } from '../keys/records.ts';
import { RUN_PAGES_MAX } from '../key-value/page-run.ts';
import { definitionOfAnswer, isAnswer } from '../key-value/queries.ts';
import { readPage, writePage } from '../key-value/scan.ts';
import { readLayout, writeLayout } from '../layout/layout-codec.ts';
import { COMMANDS_PER_REQUEST_MAX, FRAME_BYTES_MAX } from '../settings/limits.ts';
import { readWatchReply, writeWatchReply } from '../watch/watch-codec.ts';
import type { CommandOutcome, GroupReply, ReadReply, Reply, ReplyBody, Served } from './client-protocol.ts';
import { RETRY_AFTER_MS_MAX } from './client-protocol.ts';
import { readJoinReply, writeJoinReply } from './join-protocol.ts';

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
  'access',
  'token-table',
  'ttl',
  'lock-state',
  'watched',
  'expiring-page',
  'token-set',
  'token-merge',
  'lock-list',
  'snapshot',
  'removals',
  'history',
  'record',
  'clients',
  'usage',
  'quota-use',
  'ttl-count-page',
  'index-marks',
  'index-entries',
  'index-list',
  'run',
] as const;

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
    case 'clients':
      writer.u8(replyKinds.indexOf(body.type)).text(body.json);
      return;
    case 'snapshot':
      writer.u8(replyKinds.indexOf(body.type)).uint(body.id);
      return;
    case 'checked-in':
      writeJoinReply(writer.u8(replyKinds.indexOf(body.type)), body);
      return;
    case 'access':
      writeAccessReply(writer.u8(replyKinds.indexOf(body.type)), body);
      return;
    case 'token-table':
      writeTokenTableReply(writer.u8(replyKinds.indexOf(body.type)), body);
      return;
    case 'token-set':
      writeTokenSet(writer.u8(replyKinds.indexOf(body.type)), body.set);
      return;
    case 'token-merge':
      writeTokenMergeReply(writer.u8(replyKinds.indexOf(body.type)), body);
      return;
    case 'watched':
      writeWatchReply(writer.u8(replyKinds.indexOf(body.type)), body);
      return;
    default:
      writeGroupReply(writer, body);
  }
}

/** Throws a {@link DecodeError} if the frame is not a valid list of replies. */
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
  if ('following' in reply && reply.following !== undefined) {
    writer
      .u8(replyKinds.indexOf('run'))
      .list([{ ...reply, following: undefined }, ...reply.following], writeGroupReply);
    return;
  }
  if (reply.type === 'page' && reply.ttls !== undefined) {
    writePage(writer.u8(replyKinds.indexOf('ttl-count-page')), reply);
    writer.uint(reply.ttls.count).uint(reply.ttls.meanMs);
    writeServed(writer, reply.served);
    return;
  }
  if (reply.type === 'page' && hasExpiringKeys(reply)) {
    writeExpiringPage(writer.u8(replyKinds.indexOf('expiring-page')), reply);
    writeServed(writer, reply.served);
    return;
  }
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
    case 'values':
      writeServed(writer.list(reply.found, writeFound), reply.served);
      return;
    case 'revision':
      writeServed(writer, reply.served);
      return;
    case 'refused':
      writeRefusal(writer, reply);
      return;
    default:
      definitionOfAnswer(reply.type).write(writer, reply);
      writeServed(writer, reply.served);
  }
}

export function readGroupReply(reader: Reader): GroupReply {
  const body = readReplyBody(reader);
  switch (body.type) {
    case 'layout':
    case 'status':
    case 'clients':
    case 'snapshot':
    case 'checked-in':
    case 'access':
    case 'token-table':
    case 'token-set':
    case 'token-merge':
    case 'watched':
      throw new DecodeError(`${body.type} is not a group's reply`);
    default:
      return body;
  }
}

function readReplyBody(reader: Reader): ReplyBody {
  const type = readKind(reader, replyKinds);
  return type === 'run' ? readPagesOfRun(reader) : readReplyOfKind(reader, type);
}

function readPagesOfRun(reader: Reader): ReadReply {
  const [first, ...following] = reader.list(RUN_PAGES_MAX, () => {
    const type = readKind(reader, replyKinds);
    const page = type === 'run' ? undefined : readReplyOfKind(reader, type);
    if (page === undefined || !isAnswer(page)) throw new DecodeError(`${type} is not a page of a run`);
    return page;
  });
  if (first === undefined || following.some(({ type }) => type !== first.type))
    throw new DecodeError('a run must have pages of one type');
  return { ...first, following };
}

function readReplyOfKind(reader: Reader, type: Exclude<(typeof replyKinds)[number], 'run'>): ReplyBody {
  switch (type) {
    case 'session':
      return { type, session: reader.uint(), served: readServed(reader) };
    case 'results':
      return { type, results: readOutcomes(reader), served: readServed(reader) };
    // The default case would copy the answer of every get.
    case 'value':
      return { type, found: readFound(reader), served: readServed(reader) };
    case 'values':
      return { type, found: reader.list(COMMANDS_PER_REQUEST_MAX, readFound), served: readServed(reader) };
    case 'ttl-count-page': {
      const page = readPage(reader);
      const ttls = { count: reader.uint(), meanMs: reader.uint() };
      return { type: 'page', ...page, ttls, served: readServed(reader) };
    }
    case 'expiring-page':
      return { type: 'page', ...readExpiringPage(reader), served: readServed(reader) };
    case 'revision':
      return { type, served: readServed(reader) };
    case 'refused':
      return readRefusal(reader);
    case 'layout':
      return { type, layout: reader.bool() ? readLayout(reader) : undefined };
    case 'status':
    case 'clients':
      return { type, json: reader.text(FRAME_BYTES_MAX) };
    case 'snapshot':
      return { type, id: reader.uint() };
    case 'checked-in':
      return readJoinReply(reader);
    case 'access':
      return readAccessReply(reader);
    case 'token-table':
      return readTokenTableReply(reader);
    case 'token-set':
      return { type, set: readTokenSet(reader) };
    case 'token-merge':
      return readTokenMergeReply(reader);
    case 'watched':
      return readWatchReply(reader);
    default:
      return { ...definitionOfAnswer(type).read(reader), served: readServed(reader) };
  }
}

type Refused = Extract<GroupReply, { type: 'refused' }>;

/**
 * The last field depends on the code. For a limit it is the number of the reason, counted from 1, and otherwise
 * `retryAfterMs`. Release 0.8 acts on that field only with `busy`, and forwards it unchanged.
 */
function writeRefusal(writer: Writer, { code, message, reason, leader, epoch, retryAfterMs = 0 }: Refused): void {
  const reasonNumber = reason === undefined ? 0 : errorReasons.indexOf(reason) + 1;
  writer.u8(errorCodes.indexOf(code)).text(message).uint(leader).uint(epoch);
  writer.uint(isLimitCode(code) ? reasonNumber : retryAfterMs, RETRY_AFTER_MS_MAX);
}

function readRefusal(reader: Reader): Refused {
  const code = readKind(reader, errorCodes);
  const message = reader.text(1024);
  const refused = { type: 'refused', code, message, leader: reader.uint(), epoch: reader.uint() } as const;
  const last = reader.uint(RETRY_AFTER_MS_MAX);
  if (!isLimitCode(code)) return last === 0 ? refused : { ...refused, retryAfterMs: last };
  const reason = last === 0 ? reasonInText(code, message) : errorReasons[last - 1];
  // The reason of a later release is left out.
  return reason !== undefined && reasonCodes[reason] === code ? { ...refused, reason } : refused;
}

/**
 * Outcome tags. Most outcomes are writes whose version follows the previous one; WRITTEN_NEXT encodes these in one
 * byte.
 */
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
  const node = reader.uint();
  const ballot = reader.uint();
  const revision = reader.uint();
  const age = reader.uint();
  return age === 0 ? { node, ballot, revision } : { node, ballot, revision, ageMs: age - 1 };
}
