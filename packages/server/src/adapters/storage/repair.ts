/**
 * Prepares a node whose log or state is corrupt to fetch both from the other members. It sets both aside, and records
 * that the node may have lost its promises. It can be repeated after an interruption at any point.
 */
import { randomInt } from 'node:crypto';
import { lchownSync, lstatSync, statSync } from 'node:fs';
import path from 'node:path';
import { defaultLimits } from '@kvorum/common';
import type { NodeRecord } from '../../core/index.ts';
import { CorruptRecord, Irreparable, protocols, readIdentity, recordsToRepair } from '../../core/index.ts';
import { claimDirectory } from './data-directory.ts';
import { SUBDIRECTORIES, isLink, namesIn } from './subdirectories.ts';
import type { OwnRecords } from './databases.ts';
import { openRecords } from './databases.ts';
import { inspect, optionsForPeople } from './inspection.ts';
import { setPartsAside, STORAGE_FILE } from './set-aside.ts';
import { openFiles } from './storage-files.ts';
import { logRecord, readLogRecord } from './storages.ts';
import { WriteAheadLog } from './write-ahead-log/write-ahead-log.ts';

export interface Repair {
  readonly cluster: string;
  readonly node: number;
  /** The folders that now hold the corrupt files. */
  readonly setAside: readonly string[];
}

/**
 * Repairs a data directory. Rejects with NoDataDirectory, UnknownFormat, DirectoryInUse or {@link Irreparable}. With
 * `force`, it repairs even if no corruption is found. It calls `onChanging` before its first change.
 */
export async function repair(directory: string, force: boolean, onChanging: () => void): Promise<Repair> {
  const { damage } = await inspect(directory);
  if (damage.length === 0 && !force) throw new Irreparable('no corruption was found; use --force to repair it anyway');
  const claimed = claimDirectory(directory);
  try {
    // Opens the records read-only first, so that nothing changes unless a repair is possible.
    const view = await openOwnRecords(directory, true);
    const records = recordsToRepair(view.records, protocols, readLogRecord(view.records)?.sequence);
    const { clusterId: cluster = '', node = 0 } = readIdentity(view.records) ?? {};
    await view.close();
    const own = await openOwnRecords(directory, false);
    const write = (written: readonly NodeRecord[]): Promise<void> =>
      new Promise((done) => own.records.write(written, done));
    onChanging();
    await write(records);
    const setAside = await setPartsAside(directory);
    const options = { known: undefined, newId: randomInt(1, 2 ** 32), segmentBytes: defaultLimits.logSegmentBytes };
    const log = await WriteAheadLog.open(openFiles(path.join(directory, 'log')), options);
    await write([logRecord(log.known)]);
    await log.close();
    await own.close();
    return { cluster, node, setAside };
  } finally {
    claimed.release();
    giveToOwner(directory);
  }
}

/** Gives the files back to the owner of the directory, who runs the server. A repair often runs as root. */
function giveToOwner(directory: string): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(directory);
  const give = (file: string): void => {
    lchownSync(file, uid, gid);
    if (lstatSync(file).isDirectory()) for (const name of namesIn(file)) give(path.join(file, name));
  };
  for (const name of namesIn(directory)) give(path.join(directory, name));
  // A link may lead to a directory that also holds files of others.
  for (const part of SUBDIRECTORIES.map((name) => path.join(directory, name)).filter(isLink)) {
    const own = namesIn(part).filter((name) => STORAGE_FILE.test(name) || /^damaged-\d+$/.test(name));
    for (const name of own) give(path.join(part, name));
  }
}

async function openOwnRecords(directory: string, readOnly: boolean): Promise<OwnRecords> {
  try {
    return await openRecords(directory, optionsForPeople(readOnly));
  } catch (error) {
    if (!(error instanceof CorruptRecord)) throw error;
    throw new Irreparable(`${error.message}, so the identity of the node is unknown. ${NEW_NODE}`);
  }
}

const NEW_NODE = 'To replace the node, start it with an empty --data-dir and --replace NODE, such as n3';
