/** The rows of `status` about getting data back: the last backup, an unfinished restore, and a revert's reach. */
import type { RestoreStatus } from '@kvorum/client';
import type { BackupView, RevertView } from '@kvorum/client/internal';
import { showDuration } from '@kvorum/common';
import { pluralize } from '@kvorum/common/internal';

const SECOND_MS = 1000;
const MINUTE_MS = 60_000;

export function backupRows(backup: BackupView | undefined): string[][] {
  if (backup === undefined) return [];
  const { takenMs, ageMs, everyMs } = backup;
  const last =
    takenMs === null || ageMs === null
      ? 'none recorded'
      : `last ${showAge(ageMs)} ago, at ${new Date(takenMs).toJSON()}`;
  const schedule = everyMs === null ? 'no schedule' : `due every ${showDuration(everyMs)}`;
  return [['backups', `${last}; ${schedule}`]];
}

export function restoreRows(restore: RestoreStatus | undefined): string[][] {
  if (restore === undefined) return [];
  const { restored, keys, clusterId, madeMs, digest } = restore;
  return [
    ['restore', `unfinished, ${restored} of ${pluralize(keys, 'key')} written`],
    ['backup', `of cluster ${clusterId}, taken ${new Date(madeMs).toJSON()}, SHA-256 ${digest}`],
  ];
}

export function revertRows(revert: RevertView | undefined): string[][] {
  switch (revert?.state) {
    case undefined:
      return [];
    case 'empty':
      return [['revert', 'no changes yet']];
    case 'unavailable':
      return [['revert', "not possible: the history is off, a disk is nearly full, or a leader's clock stepped back"]];
    case 'available':
      return [['revert', `reaches back ${showAge(revert.reachMs)}, to ${new Date(revert.sinceMs).toJSON()}`]];
  }
}

/** Rounds down, so that a revert accepts the reach as it is shown. */
function showAge(ageMs: number): string {
  if (ageMs < SECOND_MS) return '0s';
  const unitMs = ageMs < MINUTE_MS ? SECOND_MS : MINUTE_MS;
  return showDuration(ageMs - (ageMs % unitMs));
}
