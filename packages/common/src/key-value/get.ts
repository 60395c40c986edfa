/** The query for the value of one key. */
import type { AnswerDefinition, Definition } from './definitions.ts';
import { keyValueProblem } from './definitions.ts';
import { readFound, writeFound } from '../keys/records.ts';
import type { Versioned } from '../keys/records.ts';

export interface GetQuery {
  readonly type: 'get';
  readonly key: Uint8Array;
}

export interface ValueAnswer {
  readonly type: 'value';
  readonly found: Versioned | undefined;
}

export const getQuery: Definition<GetQuery> = {
  tag: 0,
  displayName: 'get',
  scope: 'key',
  write: () => undefined,
  read: (_, key) => ({ type: 'get', key }),
  problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
};

export const valueAnswer: AnswerDefinition<ValueAnswer> = {
  write: (writer, { found }) => writeFound(writer, found),
  read: (reader) => ({ type: 'value', found: readFound(reader) }),
  payloadBytes: ({ found }) => found?.value.length ?? 0,
  outcome: ({ found }) => (found === undefined ? 'not_found' : 'ok'),
};
