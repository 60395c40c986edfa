/** The command that purges the past values of a range of keys. `history-set` purges those of all keys. */
import type { CommandDefinition } from './definitions.ts';
import { rangeProblem } from './definitions.ts';
import { readOptionalBytes, writeOptionalBytes } from '../encoding/fields.ts';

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
