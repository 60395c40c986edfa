/**
 * Reads and verifies a whole data directory for `kvorum inspect`. It changes nothing, and also works while a server
 * uses the directory.
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import type { Layout, NodeId } from '@kvorum/common';
import { defaultLimits, defaultTimings, hostsOf } from '@kvorum/common';
import type { StoredLog, TagFigures } from '../../core/index.ts';
import { storedProgress } from '../../core/features/splits/progress.ts';
import { isTombstone } from '../../core/storage/tombstone.ts';
import { checkFits, CorruptRecord, examineState, readIdentity, readStoredLayout } from '../../core/index.ts';
import { systemClock } from '../process/system-clock.ts';
import { runningOwner } from './data-directory.ts';
import { DiskRoom } from './disk-room.ts';
import { readDataFormat } from './format-file.ts';
import type { DatabaseOptions } from './databases.ts';
import { openRecords, openState } from './databases.ts';
import { ERASED_LOG } from './erasure.ts';
import { readScrubRecord } from './scrub/scrub-file.ts';
import { readAll } from './scrub/scrub-parts.ts';
import { checkState, readLogRecord } from './storages.ts';
import { viewFiles } from './storage-files.ts';
import { recoverLog } from './write-ahead-log/recovery.ts';

/** The path is not a data directory. */
export class NoDataDirectory extends Error {
  override readonly name = 'NoDataDirectory';
}

export interface Inspection {
  readonly directory: string;
  readonly format: number;
  /** The pid of the process that is using the directory. */
  readonly usedBy: number | undefined;
  readonly cluster: string;
  /** The node's id; 0 if it is waiting for a cluster, and has no data. */
  readonly node: NodeId;
  readonly starts: number;
  /** The last layout that the node stored. */
  readonly layout: Layout | undefined;
  /** The number of WAL commits; undefined if the WAL is corrupt. */
  readonly commits: number | undefined;
  readonly groups: readonly GroupInspection[];
  /** A sentence for each corruption that was found. */
  readonly damage: readonly string[];
}

export interface GroupInspection {
  readonly group: number;
  readonly protocol: string;
  /**
   * The extent of the group's log. Entries below `begin` are applied and compacted. `end` is the position of the next
   * entry.
   */
  readonly log: { readonly begin: number; readonly end: number; readonly bytes: number } | undefined;
  /** The largest sets of keys that a routing tag keeps together. */
  readonly largestTags: readonly (Omit<TagFigures, 'tag'> & { readonly tag: string })[];
  /** The number of entries that the stored state has applied; undefined if the state is corrupt. */
  readonly appliedIndex: number | undefined;
  readonly keys: number | undefined;
  /** The size of the stored state. */
  readonly bytes: number | undefined;
  /** The copy of the state that a split has made so far. Absent if there is none. */
  readonly shadows?: { readonly partitions: number; readonly copiedBytes: number; readonly isReady: boolean };
}

/** The most attempts at a read. A running server may recycle a file while it is being read. */
const ATTEMPTS_MAX = 20;

/** The options for the operator's tools, which open a data directory outside a server. Any failure ends the program. */
export function optionsForPeople(readOnly: boolean): DatabaseOptions {
  return {
    limits: defaultLimits,
    room: new DiskRoom(systemClock, defaultTimings.fullDiskRetryMs, () => undefined),
    onFailure: (error) => {
      throw error;
    },
    readOnly,
  };
}

/** Rejects with {@link NoDataDirectory} or UnknownFormat. */
export async function inspect(directory: string): Promise<Inspection> {
  const isDirectory = statSync(directory, { throwIfNoEntry: false })?.isDirectory() === true;
  const format = isDirectory ? readDataFormat(directory) : undefined;
  if (format === undefined) throw new NoDataDirectory(`${directory} is not a Kvorum data directory`);
  const options = optionsForPeople(true);
  const usedBy = runningOwner(directory);
  const attempts = usedBy === undefined ? 1 : ATTEMPTS_MAX;
  const damage: string[] = [];
  const note = (error: unknown): undefined => {
    if (!(error instanceof CorruptRecord)) throw error;
    damage.push(error.message);
  };
  /** Records corruption, and returns undefined for it. */
  const whole = <Result>(read: () => Result): Result | undefined => {
    try {
      return read();
    } catch (error) {
      return note(error);
    }
  };
  const own = await steadily(attempts, () => openRecords(directory, options)).catch(note);
  const known = whole(() => own && readLogRecord(own.records));
  // The next start removes whatever an interrupted erasure has left of the WAL and the state.
  const isErased = known?.id === ERASED_LOG.id;
  const states = isErased ? undefined : await steadily(attempts, () => openState(directory, options)).catch(note);
  whole(() => own && states && checkState(directory, own.records, states));
  const identity = whole(() => own && readIdentity(own.records));
  const layout = whole(() => own && readStoredLayout(own.records));
  const files = viewFiles(path.join(directory, 'log'));
  const log =
    own === undefined || isErased ? undefined : await steadily(attempts, () => recoverLog(files, known)).catch(note);
  const node = identity?.node ?? 0;
  const groups = (layout?.groups ?? [])
    .filter((group) => hostsOf(group).includes(node))
    .map(({ id, protocol }): GroupInspection => {
      const stored = whole(() => log?.groups.get(id)?.read());
      const state = whole(() => states && examineState(id, states));
      const progress = whole(() => states && storedProgress(states, id));
      const registers = whole(() => own?.registers.readRecords(id)) ?? [];
      whole(() => {
        if (stored !== undefined && !isTombstone(stored) && state?.isInstalled === false)
          checkFits(id, state.appliedIndex, stored);
      });
      return {
        group: id,
        protocol,
        log: stored && { begin: stored.compactedIndex, end: endOf(stored), bytes: log?.groups.get(id)?.bytes ?? 0 },
        largestTags: (state?.largestTags ?? []).map((each) => ({ ...each, tag: Buffer.from(each.tag).toString() })),
        appliedIndex: state?.appliedIndex,
        keys: state && state.keys + registers.length,
        bytes:
          state && state.bytes + registers.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0),
        ...(progress && {
          shadows: {
            partitions: progress.counts.at(-1) as number,
            copiedBytes: progress.copiedBytes,
            isReady: progress.cursor === undefined,
          },
        }),
      };
    });
  // A scrub also reads what no group needs any more. Beside a server, its files could vanish.
  if (damage.length === 0 && known !== undefined && states !== undefined) {
    const recorded = readScrubRecord(directory, known.id).damage;
    if (usedBy !== undefined) damage.push(...recorded.map(({ finding }) => finding));
    else if (recorded.length > 0) await readAll(states.scrub()).catch(note);
  }
  await Promise.all([own?.close(), states?.close()]);
  return {
    directory,
    format,
    usedBy,
    cluster: identity?.clusterId ?? '',
    node,
    starts: identity?.incarnation ?? 0,
    layout,
    commits: log && log.sequence - 1,
    groups,
    damage,
  };
}

function endOf({ compactedIndex, entries }: StoredLog): number {
  return compactedIndex + entries.length;
}

/** Retries the read, which fails if a file is replaced meanwhile. */
async function steadily<Result>(attempts: number, read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read();
    } catch (error) {
      if (attempt >= attempts) throw error;
    }
  }
}
