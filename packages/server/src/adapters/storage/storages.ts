/**
 * The three storage ports of a node on its data directory: `log` has the write-ahead log, `records` and `state` are
 * trees.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import type { Limits, Reader } from '@kvorum/common';
import type { AppliedStateStorage, NodeRecord, NodeRecords, ReplicatedLogStorage } from '../../core/index.ts';
import { CorruptRecord, readSealed, seal } from '../../core/index.ts';
import type { RebuildStorage } from '../../core/storage/rebuild-storage.ts';
import { descriptorLimit } from '../process/descriptor-limit.ts';
import { startThread } from '../process/start-thread.ts';
import { isEmptyDirectory } from './subdirectories.ts';
import type { DatabaseOptions, OwnState } from './databases.ts';
import { DiskReads } from './disk-reads.ts';
import { DiskWatch } from './disk-watch.ts';
import { openRecords, openState } from './databases.ts';
import { ERASED_LOG, removeReplicaFiles } from './erasure.ts';
import { refuseOtherFormats, VALUE_FILES_FORMAT } from './format-file.ts';
import type { StorageOptions } from './log-storage.ts';
import { LogStorage } from './log-storage.ts';
import { ReaderThreads } from './reader-threads.ts';
import { reclaimReports } from './reclaim-reports.ts';
import { readScrubRecord, ScrubFileWriter } from './scrub/scrub-file.ts';
import { Scrubber } from './scrub/scrubber.ts';
import { discardRebuildFolders, setAsideForRebuild } from './set-aside.ts';
import { openFiles } from './storage-files.ts';
import type { KnownLog } from './write-ahead-log/recovery.ts';
import { WriteAheadLog } from './write-ahead-log/write-ahead-log.ts';

export interface Storages {
  readonly log: ReplicatedLogStorage;
  readonly state: AppliedStateStorage;
  readonly records: NodeRecords;
  /** @internal */
  readonly rebuild: RebuildStorage;
  /** @internal */
  readonly scrubber: Scrubber;
  /** Whether a rebuild is replacing the files of the WAL and the state. @internal */
  readonly isErasing: boolean;
  /** A warning while the free disk space is near the reserve. @internal */
  readonly warning: string | undefined;
  /** Updates the metrics that are sampled only when they are read. */
  collect(): void;
  /** @internal */
  dropCaches(): void;
  /** @internal */
  suspendReaders(): void;
  /**
   * Removes what deleted replicas have left in the files. Waits for disk space if it needs some, and `close` waits for
   * it.
   */
  purge(): Promise<void>;
  /** The steps of `purge`. Each rejects with NoRoom instead of waiting, and `close` aborts it. @internal */
  readonly purgeSteps: readonly (() => Promise<void>)[];
  /** Whether a compaction that is short of space waits for an open snapshot. @internal */
  awaitsReaders(): boolean;
  close(): Promise<void>;
}

/**
 * The node record with the id and position of this node's WAL. It detects a foreign or truncated WAL, in which promises
 * would be missing.
 */
const LOG_RECORD = 'log';
const LOG_RECORD_FORMAT = 2;

export interface StorageEvents {
  /** Called when a write has failed, after which the process must stop. */
  readonly onFailure: (error: Error) => void;
  /** Called with true when a write begins to wait for disk space, and with false when none waits any more. */
  readonly onFull: (isFull: boolean) => void;
  /** Called before each step of the opening. @internal */
  readonly onStep?: (step: 'space' | 'log' | 'state') => void;
}

