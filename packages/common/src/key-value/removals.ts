/** The query with which a snapshot read proves that a key, which it found absent twice, did not exist in between. */
import type { AnswerDefinition, Definition } from './definitions.ts';
import { keyValueProblem } from './definitions.ts';
import type { Version } from '../keys/records.ts';

/** Asks about the whole group of `key`. @internal */
export interface RemovalsQuery {
  readonly type: 'removals';
  readonly key: Uint8Array;
}

/** @internal */
export interface RemovalsAnswer {
  readonly type: 'removals';
  /** No key that the group has removed had a higher version. Replicas may give different bounds. */
  readonly versionMax: Version;
}

export const removalsQuery: Definition<RemovalsQuery> = {
  tag: 5,
  displayName: 'a snapshot read',
  metricLabel: 'get',
  scope: 'key',
  write: () => undefined,
  read: (_, key) => ({ type: 'removals', key }),
  problem: ({ key }, limits) => keyValueProblem(key, 0, limits),
};

export const removalsAnswer: AnswerDefinition<RemovalsAnswer> = {
  write: (writer, { versionMax }) => void writer.uint(versionMax),
  read: (reader) => ({ type: 'removals', versionMax: reader.uint() }),
  payloadBytes: () => 0,
};
