/**
 * Erases purged values from this node's files, once its replicas have dropped them from their states (purge-table.ts).
 *
 * 1. An erasure is due when a replica has completed a newer purge than the last erasure covered, or when a replica,
 *    which may have missed a purge, was deleted since. The erasure rewrites the files of all groups, so it waits a
 *    while for the other groups. It also waits several times as long as the last rewrite took, so that consecutive
 *    purges share one.
 * 2. The node flushes its states, and compacts the log of each purged group up to what the group has applied. A leader
 *    first waits a while for its live followers, which would otherwise need replica snapshots.
 * 3. The storages rewrite their files without garbage.
 * 4. A node record notes the purges that the erasure has covered.
 * 5. After a minute without purges, moves or unhealthy replicas, the node confirms the record: no replica has missed
 *    those purges. Every purge goes to all groups, so a recorded replica will reveal the next one. While the node has
 *    such a replica, moves need no erasure.
 *
 * State: that record, and the erasure in progress. Invariant: an erasure stays due until step 4, so an interrupted one
 * starts over.
 */
import type { GroupId, NodeId, Version } from '@kvorum/common';
import { METADATA_GROUP, PARTITIONS_MAX } from '@kvorum/common';
import type { ErasureStatus } from '@kvorum/common/internal';
import { needsRaise } from '@kvorum/common/internal';
import type { Work } from '../../scheduling/job.ts';
import { Job, sleep, waitFor } from '../../scheduling/job.ts';
import type { PurgedFiles } from '../../storage/disposal.ts';
import { readSealed, seal } from '../../storage/sealed-record.ts';
import type { GroupReplica } from '../../replication/group-replica.ts';
import type { FeatureHost } from '../feature-host.ts';

/** What an erasure does for one data group. */
interface Target {
  readonly replica: GroupReplica;
  /** The purge that the replica had completed. */
  readonly purge: Version;
  /** The position below which log entries may hold purged values. */
  readonly index: number;
}

const RECORD = 'erased';
const RECORD_FORMAT = 1;

/** How long a due erasure waits at most for other purges and for moves, and then for followers. */
const WAIT_ROUNDS_MAX = 300;
/**
 * The age from which a purge is old, and the longest wait of its erasure. Nobody waits for an old purge, and every
 * replica that a rebalance moves carries its record, so its erasure may wait longer.
 */
const OLD_PURGE = { ageMs: 3_600_000, waitRoundsMax: 36_000 };
const CONFIRM_ROUNDS = 600;
/** The first pause after a lack of space. Each further one is twice as long. */
const RETRY_ROUNDS_MIN = 100;
/** The pause after a rewrite, as a multiple of its duration. */
const PAUSE_FACTOR = 3;
const PAUSE_ROUNDS_MAX = 6000;

export class Eraser {
  readonly #host: FeatureHost;
  readonly #viewNames: () => readonly string[];
  /** Runs one erasure, and is woken in each heartbeat round. */
  readonly #job: Job;
  /** The data groups that had data on the node at its last erasure, each with the purge that it had completed. */
  #erased: ReadonlyMap<GroupId, Version> = new Map();
  /** Counts up to `CONFIRM_ROUNDS`, which confirms `#erased`. */
  #calmRounds = 0;
  #isRewriting = false;
  /** The rounds that the due erasure has waited for its start. */
  #waitedRounds = 0;
  /** Whether the erasure in progress has lacked space. */
  #lacksSpace = false;
  /** The rounds left in the pause between erasures. It grows during a rewrite, and counts down afterwards. */
  #pauseRounds = 0;
  /** Whether the files may hold data; false once a drained node has erased. */
  #mayHoldData = true;
  /** The readers that were open at the end of the last erasure. */
  #oldReaders: readonly string[] = [];
  #setAside: readonly string[];

  /** `viewNames` names the features' open views of the storage. Throws CorruptRecord or UnknownFormat. */
  constructor(host: FeatureHost, viewNames: () => readonly string[]) {
    this.#host = host;
    this.#viewNames = viewNames;
    this.#job = new Job(host.clock, { run: () => this.#erase() });
    const record = host.nodeRecords?.read(RECORD);
    if (record !== undefined)
      readSealed(record, 'the record of the last erasure', RECORD_FORMAT, (reader) => {
        this.#erased = new Map(reader.list(PARTITIONS_MAX, (r) => [r.uint(), r.uint()] as const));
        if (reader.remaining > 0 && reader.bool()) this.#calmRounds = CONFIRM_ROUNDS;
      });
    this.#setAside = host.purgedFiles?.setAsideFolders() ?? [];
  }

