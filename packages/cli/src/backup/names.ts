/**
 * The names of backups in a place, such as kvorum-5f0c2a9e41d7b368-00000042-20300131T090000.000Z-9b1e44c0.backup.age.
 * The sequence number orders a cluster's backups whatever the clock says. The random part keeps two agents apart.
 */
import { randomBytes } from 'node:crypto';
import type { StoredFile } from './place.ts';

export const NAME_START = 'kvorum-';
/** The ending of a backup's receipt. */
export const RECEIPT = '.checked';

const SERIES = String.raw`^${NAME_START}(\w+)-(\d{8,15})-`;
const NAME = new RegExp(String.raw`${SERIES}(\d{8}T\d{6}\.\d{3}Z)-[0-9a-f]{8}\.backup(\.age)?$`);
/** The temporary name that `writeNewFile` derives from such a name. */
export const PART_NAME = new RegExp(String.raw`${SERIES}[\dTZ.]+\.part-[0-9a-f]{16}$`);

export interface BackupName {
  readonly clusterId: string;
  readonly sequence: number;
  /** When the backup began, by the clock of its client. Its receipt says how much later its snapshot was taken. */
  readonly timeMs: number;
  readonly isEncrypted: boolean;
}

export interface StoredBackup extends BackupName, StoredFile {}

export function newName({ clusterId, sequence, timeMs, isEncrypted }: BackupName): string {
  const time = new Date(timeMs).toISOString().replaceAll(/[-:]/g, '');
  const parts = [clusterId, String(sequence).padStart(8, '0'), time, randomBytes(4).toString('hex')];
  return `${NAME_START}${parts.join('-')}.backup${isEncrypted ? '.age' : ''}`;
}

/** Undefined for a foreign file. */
export function parseName(name: string): BackupName | undefined {
  const [, , , time = '', age] = NAME.exec(name) ?? [];
  const timeMs = Date.parse(time.replace(/^(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));
  return Number.isNaN(timeMs) ? undefined : { ...positionOf(name), timeMs, isEncrypted: age !== undefined };
}

/** Reads the start of the name of a backup or of an unfinished write. */
export function positionOf(name: string): Pick<BackupName, 'clusterId' | 'sequence'> {
  const [, clusterId = '', sequence] = name.split('-');
  return { clusterId, sequence: Number(sequence) };
}

/** Returns the backups among the files, with each cluster's latest first. */
export function backupsAmong(files: readonly StoredFile[]): StoredBackup[] {
  const backups = files.flatMap((file) => {
    const parsed = parseName(file.name);
    return parsed === undefined ? [] : [{ ...file, ...parsed }];
  });
  return backups.sort((a, b) => b.sequence - a.sequence || (a.name < b.name ? 1 : -1));
}
