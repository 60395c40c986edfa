/** The command that deletes one batch of a group's keys in a range, at one revision. */
import type { CommandDefinition, ResultDefinition } from './definitions.ts';
import { rangeProblem, rangeScope } from './definitions.ts';
import { readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';

/** @internal */
export interface DeleteRangeCommand {
  readonly type: 'delete-range';
  /** The inclusive start of the range. It may be empty. */
  readonly key: Uint8Array;
  /** The exclusive end; undefined for none. */
  readonly end: Uint8Array | undefined;
}

/** @internal */
export interface RangeDeleted {
  readonly type: 'range-deleted';
  readonly count: number;
  /** The start of the next batch; undefined after the last one. */
  readonly next?: Uint8Array | undefined;
  readonly version?: undefined;
}

export const deleteRangeCommand: CommandDefinition<DeleteRangeCommand> = {
  tag: 6,
  displayName: 'a delete by prefix',
  scope: rangeScope,
  isGroupAddressed: true,
  write: (writer, { end }) => writeOptionalBytes(writer, end),
  read: (reader, key) => ({ type: 'delete-range', key, end: readOptionalBytes(reader) }),
  payloadBytes: ({ end }) => end?.length ?? 0,
  problem: rangeProblem,
  grows: () => false,
  deletes: () => true,
};

export const rangeDeletedResult: ResultDefinition<RangeDeleted> = {
  tag: 7,
  write: (writer, { count, next }) => writeOptionalBytes(writer.uint(count), next),
  read: (reader) => ({ type: 'range-deleted', count: reader.uint(), next: readOptionalBytes(reader) }),
};
