/** The applied state of a log replica, as the rest of its node sees it: for queries, flushes, snapshot transfers and the status. Stateless. */
import type { Answer, ExecuteRequest, LogFields, PageEntry, Query, Version } from '@kvorum/common';
import { decodeAll, DecodeError } from '@kvorum/common';
import type { LogCodec, LogTypes, ReplicatedLog } from '@kvorum/consensus';
import { tablesOf } from '../state/coordination-machine.ts';
import type { GroupState } from '../state/group-state.ts';
import { storedApplied } from '../state/group-state.ts';
import { isRepeat } from '../state/growing-commands.ts';
import type { Tables } from '../state/tables.ts';
import type { StateRecord } from '../storage/storage-ports.ts';
import type { Applier } from './applier.ts';
import type { ColdWrites } from './cold-writes.ts';
import type { ExpiryPacer } from './expiry-pacer.ts';
import { encodeOpaque } from './log-protocol.ts';
import { entriesAfter } from './log-view.ts';
import { canLoad } from './peer-input.ts';
import type { AppliedState, LogSeat } from './replication-protocol.ts';
import type { TickSchedule } from './tick-schedule.ts';

interface Parts<T extends LogTypes> {
  readonly state: GroupState;
  readonly log: ReplicatedLog<T>;
  readonly codec: LogCodec<T>;
  readonly time: TickSchedule<T>;
  readonly applier: Applier<T>;
  readonly coldWrites: ColdWrites;
}

export class AppliedView<T extends LogTypes> implements AppliedState {
  readonly expiryPacer: ExpiryPacer;
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  readonly #log: ReplicatedLog<T>;
  readonly #codec: LogCodec<T>;
  readonly #time: TickSchedule<T>;
  readonly #applier: Applier<T>;
  readonly #coldWrites: ColdWrites;

  constructor(seat: LogSeat, { state, log, codec, time, applier, coldWrites }: Parts<T>) {
    this.expiryPacer = time.expiryPacer;
    this.#seat = seat;
    this.#state = state;
    this.#log = log;
    this.#codec = codec;
    this.#time = time;
    this.#applier = applier;
    this.#coldWrites = coldWrites;
  }

  describe(): LogFields {
    const fields = this.#state.machine.describe?.() ?? {};
    if (this.tables === undefined) return fields;
    const { intents, decisions } = this.tables;
    const [oldest] = intents.all;
    return {
      ...fields,
      ...(oldest && {
        intents: intents.size,
        oldestIntentAgeMs: Math.max(0, this.#time.estimate.logMsAt(this.#seat.clock.monotonicMs()) - oldest.logMs),
        oldestIntentHome: oldest.home,
      }),
      ...(decisions.size > 0 && { commitRecords: decisions.size }),
    };
  }

  get isBehind(): boolean {
    return this.#applier.isBehind;
  }

  get hasOverdue(): boolean {
    return (this.#state.machine.dueInMs?.(this.#state.applied) ?? Infinity) <= 0;
  }

  get hasUnflushed(): boolean {
    return this.#state.hasUnflushed;
  }

  get unflushedBytes(): number {
    return this.hasUnflushed ? this.#state.machine.unflushedBytes : 0;
  }

  get historyBytes(): number {
    return this.hasUnflushed ? (this.tables?.history.unflushedBytes ?? 0) : 0;
  }

  storedIndex(): number {
    return storedApplied(this.#seat.group, this.#seat.stateStorage).index;
  }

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
    return this.#state.durableIndex < (this.#log.reconfiguration?.configuration.startIndex ?? 0);
  }

  snapshotProof(): Uint8Array {
    return encodeOpaque((writer) => this.#codec.writeProof(writer, this.#log.snapshotProof()));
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

  get index(): number {
    return this.#state.applied.index;
  }

  get logMs(): number {
    return this.#time.estimate.logMs;
  }

  query(query: Query): Answer {
    return this.#state.query(query, this.#time.estimate);
  }

  get tables(): Tables | undefined {
    return tablesOf(this.#state.machine);
  }

  isRepeat(request: ExecuteRequest): boolean {
    return isRepeat(request, this.#state, entriesAfter(this.#log, this.#state.applied.index), this.#coldWrites.held);
  }

  canInstall(index: number, proof: Uint8Array, records: readonly StateRecord[]): boolean {
    return this.#isPlausible(proof, index) && canLoad(this.#seat, index, records);
  }

  beginReplacement(index: number, proof: Uint8Array): boolean {
    if (this.#log.decidedIndex >= index || !this.#isPlausible(proof)) return false;
    this.#state.beginReplacement();
    return true;
  }

  #isPlausible(proof: Uint8Array, index?: number): boolean {
    try {
      return this.#log.isPlausible(
        decodeAll(proof, (reader) => this.#codec.readProof(reader)),
        index,
      );
    } catch (error) {
      if (error instanceof DecodeError) return false;
      throw error;
    }
  }
}
