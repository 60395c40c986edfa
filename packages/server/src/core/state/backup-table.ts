/**
 * The backup record: when the last complete backup was taken, and how often backups are expected. It is a side record,
 * so no scan, export, count, quota or deletion of keys reaches it. Its times come from the leaders' wall clocks.
 *
 * Invariant: while a schedule exists, only a complete backup resets the count of missed ones. An agent that keeps
 * restarting, and announces its schedule each time, therefore cannot postpone the alert.
 *
 * Stored form (side record 19 of group 1, from cluster version 6): the start of the last backup (0 for none), the
 * schedule's interval (0 for none), and the time from which missed backups count.
 */
import type { BackupStatus, RecordBackupCommand } from '@kvorum/common/internal';
import type { Flush } from '../storage/record-span.ts';
import type { GroupStorage, RecordKind } from './side-records.ts';
import { SIDE_RECORD, sideKinds, SingleRecord } from './side-records.ts';
import type { Table } from './state-machine.ts';

interface BackupRecord {
  /** When the last complete backup began; 0 if there was none. */
  readonly takenMs: number;
  /** The schedule's interval; 0 if there is no schedule. */
  readonly everyMs: number;
  /** When the last backup ended or the schedule began, whichever is later. */
  readonly waitingSinceMs: number;
}

const NO_RECORD: BackupRecord = { takenMs: 0, everyMs: 0, waitingSinceMs: 0 };

const backupRecord: RecordKind<BackupRecord> = {
  prefix: [SIDE_RECORD, sideKinds.backups],
  what: (group) => `the backup record of group ${group}`,
  write: (writer, { takenMs, everyMs, waitingSinceMs }) => void writer.uint(takenMs).uint(everyMs).uint(waitingSinceMs),
  read: (reader) => ({ takenMs: reader.uint(), everyMs: reader.uint(), waitingSinceMs: reader.uint() }),
};

export class BackupTable implements Table {
  readonly #record: SingleRecord<BackupRecord>;

  constructor(place: GroupStorage) {
    this.#record = new SingleRecord(place, backupRecord, NO_RECORD);
  }

  update({ ageMs, everyMs }: RecordBackupCommand, wallMs: number): void {
    const before = this.#record.value;
    // A slow backup does not replace a newer one, unless a wrong clock has dated that one in the future.
    const knownMs = before.takenMs > wallMs ? 0 : before.takenMs;
    const isStillWaiting = ageMs === undefined && before.everyMs > 0;
    this.#record.set({
      takenMs: ageMs === undefined ? before.takenMs : Math.max(knownMs, wallMs - ageMs),
      everyMs: everyMs ?? before.everyMs,
      waitingSinceMs: isStillWaiting ? before.waitingSinceMs : wallMs,
    });
  }

  /** Keeps the schedule and its missed backups. */
  forgetLastBackup(): void {
    if (this.#record.value.takenMs > 0) this.#record.set({ ...this.#record.value, takenMs: 0 });
  }

  /** A time in the future counts by its distance too, so that a leader's wrong clock cannot hide missed backups. */
  statusAt(wallMs: number): BackupStatus {
    const { takenMs, everyMs, waitingSinceMs } = this.#record.value;
    const ageOf = (timeMs: number): number => Math.floor(Math.abs(wallMs - timeMs));
    return {
      takenMs: takenMs === 0 ? null : takenMs,
      ageMs: takenMs === 0 ? null : ageOf(takenMs),
      everyMs: everyMs === 0 ? null : everyMs,
      missed: everyMs === 0 ? 0 : Math.floor(ageOf(waitingSinceMs) / everyMs),
    };
  }

  startFlush(): Flush {
    return this.#record.startFlush();
  }
}
