/** The commands that purge the past changes of a range of keys. `history-set` purges those of all keys. */
import type { CommandDefinition } from './definitions.ts';
import { hasRule } from '../settings/features.ts';
import { badRequest, countProblem, keylessProblem, rangeProblem } from './definitions.ts';
import { readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';
import { PAGE_KEYS_MAX } from './scan.ts';

/**
 * Purges the past values of the keys in [key, end). Every group must execute it, because a group stores replies with
 * the values of other groups' keys. Needs the role admin. Result: `written`, with the revision of the purge.
 *
 * @internal
 */
export interface PurgeCommand {
  readonly type: 'purge';
  readonly key: Uint8Array;
  readonly end: Uint8Array | undefined;
}

export const purgeCommand: CommandDefinition<PurgeCommand> = {
  displayName: 'a purge of a key or a prefix',
  tag: 25,
  isGroupAddressed: true,
  metricLabel: 'delete-range',
  scope: 'group',
  write: (writer, { end }) => writeOptionalBytes(writer, end),
  read: (reader, key) => ({ type: 'purge', key, end: readOptionalBytes(reader) }),
  payloadBytes: ({ end }) => end?.length ?? 0,
  problem: rangeProblem,
  grows: () => false,
  needsAdmin: () => true,
  auditText: () => 'purge of the history of a key or a prefix',
};

/**
 * Erases the keys of the purged changes at these offsets of a segment. The sender has found that the keys, which a
 * split has moved, no longer exist. Needs cluster version 9 and the role admin. Result: `written`.
 *
 * @internal
 */
export interface PurgeNamesCommand {
  readonly type: 'purge-names';
  /** Empty. */
  readonly key: Uint8Array;
  readonly segment: number;
  readonly offsets: readonly number[];
}

export const purgeNamesCommand: CommandDefinition<PurgeNamesCommand> = {
  displayName: purgeCommand.displayName,
  tag: 33,
  isGroupAddressed: true,
  metricLabel: 'delete-range',
  scope: 'group',
  write: (writer, { segment, offsets }) => void writer.uint(segment).list(offsets, (w, offset) => w.uint(offset)),
  read: (reader, key) => ({
    type: 'purge-names',
    key,
    segment: reader.uint(),
    offsets: reader.list(PAGE_KEYS_MAX, (r) => r.uint()),
  }),
  payloadBytes: ({ offsets }) => 8 * offsets.length,
  problem: (command) => keylessProblem(command) ?? countProblem('offsets', command.offsets.length, PAGE_KEYS_MAX),
  targetProblem: (_, { layout }) =>
    hasRule(layout, 'purgedNames') ? undefined : badRequest('erasing names needs "kvorum cluster finalize" first'),
  grows: () => false,
  needsAdmin: () => true,
};
