/** The query for a key's value, version and remaining time together. */
import type { AnswerDefinition, Definition } from './definitions.ts';
import { keyValueProblem } from './definitions.ts';
import { readOptionalUint, writeOptionalUint } from '../encoding/fields.ts';
import { readFound, writeFound } from '../keys/records.ts';
import type { Versioned } from '../keys/records.ts';

/** @internal */
export interface RecordQuery {
  readonly type: 'record';
  readonly key: Uint8Array;
}

/** @internal */
export interface RecordAnswer {
  readonly type: 'record';
  readonly found: Versioned | undefined;
  /** The remaining time of the key's TTL or lease. Undefined if the key is absent or never expires. */
  readonly expiresInMs: number | undefined;
}

export const recordQuery: Definition<RecordQuery> = {
  tag: 7,
  clusterVersion: 3,
  displayName: 'reading a value with its TTL',
  metricLabel: 'get',
  scope: 'key',
  write: () => undefined,
  read: (_, key) => ({ type: 'record', key }),
  problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
};

export const recordAnswer: AnswerDefinition<RecordAnswer> = {
  write: (writer, { found, expiresInMs }) => {
    writeFound(writer, found);
    writeOptionalUint(writer, expiresInMs);
  },
  read: (reader) => ({ type: 'record', found: readFound(reader), expiresInMs: readOptionalUint(reader) }),
  payloadBytes: ({ found }) => found?.value.length ?? 0,
  outcome: ({ found }) => (found === undefined ? 'not_found' : 'ok'),
};
