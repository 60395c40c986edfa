/** Chooses the backup of a place that `restore` or `verify` reads. */
import { counted } from '../text/counted.ts';
import { UsageError } from '../text/words.ts';
import type { StoredBackup } from './names.ts';

export interface Choice {
  readonly clusterId?: string | undefined;
  readonly beforeMs?: number | undefined;
}

/** Returns the backups that fit, with the chosen one first. `all` is in the order of `backupsAmong`. */
export function chooseBackup(
  location: string,
  all: readonly StoredBackup[],
  { clusterId, beforeMs }: Choice,
): [StoredBackup, ...StoredBackup[]] {
  if (all.length === 0)
    throw new UsageError(`there are no backups in ${location}; check the path, or name a backup's file`);
  const ids = [...new Set(all.map((backup) => backup.clusterId))];
  const ofCluster = (id: string | undefined) => all.filter((backup) => backup.clusterId === id);
  const refusal = (problem: string) =>
    new UsageError(
      [`${location} holds ${problem}:`, ...ids.map((id) => `  ${id}  ${spanOf(ofCluster(id))}`)].join('\n'),
    );
  if (clusterId === undefined && ids.length > 1)
    throw refusal(
      `backups of ${ids.length} clusters, and the latest may be of an empty replacement; choose with --cluster-id ID`,
    );
  let fitting = ofCluster(clusterId ?? ids[0]);
  if (beforeMs !== undefined)
    fitting = fitting.filter(({ timeMs }) => timeMs < beforeMs).sort((a, b) => b.timeMs - a.timeMs);
  const [chosen, ...earlier] = fitting;
  if (chosen !== undefined) return [chosen, ...earlier];
  const when = beforeMs === undefined ? '' : ` from before ${new Date(beforeMs).toJSON()}`;
  throw refusal(`no backup of cluster ${clusterId ?? ids[0]}${when}, only these`);
}

function spanOf(backups: readonly StoredBackup[]): string {
  const times = backups.map(({ timeMs }) => new Date(timeMs).toJSON());
  return `${counted(backups.length, 'backup')}, from ${times.at(-1)} to ${times[0]}`;
}
