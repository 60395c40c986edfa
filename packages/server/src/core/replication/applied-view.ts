/**
 * The applied state of a log replica, as the rest of its node sees it: for queries, flushes, replica snapshots and the
 * status. Stateless.
 */
import type { Answer, ExecuteRequest, LogFields, PageEntry, Query, Version } from '@kvorum/common';
import { decodeAll } from '@kvorum/common';
import type { Routed } from '@kvorum/common/internal';
import type { HistoryLimits } from '@kvorum/common/internal';
import { encodeAll, tryDecode } from '@kvorum/common/internal';
import type { LogCodec, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import type { CoordinationView } from '../state/key-value-machine.ts';
import type { GroupState } from '../state/group-state.ts';
import { storedApplied } from '../state/group-state.ts';
import { isRepeat } from '../state/growing-commands.ts';
import type { StateRecord } from '../storage/storage-ports.ts';
import type { Applier } from './applier.ts';
import type { ColdWrites } from './cold-writes.ts';
import type { ExpiryPacer } from './ticks/expiry-pacer.ts';
import { entriesAfter } from './log-view.ts';
import { canLoad, splitsIn } from './inputs/peer-input.ts';
import type { AppliedState, LogSeat } from './replication-protocol.ts';
import type { Cuts } from './cuts.ts';
import type { TickSchedule } from './ticks/tick-schedule.ts';

/** The members of `AppliedView`, which the lab's adapter has too. */
export type LogState = Omit<AppliedView<LogTypes>, 'describe'>;

interface Dependencies<T extends LogTypes> {
  readonly state: GroupState;
  readonly log: ReplicatedLog<T>;
  readonly codec: LogCodec<T>;
  readonly time: TickSchedule<T>;
  readonly applier: Applier<T>;
  readonly coldWrites: ColdWrites;
  readonly cuts: Cuts;
}

export class AppliedView<T extends LogTypes> implements AppliedState {
  /** Limits the tombstones of the entries that this replica proposes. */
  readonly expiryPacer: Pick<ExpiryPacer, 'bytesMax' | 'isInFlight'>;
  /** The view of the built-in state machine; undefined if the group runs a custom one. */
  readonly coordination: CoordinationView | undefined;
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  readonly #dependencies: Dependencies<T>;

  constructor(seat: LogSeat, dependencies: Dependencies<T>) {
    this.expiryPacer = dependencies.time.expiryPacer;
    this.coordination = dependencies.state.coordination;
    this.#seat = seat;
    this.#state = dependencies.state;
    this.#dependencies = dependencies;
  }

  describe(): LogFields {
    const fields = this.#state.machine.describe?.() ?? {};
    if (this.coordination === undefined) return fields;
    const { intents, decisions, indexes } = this.coordination;
    const { marks, orphans } = indexes.backlog;
    const unreadyIndexes = indexes.registrations.filter(({ isVerified }) => !isVerified).length;
    const [oldest] = intents.all;
    return {
      ...fields,
      ...(oldest && {
        intents: intents.size,
        oldestIntentAgeMs: Math.max(
          0,
          this.#dependencies.time.estimate.logMsAt(this.#seat.clock.monotonicMs()) - oldest.logMs,
        ),
        oldestIntentHome: oldest.home,
      }),
      ...(decisions.size > 0 && { commitRecords: decisions.size }),
      ...(marks > 0 && { unsettledRecords: marks }),
      ...(orphans > 0 && { orphanedEntries: orphans }),
      ...(unreadyIndexes > 0 && { unreadyIndexes }),
    };
  }

  get isBehind(): boolean {
    return this.#dependencies.applier.isBehind;
  }

  /** The limits by which gateways retain deleted collections; undefined with a custom state machine. @internal */
  get historyLimits(): HistoryLimits | undefined {
    const limits = this.coordination?.history.view.limits;
    return limits && { ...limits, resumedMs: Math.floor(this.#dependencies.time.credit.resumedWallMs) };
  }

  /** Whether the last applied entry left keys, leases or results behind that were due. */
  get hasOverdue(): boolean {
    return (this.#state.machine.dueInMs?.(this.#state.applied) ?? Infinity) <= 0;
  }

  /** The size of the replies that the sessions keep for retries. */
  get keptReplyBytes(): number {
    return this.#state.sessions.replyBytes;
  }

  /** The approximate memory of the sessions, without their large replies. @internal */
  get sessionBytes(): number {
    return this.#state.sessions.bytes;
  }

  /** The approximate memory of the leases, lock claims and names of leased keys. */
  get leaseBytes(): number {
    return this.#state.coordination?.leaseBytes ?? 0;
  }

  get hasUnflushed(): boolean {
    return this.#state.hasUnflushed;
  }

  /** The memory that a flush would free. An entry stays in memory until a flush, even if it has changed nothing. */
  get unflushedBytes(): number {
    return this.hasUnflushed ? Math.max(this.#state.machine.unflushedBytes, this.#state.unflushedLogBytes) : 0;
  }

  storedIndex(): number {
    return storedApplied(this.#seat.group, this.#seat.stateStorage).index;
  }

  /** The number of entries in the last flush whose `flushed` was called. */
  get durableIndex(): number {
    return this.#state.durableIndex;
  }

  startFlush(): ReturnType<AppliedState['startFlush']> {
    return this.#state.startFlush();
  }

  get isBeingReplaced(): boolean {
    return this.#state.isBeingReplaced;
  }

  get isStoredOutdated(): boolean {
    if (this.#state.awaitsReload) return true;
    return this.#state.durableIndex < (this.#dependencies.log.reconfiguration?.configuration.startIndex ?? 0);
  }

  snapshotProof(): Uint8Array {
    const { log, codec } = this.#dependencies;
    return encodeAll((writer) => codec.writeProof(writer, log.snapshotProof()));
  }

  checkSnapshotRecord(record: StateRecord): void {
    this.#state.checkSnapshotRecord(record);
  }

  entryOf(record: StateRecord): PageEntry & { readonly deadlineMs?: number } {
    return this.#state.machine.entryOf(record);
  }

  get revision(): Version {
    return this.#state.applied.revision;
  }

  /** The number of log entries that were applied. */
  get index(): number {
    return this.#state.applied.index;
  }

  /** The number of splits that the applied state has passed. @internal */
  get splits(): number {
    return this.#state.splits;
  }

  /** Whether the request was routed to the keys that the applied state has. @internal */
  hasKeysOf(request: Routed): boolean {
    return this.#state.hasKeysOf(request);
  }

  /** The replica's estimate of the present log time, in which the deadlines of keys count. */
  get logMs(): number {
    return this.#dependencies.time.estimate.logMs;
  }

  query(query: Query): Answer {
    return this.#state.query(query, this.#dependencies.time.estimate);
  }

  /** The payloads of the log entries that no completed flush covers. Unflushed values refer to them. @internal */
  unflushedEntries(): Uint8Array[] {
    return entriesAfter(this.#dependencies.log, this.durableIndex).map(({ payload }) => payload);
  }

  /** Whether every growing command of the request has been executed or is in the log, so that it adds no data. */
  isRepeat(request: ExecuteRequest): boolean {
    const { log, coldWrites } = this.#dependencies;
    return isRepeat(request, this.#state, entriesAfter(log, this.index), coldWrites.held);
  }

  /**
   * Whether a fetched snapshot at `index` would load, and may be installed now. `records` are those that a replica
   * reads when it opens.
   */
  canInstall(index: number, proof: Uint8Array, records: readonly StateRecord[]): boolean {
    if (!this.#isPlausible(proof, index) || !canLoad(this.#seat, index, records)) return false;
    const splits = splitsIn(this.#seat.group, records);
    return splits <= this.splits || this.#seat.maySkipTo(splits);
  }

  beginReplacement(index: number, proof: Uint8Array): boolean {
    // This replica may count towards the majority that holds the children's data, so it makes a decided cut first.
    if (this.#dependencies.cuts.isWaiting || this.#state.awaitsReload) return false;
    if (this.#dependencies.log.decidedIndex >= index || !this.#isPlausible(proof)) return false;
    this.#state.beginReplacement();
    return true;
  }

  #isPlausible(proof: Uint8Array, index?: number): boolean {
    const { log, codec } = this.#dependencies;
    const decode = (): ReturnType<typeof codec.readProof> => decodeAll(proof, (reader) => codec.readProof(reader));
    return tryDecode(() => log.isPlausible(decode(), index)) === true;
  }
}
