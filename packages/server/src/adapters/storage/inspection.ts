/**
 * What is in a data directory, for people: read and checked from one end to the other, and left as it is, also while a server works in it.
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import type { Layout, NodeId } from '@kvorum/common';
import { defaultLimits, defaultTimings, hostsOf } from '@kvorum/common';
import type { StoredLog, TagFigures } from '../../core/index.ts';
import { isTombstone } from '../../core/storage/tombstone.ts';
import { checkFits, CorruptRecord, examineState, readIdentity, readStoredLayout } from '../../core/index.ts';
import { systemClock } from '../process/system-clock.ts';
import { runningOwner } from './data-directory.ts';
import { DiskRoom } from './disk-room.ts';
import { readDataFormat } from './format-file.ts';
import type { DatabaseOptions } from './databases.ts';
import { openRecords, openState } from './databases.ts';
import { ERASED_LOG } from './erasure.ts';
import { checkState, readLogRecord } from './storages.ts';
import { viewFiles } from './storage-files.ts';
import { recoverLog } from './write-ahead-log/recovery.ts';

/** There is none at this place. */
export class NoDataDirectory extends Error {
  override readonly name = 'NoDataDirectory';
}

export interface Inspection {
  readonly directory: string;
  readonly format: number;
  /** The process that works in it. */
  readonly usedBy: number | undefined;
  readonly cluster: string;
  /** 0: it waits for a cluster, and has no data. */
  readonly node: NodeId;
  readonly starts: number;
  /** What the node knew last. */
  readonly layout: Layout | undefined;
  /** Undefined where it is damaged. */
  readonly commits: number | undefined;
  readonly groups: readonly GroupInspection[];
  /** What is damaged, in sentences. */
  readonly damage: readonly string[];
}

export interface GroupInspection {
  readonly group: number;
  readonly protocol: string;
  /** Positions of the log: entries below `begin` are applied and forgotten; `end` is that of the next one. */
  readonly log: { readonly begin: number; readonly end: number; readonly bytes: number } | undefined;
  /** Of the keys whose routing tag keeps them together. */
  readonly largestTags: readonly (Omit<TagFigures, 'tag'> & { readonly tag: string })[];
  /** Entries that the stored state has applied; undefined where it is damaged. */
  readonly appliedIndex: number | undefined;
  readonly keys: number | undefined;
  /** Of the stored state. */
  readonly bytes: number | undefined;
}

/** While a server works in the directory, a file can be used anew while it is read. */
const ATTEMPTS_MAX = 20;

/** For what people do to a data directory while no server works in it, or beside one: a failure ends the program. */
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
  /** Undefined for what is damaged, which is noted. */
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
      };
    });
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

/** Reads again when a file was replaced meanwhile. */
async function steadily<Result>(attempts: number, read: () => Promise<Result>): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read();
    } catch (error) {
      if (attempt >= attempts) throw error;
    }
  }
}
