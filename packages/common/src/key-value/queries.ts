/** The table of queries, which only read, and their answers. This package answers get and scan; the others need a protocol with a log. */
import type { Reader, Writer } from '../codec.ts';
import { KvorumError } from '../errors.ts';
import type { Definition, Definitions } from './definitions.ts';
import { sizeProblem } from './definitions.ts';
import type { TtlAnswer, TtlQuery } from './expiry.ts';
import { ttlQuery } from './expiry.ts';
import { anyBytes, byTag, readTag } from './fields.ts';
import type { LockListAnswer, LockListQuery } from './lock-list.ts';
import { lockListQuery } from './lock-list.ts';
import type { LockStateAnswer, LockStateQuery } from './locks.ts';
import { lockStateQuery } from './locks.ts';
import type { OrderedRecords, Versioned } from './records.ts';
import type { Page, ScanQuery } from './scan.ts';
import { pageOf, scanQuery } from './scan.ts';

export type Query =
  { readonly type: 'get'; readonly key: Uint8Array } | ScanQuery | TtlQuery | LockStateQuery | LockListQuery;

/** The answer to a get or a scan. */
export type BasicAnswer =
  { readonly type: 'value'; readonly found: Versioned | undefined } | ({ readonly type: 'page' } & Page);

export type Answer = BasicAnswer | TtlAnswer | LockStateAnswer | LockListAnswer;

export const queries: Definitions<Query> = {
  get: {
    tag: 0,
    write: () => undefined,
    read: (_, key) => ({ type: 'get', key }),
    problem: ({ key }, limits) => sizeProblem(key.length, 0, limits),
  },
  scan: scanQuery,
  ttl: ttlQuery,
  'lock-state': lockStateQuery,
  'lock-list': lockListQuery,
};

const queriesByTag = byTag(queries);

/** The compiler cannot follow that a query and the entry under its type belong together. */
export function definitionOfQuery(type: Query['type']): Definition<Query> {
  return queries[type];
}

export function writeQuery(writer: Writer, query: Query): void {
  writer.u8(queries[query.type].tag).bytes(query.key);
  definitionOfQuery(query.type).write(writer, query);
}

export function readQuery(reader: Reader): Query {
  const type = readTag(reader, queriesByTag);
  return definitionOfQuery(type).read(reader, reader.bytes(anyBytes));
}

/** Answers a query whose type is in `operationTypes`. Throws `unsupported` for any other. */
export function answerQuery(records: OrderedRecords, query: Query): BasicAnswer {
  if (query.type === 'get') return { type: 'value', found: records.get(query.key) };
  if (query.type === 'scan') return { type: 'page', ...pageOf(records, query) };
  throw new KvorumError('unsupported', `${query.type} needs a protocol with a log`);
}
