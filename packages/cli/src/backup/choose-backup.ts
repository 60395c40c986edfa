/** Chooses the backup of a place that `restore` or `verify` reads, and the cluster whose backups a command takes. */
import { pluralize } from '@kvorum/common/internal';
import type { CommandContext } from '../command.ts';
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
  const id = chooseCluster(location, all, clusterId);
  let fitting = ofCluster(all, id);
  if (beforeMs !== undefined)
    fitting = fitting.filter(({ timeMs }) => timeMs < beforeMs).sort((a, b) => b.timeMs - a.timeMs);
  for (const backup of fitting) {
    const doubt = beforeMs === undefined ? undefined : await whyNotBefore(place, backup, beforeMs);
    if (doubt === undefined) return backup;
    print({ warning: `--before skips ${place.locate(backup.name)}: ${doubt}; to use it anyway, name the file` });
  }
  const when = beforeMs === undefined ? '' : ` from before ${new Date(beforeMs).toJSON()}`;
  throw refusal(location, all, `no backup of cluster ${id}${when}, only these`);
}

/** Returns the id of the only cluster that has backups, or else the `given` id if that cluster has any. */
export function chooseCluster(location: string, all: readonly StoredBackup[], given: string | undefined): string {
  const ids = clusterIdsOf(all);
  const id = given ?? ids[0];
  if (id === undefined || all.length === 0)
    throw new UsageError(`there are no backups in ${location}; check the path, or name a backup's file`);
  if (given === undefined && ids.length > 1) {
    const problem = `backups of ${ids.length} clusters, and the latest may be of an empty replacement; choose with --cluster-id ID`;
    throw refusal(location, all, problem);
  }
  if (!ids.includes(id)) throw refusal(location, all, `no backup of cluster ${id}, only these`);
  return id;
}

function clusterIdsOf(all: readonly StoredBackup[]): string[] {
  return [...new Set(all.map(({ clusterId }) => clusterId))];
}

function ofCluster(all: readonly StoredBackup[], id: string): StoredBackup[] {
  return all.filter(({ clusterId }) => clusterId === id);
}

function refusal(location: string, all: readonly StoredBackup[], problem: string): UsageError {
  const rows = clusterIdsOf(all).map((id) => `  ${id}  ${spanOf(ofCluster(all, id))}`);
  return new UsageError([`${location} holds ${problem}:`, ...rows].join('\n'));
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
  return `${pluralize(backups.length, 'backup')}, from ${times.at(-1)} to ${times[0]}`;
}