/** Throws CorruptRecord, UnknownFormat or DirectoryUnusable. */
export async function openStorages(
  directory: string,
  { onFailure, onFull, onStep }: StorageEvents,
  options: StorageOptions,
): Promise<Storages> {
  refuseOtherFormats(directory);
  onStep?.('space');
  const disk = new DiskWatch(directory, options.timings.fullDiskRetryMs, onFull, options);
  await disk.measure();
  const { room } = disk;
  const limits = fitFiles(options.limits, disk.totalBytes);
  const databaseOptions = { limits, room, onFailure };
  onStep?.('log');
  // All three parts are read before a tree begins a new journal, so that a refused start leaves them unchanged.
  const known = await checkTrees(directory, { ...databaseOptions, readOnly: true });
  const files = openFiles(path.join(directory, 'log'));
  const openLog = (expected: KnownLog | undefined): Promise<WriteAheadLog> =>
    WriteAheadLog.open(files, { known: expected, newId: randomInt(1, 2 ** 32), segmentBytes: limits.logSegmentBytes });
  let writeAheadLog = await openLog(known);
  const own = await openRecords(directory, databaseOptions);
  const { records, registers } = own;
  const scrubFile = new ScrubFileWriter(directory);
  const scrubber: Scrubber = new Scrubber(
    {
      ...options,
      intervalMs: options.scrubIntervalMs ?? 0,
      parts: { records: (from) => own.scrub(from), log: (from) => log.scrub(from), state: (from) => state.scrub(from) },
      save: (record) => scrubFile.save(writeAheadLog.known.id, record),
    },
    readScrubRecord(directory, writeAheadLog.known.id, options.logger),
  );
  const onDamage = (error: Error): void => scrubber.onDamage(error);
  const host = {
    onDamage,
    space: disk.state,
    makeRoom: () => disk.releaseBallast(),
    ...reclaimReports(directory, options),
  };
  const readers = new ReaderThreads(
    (message) => options.logger?.warn(message),
    descriptorLimit(),
    startThread,
    limits.readerThreadsMax,
  );
  const reads = new DiskReads(readers, options.metrics.counter('disk_background_reads_total'));
  const hasValueFiles = (): boolean => (options.dataFormat?.() ?? 0) >= VALUE_FILES_FORMAT;
  onStep?.('state');
  const state = await openState(directory, { ...databaseOptions, host, reads, hasValueFiles });
  await claimState(directory, records, state);
  onStep?.('log');
  const note = (done = (): void => undefined): void => {
    records.write([logRecord(writeAheadLog.known)], done);
  };
  if (known === undefined) await new Promise<void>(note);
  const log = new LogStorage(writeAheadLog, registers, room, note, onFailure, options, disk);
  scrubber.start();
  disk.state.dataBytes = () => state.bytes;
  disk.tree = state;
  /** Defined from `abandonWrites` until the new files are open. Resolves when no write is in flight. */
  let abandoning: Promise<unknown> | undefined;
  onStep?.('space');
  await disk.start(() => {
    if (abandoning !== undefined) return;
    state.relieve().catch(onFailure);
    if (disk.isLogTight) log.shrink();
  });
  let purging = Promise.resolve();
  const purgeSteps = [
    () => discardRebuildFolders(directory),
    async () => {
      await state.purge();
      scrubber.forgetPosition();
      await scrubber.saved;
    },
    () => log.purge(),
  ];
  const purge = async (): Promise<void> => {
    for (const step of purgeSteps) await room.write(step);
  };
  let erasing = Promise.resolve();
  const erase = async (written: readonly NodeRecord[], setsAside: boolean): Promise<void> => {
    await abandoning;
    await writeAheadLog.close();
    await disk.releaseBallast(0);
    await discardRebuildFolders(directory);
    await new Promise<void>((done) => records.write([...written, logRecord(ERASED_LOG)], done));
    if (setsAside) await setAsideForRebuild(directory);
    else await removeReplicaFiles(directory);
    await disk.restoreBallast();
    writeAheadLog = await room.write(() => openLog(undefined));
    await room.write(() => state.reopen());
    await claimState(directory, records, state);
    await new Promise<void>(note);
    log.resume(writeAheadLog);
    abandoning = undefined;
    scrubber.onRebuilt();
    scrubber.start();
  };
  return {
    log,
    state,
    records,
    scrubber,
    rebuild: {
      get capacityBytes() {
        return disk.capacityBytes(writeAheadLog.retainedBytes);
      },
      estimateSizes: (done) =>
        void state.estimateSizes().then(done, (error: Error) => {
          if (!(error instanceof CorruptRecord)) return onFailure(error);
          onDamage(error);
          done(new Map());
        }),
      abandonWrites: () => {
        scrubber.stop();
        abandoning = Promise.all([log.abandon(), state.abandon()]);
      },
      erase: (written, done, setsAside = false) => void (erasing = erase(written, setsAside)).then(done, onFailure),
      discardSetAside: () => void discardRebuildFolders(directory).catch(onFailure),
    },
    get isErasing() {
      return abandoning !== undefined;
    },
    get warning() {
      return disk.warning;
    },
    collect: () => {
      log.collect();
      disk.collect();
      scrubber.collect();
    },
    dropCaches: () => state.dropCaches(),
    suspendReaders: () => readers.suspend(),
    purge: () => (purging = purge()),
    purgeSteps,
    awaitsReaders: () => state.awaitsReaders,
    close: async () => {
      // An operator stops a removed node at once, and may never start it again.
      await Promise.allSettled([purging, erasing]);
      scrubber.stop();
      await scrubber.saved;
      await disk.stop();
      await log.close();
      await Promise.all([own.close(), reads.close(), abandoning ?? state.close()]);
    },
  };
}

