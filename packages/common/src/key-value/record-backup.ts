/** The command that tells a cluster about its backups, so that it can report their absence. */
import type { GroupId } from '../ids.ts';
import type { CommandDefinition } from './definitions.ts';
import { badRequest, integerProblem, keylessProblem } from './definitions.ts';

/** The group that holds the backup record. Every cluster has this partition. @internal */
export const BACKUP_RECORD_GROUP: GroupId = 1;

/**
 * Updates the backup record. An undefined field changes nothing. The command carries only durations, so the sender's
 * wall clock does not matter. Result: `written`.
 *
 * @internal
 */
export interface RecordBackupCommand {
  readonly type: 'record-backup';
  /** Empty. */
  readonly key: Uint8Array;
  /** How long ago a backup began that is now complete. */
  readonly ageMs: number | undefined;
  /** The interval at which backups are expected. 0 ends the schedule. */
  readonly everyMs: number | undefined;
}

export const recordBackupCommand: CommandDefinition<RecordBackupCommand> = {
  displayName: 'the backup record',
  tag: 29,
  isGroupAddressed: true,
  metricLabel: 'atomic',
  scope: 'group',
  write: (writer, { ageMs, everyMs }) => {
    for (const durationMs of [ageMs, everyMs]) {
      writer.bool(durationMs !== undefined);
      if (durationMs !== undefined) writer.uint(durationMs);
    }
  },
  read: (reader, key) => ({
    type: 'record-backup',
    key,
    ageMs: reader.bool() ? reader.uint() : undefined,
    everyMs: reader.bool() ? reader.uint() : undefined,
  }),
  payloadBytes: () => 0,
  problem: (command) =>
    keylessProblem(command) ??
    integerProblem('the age of a backup', command.ageMs ?? 0, 0, Number.MAX_SAFE_INTEGER) ??
    integerProblem('the interval of backups', command.everyMs ?? 0, 0, Number.MAX_SAFE_INTEGER),
  targetProblem: (_, { group }) =>
    group === BACKUP_RECORD_GROUP ? undefined : badRequest(`the backup record is in group ${BACKUP_RECORD_GROUP}`),
  grows: () => false,
  auditText: ({ everyMs }) => (everyMs === 0 ? 'end of the backup schedule' : undefined),
};
