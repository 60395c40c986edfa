/**
 * The pending reads of a log replica. Linearizable reads are batched: the log confirms one read index for each batch, and the batch is
 * served once that index is applied. A local read needs no leader and waits only for its minimum revision. A cold read, whose data is not
 * in memory, leaves the queue and is served from the then current state once its data is loaded. A linearizable read that waits for a tick
 * (rule 4 of ticker.ts) leaves the queue too.
 *
 * State: the open batch, batches that await their read index, confirmed batches, local reads, cold reads and reads that wait for a tick.
 * Invariants: a read is never served from a state older than its read index or minimum revision; an admitted read counts against
 * `pendingReadsPerGroupMax` until it finishes, which it does once; a turn stops serving once it has read more than `readBytesPerTurnMax`; a
 * read whose destination is over budget is refused without being read, so it holds up no read behind it.
 */
import type {
  Answer,
  GetBlock,
  GroupReply,
  GroupRequest,
  Limits,
  Query,
  ReadReply,
  Served,
  Version,
  Versioned,
} from '@kvorum/common';
import { GetCursor, NumberMap, PAGE_BYTES_MAX, PAGE_BYTES_READ_MAX } from '@kvorum/common';
import { invariant } from '@kvorum/consensus';
import { mark } from '../marks.ts';
import { OVER_BUDGET, payloadBytes } from '../read-budget.ts';
import type { ReplySink } from '../replies.ts';
import { refusal } from '../replies.ts';
import type { GroupState } from '../state/group-state.ts';
import type { LogTime, QueryTime } from '../state/state-machine.ts';
import { COLD, isWarm } from '../storage/cold-read.ts';
import { Prefetcher } from '../storage/prefetcher.ts';
import type { LogSeat } from './replication-protocol.ts';

interface Read {
  readonly ticket: number;
  /** More than one for a batch of gets. */
  readonly operations: number;
  /** The read must show nothing that is due by this log time. */
  horizon?: LogTime;
}

interface ConfirmedBatch {
  readonly readIndex: number;
  readonly reads: readonly Read[];
  /** The position of the first read that is not served yet. */
  next: number;
}

interface LocalRead extends Read {
  readonly minRevision: Version;
  /** Heartbeat rounds until the read times out. */
  roundsLeft: number;
}

interface EarlyRead {
  readonly read: Read;
  roundsLeft: number;
}

interface ColdRead {
  readonly read: Read;
  readonly prefetcher: Prefetcher;
}

/** The heartbeat rounds for which a read waits for a tick. */
const TICK_ROUNDS_MAX = 6;
/** What a cold get counts against the budget of a turn. */
const COLD_GET_BYTES = 1024;
/** A short or cold page may have read much, and a TTL is read with its value. */
const READ_BYTES_MIN: Partial<Record<Query['type'], number>> = {
  scan: PAGE_BYTES_MAX,
  ttl: PAGE_BYTES_MAX,
  history: PAGE_BYTES_READ_MAX,
};

export class ReadQueue {
  readonly #seat: LogSeat;
  readonly #limits: Limits;
  readonly #state: GroupState;
  readonly #sink: ReplySink;
  readonly #now: LogTime;

  #pendingOperations = 0;
  #openBatch: Read[] = [];
  #lastBatchId = 0;
  readonly #unconfirmed = new NumberMap<readonly Read[]>();
  /** The confirmed batches, in order of read index. */
  readonly #confirmed: ConfirmedBatch[] = [];
  #localReads: LocalRead[] = [];
  #roundsSinceLocalRead = Infinity;
  #coldReads: ColdRead[] = [];
  #earlyReads: EarlyRead[] = [];
  /** Whether the data of a cold read has been loaded. */
  #hasLoaded = false;
  /** Shared by all reads. A cold read takes it over, and a new one replaces it. */
  #prefetcher: Prefetcher;

  #bytesThisTurn = 0;
  #isBehind = false;

  constructor(seat: LogSeat, state: GroupState, sink: ReplySink, now: LogTime) {
    this.#seat = seat;
    this.#limits = seat.settings.limits;
    this.#state = state;
    this.#sink = sink;
    this.#now = now;
    this.#prefetcher = this.#newPrefetcher();
  }