/** Keeps WAL segments and journals small beside the reserve of a small volume. */
function fitFiles(limits: Limits, volumeBytes: number): Limits {
  const bytesMax = 2 ** Math.max(16, Math.floor(Math.log2(volumeBytes / 128)));
  const { logSegmentBytes, memoryTableBytes } = limits;
  return {
    ...limits,
    logSegmentBytes: Math.min(logSegmentBytes, bytesMax),
    memoryTableBytes: Math.min(memoryTableBytes, bytesMax / 2),
  };
}

/** Returns the WAL's id and position from the node records. Completes an interrupted erasure. */
async function checkTrees(directory: string, options: DatabaseOptions): Promise<KnownLog | undefined> {
  const own = await openRecords(directory, options);
  const known = readLogRecord(own.records);
  const isErased = known?.id === ERASED_LOG.id;
  if (isErased) await removeReplicaFiles(directory);
  const state = await openState(directory, options);
  checkState(directory, own.records, state);
  await Promise.all([own.close(), state.close()]);
  return isErased ? undefined : known;
}

/** The node record with the id of this node's state tree. */
const STATE_RECORD = 'state';
const STATE_RECORD_FORMAT = 1;

/**
 * Returns the state's id from the node records, if any. Throws CorruptRecord for the state of another node, and for a
 * volume that is not mounted. An empty state has no id yet.
 */
export function checkState(directory: string, records: NodeRecords, { id }: Pick<OwnState, 'id'>): number | undefined {
  const record = records.read(STATE_RECORD);
  const known = record && readSealed(record, 'the record of the state', STATE_RECORD_FORMAT, (reader) => reader.u32());
  if (known === undefined) return undefined;
  const part = path.join(directory, 'state');
  if (id !== undefined && id !== known)
    throw new CorruptRecord(`the state in ${part} belongs to another node or another point in time`);
  // After a repair the state is empty too, but then the log has no commits.
  if (isEmptyDirectory(part) && (readLogRecord(records)?.sequence ?? 1) > 1)
    throw new CorruptRecord(`the files of the state in ${part} are missing`);
  return known;
}

async function claimState(directory: string, records: NodeRecords, state: OwnState): Promise<void> {
  const known = checkState(directory, records, state);
  const id = known ?? state.id ?? randomInt(1, 2 ** 32);
  if (state.id === undefined) await new Promise<void>((done) => state.setId(id, done));
  if (known !== undefined) return;
  const value = seal(STATE_RECORD_FORMAT, (writer) => writer.u32(id));
  await new Promise<void>((done) => records.write([{ name: STATE_RECORD, value }], done));
}

export function logRecord({ id, sequence }: KnownLog): NodeRecord {
  return { name: LOG_RECORD, value: seal(LOG_RECORD_FORMAT, (writer) => writer.u32(id).uint(sequence)) };
}

/** Returns undefined if there is no WAL yet. Throws CorruptRecord or UnknownFormat. */
export function readLogRecord(records: NodeRecords): KnownLog | undefined {
  const record = records.read(LOG_RECORD);
  return record && readSealed(record, 'the record of the log', LOG_RECORD_FORMAT, readKnownLog);
}

function readKnownLog(reader: Reader): KnownLog {
  return { id: reader.u32(), sequence: reader.uint() };
}
