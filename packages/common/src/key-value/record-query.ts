/** The query for a key's value, version and remaining time together. */
import type { AnswerDefinition, Definition } from './definitions.ts';
import { keyValueProblem } from './definitions.ts';
import { readKind } from '../encoding/fields.ts';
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
  /** The deadline of the TTL as a Unix time, if it was written from cluster version 8 on. */
  readonly unixMs?: number | undefined;
}

export const recordQuery: Definition<RecordQuery> = {
  tag: 7,
  displayName: 'reading a value with its TTL',
  metricLabel: 'get',
  scope: 'key',
  write: () => undefined,
  read: (_, key) => ({ type: 'record', key }),
  problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
};

/** What follows the value. A form's index is its tag. */
const expiryForms = ['none', 'ttl', 'unix-deadline'] as const;

export const recordAnswer: AnswerDefinition<RecordAnswer> = {
  write: (writer, { found, expiresInMs, unixMs }) => {
    writeFound(writer, found);
    if (expiresInMs === undefined) writer.u8(expiryForms.indexOf('none'));
    else if (unixMs === undefined) writer.u8(expiryForms.indexOf('ttl')).uint(expiresInMs);
    else writer.u8(expiryForms.indexOf('unix-deadline')).uint(expiresInMs).uint(unixMs);
  },
  read: (reader) => {
    const found = readFound(reader);
    const form = readKind(reader, expiryForms);
    const answer = { type: 'record', found, expiresInMs: form === 'none' ? undefined : reader.uint() } as const;
    return form === 'unix-deadline' ? { ...answer, unixMs: reader.uint() } : answer;
  },
  payloadBytes: ({ found }) => found?.value.length ?? 0,
  outcome: ({ found }) => (found === undefined ? 'not_found' : 'ok'),
};