  #newPrefetcher(): Prefetcher {
    return new Prefetcher(this.#seat.stateStorage, () => {
      this.#hasLoaded = true;
      this.#seat.wake();
    });
  }

  /** Whether the open batch has reads. */
  get hasQueued(): boolean {
    return this.#openBatch.length > 0;
  }

  /** Whether the last call of `serve` spent its budget while reads were ready. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Whether a local read arrived within the last `localReadRoundsMax` rounds, which holds while any is pending. */
  get hasLocalReaders(): boolean {
    return this.#roundsSinceLocalRead <= this.#seat.settings.timings.localReadRoundsMax;
  }

  /** Whether a confirmed read waits for entries to be applied. */
  get isWaiting(): boolean {
    return this.#confirmed.length > 0 || this.#earlyReads.length > 0;
  }

  /** Whether a read waits for log time to advance. */
  get needsTick(): boolean {
    return this.#earlyReads.length > 0 && this.#earlyReads.some(({ read }) => this.#isEarly(read));
  }

  addLinearizable(ticket: number, operations: number): void {
    if (this.#admit(ticket, operations)) this.#openBatch.push({ ticket, operations });
  }

  addLocal(ticket: number, operations: number, minRevision: Version): void {
    this.#roundsSinceLocalRead = 0;
    const roundsLeft = this.#seat.settings.timings.localReadRoundsMax;
    if (this.#admit(ticket, operations)) this.#localReads.push({ ticket, operations, minRevision, roundsLeft });
  }

  /** Closes the open batch and returns its id, for which the caller requests a read index. */
  closeBatch(horizon?: LogTime): number {
    if (horizon !== undefined) for (const read of this.#openBatch) read.horizon = horizon;
    this.#lastBatchId += 1;
    this.#unconfirmed.set(this.#lastBatchId, this.#openBatch);
    this.#openBatch = [];
    return this.#lastBatchId;
  }

  confirm(batchId: number, readIndex: number): void {
    this.#confirmed.push({ readIndex, reads: this.#takeUnconfirmed(batchId), next: 0 });
  }

  refuse(batchId: number, reply: GroupReply): void {
    for (const read of this.#takeUnconfirmed(batchId)) this.#finish(read, reply);
  }

  /** Serves the reads that the applied state can answer, within the byte budget of one turn. */
  serve(): void {
    this.#bytesThisTurn = 0;
    this.#isBehind = false;
    // Cold reads go first, because they hold memory, and newer reads could spend the budget of every turn.
    if (this.#hasLoaded) this.#serveColdReads();
    if (this.#earlyReads.length > 0) this.#serveEarlyReads();
    while (this.#confirmed.length > 0 && this.#serveBatch(this.#confirmed[0] as ConfirmedBatch))
      this.#confirmed.shift();
    this.#serveLocalReads();
  }

  /** Times out local reads, so that their clients can try a replica that lags less. */
  onHeartbeatRound(): void {
    this.#roundsSinceLocalRead += 1;
    for (const early of this.#earlyReads) early.roundsLeft -= 1;
    for (const read of this.#localReads) read.roundsLeft -= 1;
    const expired = this.#localReads.filter(({ roundsLeft }) => roundsLeft <= 0);
    if (expired.length === 0) return;
    mark('local-read-behind');
    this.#localReads = this.#localReads.filter(({ roundsLeft }) => roundsLeft > 0);
    const { revision } = this.#state.applied;
    for (const read of expired) {
      const message = `this replica of group ${this.#seat.group} has applied revision ${revision}, but the read needs revision ${read.minRevision}`;
      this.#finish(read, refusal('behind', message));
    }
  }

  /** Counts the read as pending, or refuses it and returns false if the queue is full. */
  #admit(ticket: number, operations: number): boolean {
    if (this.#pendingOperations < this.#limits.pendingReadsPerGroupMax) {
      this.#pendingOperations += operations;
      return true;
    }
    mark('busy');
    this.#sink.reply(ticket, refusal('busy', `group ${this.#seat.group} has too many pending reads; retry later`));
    return false;
  }

  #takeUnconfirmed(batchId: number): readonly Read[] {
    const reads = this.#unconfirmed.get(batchId) ?? [];
    this.#unconfirmed.delete(batchId);
    return reads;
  }

  /** Returns true once the whole batch is served. */
  #serveBatch(batch: ConfirmedBatch): boolean {
    if (batch.readIndex > this.#state.applied.index) return false;
    const served = this.#sink.served();
    for (; batch.next < batch.reads.length; batch.next += 1) {
      if (!this.#serveRead(batch.reads[batch.next] as Read, served)) return false;
    }
    return true;
  }

  #serveLocalReads(): void {
    // While a snapshot is being installed, the storage may already hold the new state.
    if (this.#localReads.length === 0 || this.#state.isBeingReplaced) return;
    const served = this.#sink.served();
    this.#localReads = this.#localReads.filter(
      (read) => read.minRevision > served.revision || !this.#serveRead(read, served),
    );
  }

  #serveEarlyReads(): void {
    if (this.#state.isBeingReplaced) return;
    const served = this.#sink.served();
    this.#earlyReads = this.#earlyReads.filter(({ read, roundsLeft }) => {
      if (!this.#isEarly(read)) return !this.#serveRead(read, served);
      if (roundsLeft > 0) return true;
      // A query for the revision shows no key, so cluster snapshots and weak reads continue while the group cannot write.
      const message = `group ${this.#seat.group} has not yet committed the expiry of data that this read needs; retry later`;
      const isRevision = this.#seat.awaited(read.ticket)?.type === 'revision';
      this.#finish(read, isRevision ? { type: 'revision', served } : refusal('unavailable', message));
      return false;
    });
  }

  #isEarly({ horizon }: Read): boolean {
    return horizon !== undefined && this.#state.applied.logMs < horizon.logMs;
  }

  #awaitTick(read: Read): true {
    mark('read-waits-for-tick');
    this.#earlyReads.push({ read, roundsLeft: TICK_ROUNDS_MAX });
    return true;
  }

  #serveColdReads(): void {
    if (this.#state.isBeingReplaced) return;
    const served = this.#sink.served();
    this.#hasLoaded = false;
    for (const cold of this.#coldReads.splice(0)) {
      const { read, prefetcher } = cold;
      if (prefetcher.isLoading || !this.#serveRead(read, served, prefetcher)) this.#coldReads.push(cold);
    }
    this.#hasLoaded ||= this.#isBehind;
  }

  /** Called before serving a read that is ready: if the turn's budget is spent, records that the read is left over. */
  #mustYield(): boolean {
    this.#isBehind = this.#bytesThisTurn > this.#limits.readBytesPerTurnMax;
    return this.#isBehind;
  }

  /** Returns false if the read must wait for the next turn. */
  #serveRead(read: Read, served: Served, prefetcher = this.#prefetcher): boolean {
    const request = this.#seat.awaited(read.ticket);
    const budget = this.#seat.budgetOf(read.ticket);
    if (request === undefined) this.#finish(read);
    else if (!('query' in request)) {
      if (this.#isEarly(read)) return this.#awaitTick(read);
      this.#finish(read, { type: 'revision', served });
    } else if (budget?.hasRoom() === false) this.#finish(read, OVER_BUDGET);
    else if (this.#mustYield()) return false;
    else {
      const { logMs, leaseMs } = this.#now;
      const now: QueryTime = this.#isEarly(read) ? { logMs, leaseMs, horizon: read.horizon } : this.#now;
      const reply = prefetcher.read(() => this.#replyTo(request.query, served, now));
      if (reply === undefined) return this.#park(read, prefetcher);
      const blocked = this.#blockedReply(request, reply);
      if (blocked === undefined && now.needsTick === true) return this.#awaitTick(read);
      this.#finish(read, blocked ?? (budget?.take(payloadBytes(reply)) === false ? OVER_BUDGET : reply));
    }
    return true;
  }

  #park(read: Read, prefetcher: Prefetcher): true {
    mark('cold-read');
    this.#coldReads.push({ read, prefetcher });
    if (prefetcher === this.#prefetcher) this.#prefetcher = this.#newPrefetcher();
    return true;
  }

  /** An intent may have committed already, so only an `eventual` read, which has no floor, may return what it replaces. */
  #blockedReply(request: Extract<GroupRequest, { query: unknown }>, reply: ReadReply): GroupReply | undefined {
    const { coordination } = this.#state;
    if (coordination === undefined || coordination.intents.size === 0) return undefined;
    if (request.type === 'local-read' && request.floor === undefined) return undefined;
    const blocked = coordination.conflictOfRead(request.query, reply);
    return blocked && { ...refusal(blocked.code, blocked.message), ...blocked };
  }

  #replyTo(query: Query | GetBlock, served: Served, now: QueryTime): ReadReply {
    if (query.type !== 'gets') {
      const answer = this.#query(query, now);
      return answer.type === 'value' ? { type: 'value', found: answer.found, served } : { ...answer, served };
    }
    const found: (Versioned | undefined)[] = [];
    const bytesMax = this.#bytesThisTurn + this.#limits.readBytesPerReplyMax;
    const readOne = (get: GetCursor): void => {
      const answer = this.#query(get.decode(), now);
      invariant(answer.type === 'value', 'a get is answered with a value');
      found.push(answer.found);
    };
    let coldGets = 0;
    for (const get = new GetCursor(query); this.#bytesThisTurn < bytesMax && get.next();)
      if (!isWarm(readOne, get)) coldGets += 1;
    this.#bytesThisTurn += coldGets * COLD_GET_BYTES;
    if (coldGets > 0) throw COLD;
    return { type: 'values', found, served };
  }

  #query(query: Query, now: QueryTime): Answer {
    const bytesMin = READ_BYTES_MIN[query.type] ?? 0;
    this.#bytesThisTurn += bytesMin;
    const answer = this.#state.query(query, now);
    this.#bytesThisTurn += Math.max(0, payloadBytes(answer) - bytesMin);
    return answer;
  }

  /** An abandoned read finishes without a reply. */
  #finish({ ticket, operations }: Read, reply?: GroupReply): void {
    this.#pendingOperations -= operations;
    if (reply !== undefined) this.#sink.reply(ticket, reply);
  }
}