  /** The progress of erasure; undefined on a node that knows of no purge, unless it is drained. */
  get status(): ErasureStatus | undefined {
    const groups = this.#replicas().flatMap((replica) => {
      const { group, applied } = replica;
      const purges = applied.coordination?.purges;
      if (purges === undefined || purges.latest === 0) return [];
      const erased = this.#host.purgedFiles === undefined ? purges.completed : this.#erasedPurgeOf(replica);
      return { group, erasedThrough: erased >= purges.latest ? applied.revision : Math.min(erased, purges.completed) };
    });
    if (groups.length === 0 && this.#erased.size === 0 && !this.#isDrained()) return undefined;
    if (this.#setAside.length > 0) this.#setAside = this.#host.purgedFiles?.setAsideFolders() ?? [];
    const readers = this.#readers().filter((name) => this.#job.isRunning || this.#oldReaders.includes(name));
    return {
      groups,
      hasFormerReplicas: this.#host.leftovers().length > 0 || this.#hasDeletedData(),
      lacksSpace: this.#lacksSpace,
      isBlocked: this.#isBlocked() && readers.length > 0,
      readers,
      setAside: this.#setAside,
    };
  }

  onHeartbeatRound(): void {
    if (this.#host.purgedFiles === undefined || this.#isBlocked()) return;
    const change = this.#isRewriting ? PAUSE_FACTOR : -1;
    this.#pauseRounds = Math.max(0, Math.min(this.#pauseRounds + change, PAUSE_ROUNDS_MAX));
    if (this.#job.isRunning) this.#job.wake();
    else this.#beginIfDue();
  }

  stop(): void {
    this.#job.stop();
  }

  /** Each of these keeps the files open that existed when it began. */
  #readers(): string[] {
    return [...this.#viewNames(), ...this.#host.transferNames()];
  }

  #replicas(): GroupReplica[] {
    return [...this.#host.replicas.values()].filter(({ group }) => group !== METADATA_GROUP);
  }

  #isBlocked(): boolean {
    return this.#isRewriting && this.#host.purgedFiles?.awaitsReaders() === true;
  }

  /** Whether the node has no data groups, and so hears of no purge. */
  #isDrained(): boolean {
    return this.#host.purgedFiles !== undefined && this.#replicas().length === 0;
  }

  /** Whether the files may hold purged values of replicas that are gone. */
  #hasDeletedData(): boolean {
    if (this.#isDrained() && this.#mayHoldData) return true;
    return !this.#isConfirmed() && [...this.#erased.keys()].some((group) => !this.#host.replicas.has(group));
  }

  #isConfirmed(): boolean {
    return this.#calmRounds === CONFIRM_ROUNDS && this.#replicas().some(({ group }) => this.#erased.has(group));
  }

  /**
   * The latest purge whose values are absent from the files. A replica that was received long after its purge never
   * held them.
   */
  #erasedPurgeOf(replica: GroupReplica): Version {
    return (
      this.#erased.get(replica.group) ?? (this.#isConfirmed() && hasOnlyOldPurges(replica) ? completedBy(replica) : 0)
    );
  }

  /** Begins an erasure if one is due (step 1). */
  #beginIfDue(): void {
    const host = this.#host;
    const replicas = this.#replicas();
    const layout = host.layout();
    if (needsRaise(layout)) return;
    this.#mayHoldData ||= replicas.length > 0;
    const leftovers = host.leftovers();
    const hasDeleted = leftovers.length === 0 && this.#hasDeletedData();
    const isDue = hasDeleted || replicas.some((replica) => completedBy(replica) > this.#erasedPurgeOf(replica));
    const isPurging = replicas.some(({ applied }) => applied.coordination?.purges.isSweeping === true);
    const isSettled = !isPurging && !host.isFetching() && layout.goal === undefined;
    this.#confirm(isSettled && !isDue && leftovers.length === 0 && replicas.every(({ healthy }) => healthy));
    // A removed node erases all its data anyway.
    if (!isDue || !layout.nodes.some(({ id }) => id === host.self)) return;
    const waitRoundsMax =
      !this.#isDrained() && replicas.every(hasOnlyOldPurges) ? OLD_PURGE.waitRoundsMax : WAIT_ROUNDS_MAX;
    this.#waitedRounds += 1;
    if (this.#pauseRounds > 0 || this.#waitedRounds <= (isSettled ? 1 : waitRoundsMax)) return;
    this.#waitedRounds = 0;
    this.#job.start();
  }

  /** Steps 2 to 4. */
  *#erase(): Work {
    const { flusher, logger } = this.#host;
    const files = this.#host.purgedFiles as PurgedFiles;
    const targets = this.#replicas().map((replica) => this.#targetOf(replica));
    // The erasure leaves the records of the groups that await deletion in the files.
    const spared = this.#host.leftovers().filter((group) => group !== METADATA_GROUP);
    flusher.flushAll(() => undefined);
    const isErased = (yield* this.#compactLogs(targets)) && (yield* this.#rewrite(targets, files));
    this.#lacksSpace = false;
    if (!isErased) return;
    this.#mayHoldData = targets.length > 0;
    this.#oldReaders = this.#readers();
    this.#setAside = files.setAsideFolders();
    const purges = new Map(targets.map(({ replica, purge }) => [replica.group, purge]));
    this.#erased = new Map([...purges.keys(), ...spared].map((group) => [group, purges.get(group) ?? 0]));
    this.#calmRounds = 0;
    this.#writeRecord();
    if (targets.length > 0) logger.info('the purged values are erased from the files', { event: 'purge.erased' });
  }

  #targetOf(replica: GroupReplica): Target {
    const purge = completedBy(replica);
    const index = purge > (this.#erased.get(replica.group) ?? 0) ? replica.applied.index : 0;
    return { replica, purge, index };
  }

  /**
   * Returns false if a replica is closed before its log is compacted. A log is compacted only after the flush, and not
   * while a replica snapshot needs its entries.
   */
  *#compactLogs(targets: readonly Target[]): Work<boolean> {
    const { replicas, flusher } = this.#host;
    for (let rounds = 1; ; rounds += 1) {
      yield* sleep();
      const left = targets.filter(({ replica, index }) => replica.log.compactedIndex < index);
      if (left.some(({ replica }) => replicas.get(replica.group) !== replica)) return false;
      if (left.length === 0) return true;
      const ready = targets.filter((target) => rounds > WAIT_ROUNDS_MAX || !this.#hasFollowerBehind(target));
      const indexes = new Map(ready.map(({ replica, index }) => [replica.group, index]));
      flusher.trimLogs((group) => indexes.get(group) ?? 0);
    }
  }

  #hasFollowerBehind({ replica, index }: Target): boolean {
    const isBehind = (node: NodeId): boolean => (replica.log.acceptedIndexOf?.(node) ?? index) < index;
    return replica.hosts.some((node) => this.#host.isAlive(node) && isBehind(node));
  }

  /**
   * Rewrites the files, and repeats a failed rewrite after a pause. Returns false if a new purge comes during a pause.
   * The erasure then starts over at once, because an operator who has freed space repeats the purge.
   */
  *#rewrite(targets: readonly Target[], files: PurgedFiles): Work<boolean> {
    const { loop, logger, scrub } = this.#host;
    for (let retryRounds = RETRY_ROUNDS_MIN; ; retryRounds = Math.min(2 * retryRounds, PAUSE_ROUNDS_MAX)) {
      this.#isRewriting = true;
      yield* waitFor((done) => loop.whenCommitted(done));
      const isErased = yield* waitFor<boolean>((done) => files.erase(done, this.#lacksSpace));
      this.#isRewriting = false;
      if (isErased) return true;
      this.#lacksSpace = true;
      const message =
        scrub?.isDamaged === true
          ? 'a damaged file holds up the erasure of purged values; retrying'
          : 'too little disk space to erase purged values; retrying. If this repeats, free some disk space';
      logger.warn(message, { event: 'purge.delayed' });
      for (let rounds = 0; rounds <= retryRounds; rounds += 1) {
        yield* sleep();
        if (targets.some(({ replica, purge }) => completedBy(replica) > purge)) return false;
      }
    }
  }

  /** Counts the calm rounds that confirm an erasure (step 5). */
  #confirm(isCalm: boolean): void {
    if (this.#erased.size === 0 || this.#calmRounds === CONFIRM_ROUNDS) return;
    this.#calmRounds = isCalm ? this.#calmRounds + 1 : 0;
    if (this.#isConfirmed()) this.#writeRecord();
  }

  #writeRecord(): void {
    const value = seal(RECORD_FORMAT, (writer) =>
      writer.list([...this.#erased], (w, [group, purge]) => w.uint(group).uint(purge)).bool(this.#isConfirmed()),
    );
    this.#host.nodeRecords?.write([{ name: RECORD, value }], () => undefined);
  }
}

function completedBy({ applied }: GroupReplica): Version {
  return applied.coordination?.purges.completed ?? 0;
}

function hasOnlyOldPurges({ applied }: GroupReplica): boolean {
  const purges = applied.coordination?.purges;
  return purges === undefined || purges.latest === 0 || applied.logMs - purges.logMs > OLD_PURGE.ageMs;
}
