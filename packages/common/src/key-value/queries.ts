/**
 * The tables of queries, which only read, and of their answers. This package answers get and scan; the others need a
 * protocol with a log.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import { DecodeError } from '../encoding/codec.ts';
import { KvorumError } from '../errors/errors.ts';
import type { AnswerDefinition, Definition } from './definitions.ts';
import type { TtlAnswer, TtlQuery } from './expiry.ts';
import { ttlAnswer, ttlQuery } from './expiry.ts';
import { anyBytes, byTag, readTag, typeOfTag } from '../encoding/fields.ts';
import type { GetQuery, ValueAnswer } from './get.ts';
import { getQuery, valueAnswer } from './get.ts';
import type { HistoryAnswer, HistoryQuery } from './history.ts';
import { historyAnswer, historyQuery } from './history.ts';
import type { IndexAnswer, IndexQuery } from './index-queries.ts';
import { indexAnswers, indexQueries } from './index-queries.ts';
import type { LockListAnswer, LockListQuery } from './lock-list.ts';
import { lockListAnswer, lockListQuery } from './lock-list.ts';
import type { LockStateAnswer, LockStateQuery } from './locks.ts';
import { lockStateAnswer, lockStateQuery } from './locks.ts';
import { readRun, writeRun } from './page-run.ts';
import type { RecordAnswer, RecordQuery } from './record-query.ts';
import { recordAnswer, recordQuery } from './record-query.ts';
import type { OrderedRecords } from '../keys/records.ts';
import type { RemovalsAnswer, RemovalsQuery } from './removals.ts';
import { removalsAnswer, removalsQuery } from './removals.ts';
import type { Page, ScanQuery } from './scan.ts';
import { pageAnswer, pageOf, scanQuery } from './scan.ts';
import type { QuotaUseAnswer, QuotaUseQuery } from './quota-use.ts';
import { quotaUseAnswer, quotaUseQuery } from './quota-use.ts';
import type { UsageAnswer, UsageQuery } from './usage.ts';
import { usageAnswer, usageQuery } from './usage.ts';

export type Query =
  | GetQuery
  | ScanQuery
  | TtlQuery
  | LockStateQuery
  | LockListQuery
  | RemovalsQuery
  | HistoryQuery
  | RecordQuery
  | UsageQuery
  | QuotaUseQuery
  | IndexQuery;

/** The answer to a get or a scan. */
export type BasicAnswer = ValueAnswer | ({ readonly type: 'page' } & Page);

export type Answer =
  | BasicAnswer
  | TtlAnswer
  | LockStateAnswer
  | LockListAnswer
  | RemovalsAnswer
  | HistoryAnswer
  | RecordAnswer
  | UsageAnswer
  | QuotaUseAnswer
  | IndexAnswer;

export const queries: { readonly [Each in Query as Each['type']]: Definition<Each> } = {
  get: getQuery,
  scan: scanQuery,
  ttl: ttlQuery,
  'lock-state': lockStateQuery,
  'lock-list': lockListQuery,
  removals: removalsQuery,
  history: historyQuery,
  record: recordQuery,
  usage: usageQuery,
  'quota-use': quotaUseQuery,
  ...indexQueries,
};

const answers: { readonly [Each in Answer as Each['type']]: AnswerDefinition<Each> } = {
  value: valueAnswer,
  page: pageAnswer,
  ttl: ttlAnswer,
  'lock-state': lockStateAnswer,
  'lock-list': lockListAnswer,
  removals: removalsAnswer,
  history: historyAnswer,
  record: recordAnswer,
  usage: usageAnswer,
  'quota-use': quotaUseAnswer,
  ...indexAnswers,
};

const queriesByTag = byTag(queries);
/** Precedes the bounds of a run, and then its query. No query has this tag. */
const RUN_TAG = 255;

export function isAnswer(reply: { readonly type: string }): reply is Answer {
  return reply.type in answers;
}

export function definitionOfAnswer(type: Answer['type']): AnswerDefinition<Answer> {
  return answers[type];
}

export function writeQuery(writer: Writer, query: Query): void {
  const definition = queries[query.type] as Definition<Query>;
  if ('run' in query && query.run !== undefined) writeRun(writer.u8(RUN_TAG), query.run);
  definition.write(writer.u8(definition.tag).bytes(query.key), query);
}

export function readQuery(reader: Reader): Query {
  const tag = reader.u8();
  if (tag !== RUN_TAG) return queries[typeOfTag(tag, queriesByTag)].read(reader, reader.bytes(anyBytes));
  const run = readRun(reader);
  const type = readTag(reader, queriesByTag);
  if (type !== 'scan' && type !== 'usage' && type !== 'history') throw new DecodeError(`a ${type} query has no runs`);
  return { ...queries[type].read(reader, reader.bytes(anyBytes)), run };
}

/** Answers a query whose type is in `operationTypes`. Throws `unsupported` for any other. */
export function answerQuery(records: OrderedRecords, query: Query): BasicAnswer {
  if (query.type === 'get') return { type: 'value', found: records.get(query.key) };
  if (query.type === 'scan') return { type: 'page', ...pageOf(records, query) };
  throw new KvorumError('unsupported', `${query.type} needs a protocol with a log`);
}
