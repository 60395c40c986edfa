/** Chooses the backup of a place that `restore` or `verify` reads. */
import type { CommandContext } from '../command.ts';
import { counted } from '../text/counted.ts';
import { UsageError } from '../text/words.ts';
import type { StoredBackup } from './names.ts';
import type { Place } from './place.ts';
import { readReceipt } from './receipt.ts';

export interface Choice {
  readonly clusterId?: string | undefined;
  readonly beforeMs?: number | undefined;
}

/** `all` is in the order of `backupsAmong`. */
export async function chooseBackup(
  location: string,
  place: Place,
  all: readonly StoredBackup[],
  { clusterId, beforeMs }: Choice,
  { print }: Pick<CommandContext, 'print'>,
): Promise<StoredBackup> {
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
  for (const backup of fitting) {
    const doubt = beforeMs === undefined ? undefined : await whyNotBefore(place, backup, beforeMs);
    if (doubt === undefined) return backup;
    print({ warning: `--before skips ${place.locate(backup.name)}: ${doubt}; to use it anyway, name the file` });
  }
  const when = beforeMs === undefined ? '' : ` from before ${new Date(beforeMs).toJSON()}`;
  throw refusal(`no backup of cluster ${clusterId ?? ids[0]}${when}, only these`);
}

/** Returns why a backup that began before a time may still hold later writes; undefined if it cannot. */
async function whyNotBefore(
  place: Place,
  { name, timeMs }: StoredBackup,
  beforeMs: number,
): Promise<string | undefined> {
  const receipt = await readReceipt(place, name);
  if (typeof receipt === 'string') return `its receipt is ${receipt}, so the time of its snapshot is unknown`;
  const latestMs = timeMs + receipt.delayMs;
  return latestMs < beforeMs ? undefined : `it may hold writes up to ${new Date(latestMs).toJSON()}`;
}

function spanOf(backups: readonly StoredBackup[]): string {
  const times = backups.map(({ timeMs }) => new Date(timeMs).toJSON());
  return `${counted(backups.length, 'backup')}, from ${times.at(-1)} to ${times[0]}`;
}
