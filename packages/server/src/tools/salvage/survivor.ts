/**
 * The data directory of a stopped node, opened for reading.
 *
 * State: its open trees, and a `flock` that keeps a server from starting on it. Invariant: no file is written.
 */
import { statSync } from 'node:fs';
import path from 'node:path';
import type { GroupId, GroupLayout, Layout, NodeId } from '@kvorum/common';
import { defaultLimits, hostsOf, METADATA_PROTOCOL } from '@kvorum/common';
import { DirectoryInUse, isInUse, lockInSystem, runningOwner } from '../../adapters/storage/directory-lock.ts';
import { openRecords, openState } from '../../adapters/storage/databases.ts';
import { ERASED_LOG } from '../../adapters/storage/erasure.ts';
import { readDataFormat } from '../../adapters/storage/format-file.ts';
import { optionsForPeople } from '../../adapters/storage/inspection.ts';
import { viewFiles } from '../../adapters/storage/storage-files.ts';
import { checkState, readLogRecord } from '../../adapters/storage/storages.ts';
import type { RecoveredLog } from '../../adapters/storage/write-ahead-log/recovery.ts';
import { recoverLog } from '../../adapters/storage/write-ahead-log/recovery.ts';
import { isRecoveredSince } from '../../core/layout/recover.ts';
import { readIdentity, readStoredLayout } from '../../core/cluster/membership/identity.ts';
import { readLostData } from '../../core/cluster/membership/lost-data.ts';
import { checkFits } from '../../core/replication/log-protocol.ts';
import { storedHardState } from '../../core/replication/protocols.ts';
import { installedRecord, storedApplied } from '../../core/state/group-state.ts';
import { storedSplits } from '../../core/state/stored-counts.ts';
import type { GroupLog } from '../../core/storage/group-log.ts';
import type { NodeRecords, StoredLog } from '../../core/storage/storage-ports.ts';
import { isTombstone } from '../../core/storage/tombstone.ts';
import type { Damage } from './damage.ts';
import { Refusal } from './refusal.ts';
import type { Replica } from './replicas.ts';

/** Several directories are open at once, and scans gain nothing from a cache. */
const BLOCK_CACHE_BYTES = 4 * 1024 * 1024;

interface Parts {
  readonly node: NodeId;
  readonly storage: Replica['storage'];
  /** Undefined if the WAL is corrupt. */
  readonly wal: RecoveredLog | undefined;
  /** The groups' logs up to the damage, if the WAL is corrupt. */
  readonly beginnings: ReadonlyMap<GroupId, GroupLog> | undefined;
  readonly isLearner: boolean;
}

export class Survivor {
  readonly directory: string;
  /** The last layout that the node stored. Undefined for a spare, and if the node's records are corrupt. */
  layout: Layout | undefined;
  readonly replicas: Replica[] = [];
  readonly #damage: Damage;
  readonly #unlock: () => void;
  readonly #trees: { close(): Promise<void> }[] = [];
  readonly #options = { ...optionsForPeople(true), limits: { ...defaultLimits, blockCacheBytes: BLOCK_CACHE_BYTES } };

  /** Throws Refusal, DirectoryUnusable or UnknownFormat. */
  constructor(directory: string, damage: Damage) {
    if (!statSync(directory).isDirectory() || readDataFormat(directory) === undefined)
      throw new Refusal(`${directory} is not a Kvorum data directory; name the --data-dir of each surviving server`);
    this.directory = directory;
    this.#damage = damage;
    this.#unlock = lockStopped(directory);
  }

  /** Finds the layout and the replicas, as far as they are intact. */
  async read(): Promise<void> {
    await this.#unlessCorrupt(async () => {
      const own = await openRecords(this.directory, this.#options);
      this.#trees.push(own);
      this.layout = readStoredLayout(own.records);
      if (this.layout !== undefined) await this.#readReplicas(own.records, this.layout);
    });
  }

  async close(): Promise<void> {
    await Promise.all(this.#trees.map((tree) => tree.close()));
    this.#unlock();
  }

  async #readReplicas(records: NodeRecords, { groups }: Layout): Promise<void> {
    const { directory } = this;
    const foreign = groups.find(({ protocol }) => protocol !== METADATA_PROTOCOL);
    if (foreign !== undefined)
      throw new Refusal(
        `the cluster of ${directory} uses the lab's protocol ${foreign.protocol}, which salvage cannot read; ` +
          'start the server, and save the output of "kvorum client scan --level eventual --json"',
      );
    const known = readLogRecord(records);
    if (known?.id === ERASED_LOG.id) return;
    const storage = await openState(directory, { ...this.#options, allowsTruncatedValues: true });
    this.#trees.push(storage);
    checkState(directory, records, { id: await this.#unlessCorrupt(() => storage.id) });
    const logs = new Map<GroupId, GroupLog>();
    const wal = await this.#unlessCorrupt(() => recoverLog(viewFiles(path.join(directory, 'log')), known, logs));
    // A WAL that the records do not name may be another node's.
    const beginnings = wal === undefined && known !== undefined ? logs : undefined;
    const node = readIdentity(records)?.node ?? 0;
    const { learning } = readLostData(records);
    for (const group of groups.filter((each) => hostsOf(each).includes(node))) {
      const parts = { node, storage, wal, beginnings, isLearner: learning.includes(group.id) };
      const replica = await this.#unlessCorrupt(() => this.#readReplica(group, parts));
      if (replica !== undefined) this.replicas.push(replica);
    }
  }

  async #readReplica(group: GroupLayout, parts: Parts): Promise<Replica | undefined> {
    const { id, members, configuration = 0 } = group;
    const { node, storage, wal, beginnings, isLearner } = parts;
    const applied = await this.#unlessCorrupt(() => storedApplied(id, storage));
    const appliedIndex = applied?.index ?? 0;
    const stateOnly: Replica = {
      group: id,
      directory: this.directory,
      node,
      storage,
      splits: (await this.#unlessCorrupt(() => storedSplits({ group: id, storage }))) ?? 0,
      appliedIndex,
      appliedEntries: [],
      tail: [],
      configuration,
      acceptedBallot: undefined,
      isWitness: false,
      isFragment: appliedIndex === 0,
    };
    const log = await this.#unlessCorrupt(() => wal && (wal.groups.get(id)?.read() ?? EMPTY_LOG));
    if (isTombstone(log)) return undefined;
    if (applied === undefined) return stateOnly;
    const extended = await this.#unlessCorrupt(() =>
      log ? withLog(stateOnly, log, isLearner) : withBeginning(stateOnly, group, beginnings?.get(id)?.read()),
    );
    const replica = extended ?? stateOnly;
    if (replica.appliedIndex + replica.tail.length > 0) return replica;
    // Only a founding member that has lost nothing can tell that the group is empty.
    return replica.isWitness && configuration === 0 && members.includes(node) ? replica : undefined;
  }

  #unlessCorrupt<Result>(read: () => Result | Promise<Result>): Promise<Result | undefined> {
    return this.#damage.unlessCorrupt(this.directory, read);
  }
}

const EMPTY_LOG: StoredLog = { hardState: undefined, compactedIndex: 0, entries: [] };

function withLog(replica: Replica, log: StoredLog, isLearner: boolean): Replica {
  const { group, storage, appliedIndex } = replica;
  const hardState = storedHardState(group, log);
  const isInstalled = storage.get(group, installedRecord(new Uint8Array()).key) !== undefined;
  // A log that has not recorded a replica snapshot yet may contradict it.
  if (isInstalled && Math.max(log.compactedIndex, hardState?.decidedIndex ?? 0) < appliedIndex) return replica;
  checkFits(group, appliedIndex, log);
  return {
    ...replica,
    appliedEntries: log.entries.slice(0, appliedIndex - log.compactedIndex),
    tail: log.entries.slice(appliedIndex - log.compactedIndex),
    configuration: hardState?.configuration?.number ?? 0,
    acceptedBallot: hardState?.acceptedBallot,
    isWitness: !isLearner,
    isFragment: false,
  };
}

/**
 * Adds a log that ends at damage, which gives the replica as it was at an earlier time. The log must have decided all
 * of the stored state: otherwise that state may come from a later leader, whose entries replaced these in the lost
 * commits.
 */
function withBeginning(replica: Replica, group: GroupLayout, log: StoredLog | undefined): Replica {
  const { appliedIndex } = replica;
  if (log === undefined || isTombstone(log)) return replica;
  const hardState = storedHardState(group.id, log);
  if (hardState === undefined || Math.max(log.compactedIndex, hardState.decidedIndex) < appliedIndex) return replica;
  // A recovery can give up decided entries too.
  if (isRecoveredSince(group, hardState.configuration?.number ?? 0)) return replica;
  return { ...withLog(replica, log, false), isWitness: false, isFragment: replica.isFragment };
}

/** Returns the function that unlocks the directory. */
function lockStopped(directory: string): () => void {
  const inUse = (owner: string): Refusal =>
    new Refusal(
      `${directory} is in use by ${owner}; stop it first, or run "kvorum client backup" if the cluster serves`,
    );
  const pid = runningOwner(directory);
  if (pid !== undefined) throw inUse(`process ${pid}`);
  if (isInUse(directory)) throw inUse('another process');
  try {
    return lockInSystem(directory) ?? (() => undefined);
  } catch (error) {
    throw error instanceof DirectoryInUse ? inUse('another process') : error;
  }
}
