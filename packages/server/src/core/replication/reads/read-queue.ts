/**
 * The pending reads of a log replica. Linearizable reads are batched: the log confirms one read index for each batch,
 * and the batch is served once that index is applied. A local read needs no leader and waits only for its minimum
 * revision. A read that is ready goes to the scheduler, which may run it after the step, on the then current state. A
 * linearizable read may return to wait for a tick (rule 4 of ticker.ts), and a local read of a key with a TTL to wait
 * for the credit (rule 5 of downtime-credit.ts).
 *
 * State: the open batch, batches that await their read index, confirmed batches, local reads, and reads that wait for a
 * tick or a snapshot.
 * Invariants: a read is never served from a state older than its read index or minimum revision, or from one with other
 * splits; an admitted read counts against `pendingReadsMax` until it finishes, which it does once; a read whose
 * destination is over budget is refused without being read.
 */
import type { GetBlock, GroupReply, GroupRequest, Query, ReadReply, Served, Version, Versioned } from '@kvorum/common';
import { GetCursor, NumberMap } from '@kvorum/common';
import { extended } from '@kvorum/common/internal';
import { invariant } from '@kvorum/consensus';
import { mark } from '../../support/marks.ts';
import { OVER_BUDGET, payloadBytes } from '../../messages/read-budget.ts';
import { readerOfNode } from '../../messages/reader-id.ts';
import type { ReplySink } from '../../messages/replies.ts';
import { refusal, refusalOf } from '../../messages/replies.ts';
import type { GroupState } from '../../state/group-state.ts';
import { mayReadInRestore, RESTORE_UNFINISHED } from '../../state/restore-gate.ts';
import type { LogTime, QueryTime } from '../../state/state-machine.ts';
import { COLD, isWarm } from '../../storage/cold-read.ts';
import type { Prefetcher } from '../../storage/prefetcher.ts';
import { continueRun } from '../../scheduling/page-runs.ts';
import type { ReadClaim, ReadSource } from '../../scheduling/read-scheduler.ts';
import { isRangeQuery, ReadScheduler } from '../../scheduling/read-scheduler.ts';
import type { LogSeat } from '../replication-protocol.ts';

interface Read {
  readonly ticket: number;
  /** More than one for a batch of gets. */
  readonly operations: number;
  /** The log time that the read must see: it shows nothing that is due by then. */
  horizon?: LogTime;
}

type ReadRequest = Extract<GroupRequest, { query: unknown }>;

interface ConfirmedBatch {
  readonly readIndex: number;
  readonly reads: readonly Read[];
}

interface LocalRead extends Read {
  readonly minRevision: Version;
  /** Heartbeat rounds until the read times out. */
  roundsLeft: number;
  /** Whether the read would have shown a key with a TTL while the state lacked a credit. */
  awaitsCredit?: boolean;
}

interface CreditState {
  readonly mayLackCredit: boolean;
}

interface EarlyRead {
  readonly read: Read;
  roundsLeft: number;
}

/** The heartbeat rounds for which a read waits for a tick. */
const TICK_ROUNDS_MAX = 6;
/** What a reply counts besides its keys and values. */
const REPLY_BYTES = 32;

function isLocal(read: Read): read is LocalRead {
  return 'minRevision' in read;
}

export class ReadQueue {
  readonly #seat: LogSeat;
  readonly #state: GroupState;
  readonly #sink: ReplySink;
  readonly #now: LogTime;
  readonly #credit: CreditState;
  readonly #scheduler: ReadScheduler;
  readonly #source: ReadSource<Read> = {
    claimOf: (read) => this.#claimOf(read),
    attempt: (read, prefetcher) => {
      const bytes = this.#serveRead(read, prefetcher);
      if (!this.#isServing && !prefetcher.isLoading) this.#seat.wake();
      return bytes;
    },
    refuse: (read, why) => {
      this.#finish(read, why);
      this.#seat.wake();
    },
  };

  #pendingOperations = 0;
  #openBatch: Read[] = [];
  #lastBatchId = 0;
  readonly #unconfirmed = new NumberMap<readonly Read[]>();
  /** The confirmed batches, in order of read index. */
  readonly #confirmed: ConfirmedBatch[] = [];
  #localReads: LocalRead[] = [];
  #roundsSinceLocalRead = Infinity;
  #earlyReads: EarlyRead[] = [];
  /** The reads that were due to run while a snapshot replaced the state. */
  readonly #displacedReads: Read[] = [];
  /** Whether `serve` is running. A read that runs at another time needs a step to deliver its reply. */
  #isServing = false;
  /** The next slice of a scheduler that this queue has created. */
  readonly #slices: (() => void)[] = [];

  constructor(seat: LogSeat, state: GroupState, sink: ReplySink, now: LogTime, credit: CreditState) {
    this.#seat = seat;
    this.#state = state;
    this.#sink = sink;
    this.#now = now;
    this.#credit = credit;
    this.#scheduler = seat.readScheduler ?? this.#ownScheduler();
  }

  /** Creates the scheduler of a replica outside a node, where each step is a turn. */
  #ownScheduler(): ReadScheduler {
    const { clock, stateStorage, settings, wake } = this.#seat;
    const defer = (slice: () => void): void => {
      this.#slices.push(slice);
      wake();
    };
    return new ReadScheduler({ monotonicMs: () => clock.monotonicMs(), defer }, stateStorage, settings);
  }

  /** Whether the open batch has reads. */
  get hasQueued(): boolean {
    return this.#openBatch.length > 0;
  }

  /** Whether parked reads need another step. */
  get isBehind(): boolean {
    return this.#slices.length > 0;
  }

  /** Whether a local read arrived within the last `localReadRoundsMax` rounds, which holds while any is pending. */
  get hasLocalReaders(): boolean {
    return this.#roundsSinceLocalRead <= this.#seat.settings.timings.localReadRoundsMax;
  }

  /** Whether a confirmed read waits for entries to be applied. */
  get isWaiting(): boolean {
    return this.#confirmed.length > 0 || this.#earlyReads.length > 0;
  }

  /** Whether a local read waits for its minimum revision. */
  get awaitsRevision(): boolean {
    return this.#localReads.length > 0;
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
    this.#confirmed.push({ readIndex, reads: this.#takeUnconfirmed(batchId) });
  }

  refuse(batchId: number, reply: GroupReply): void {
    for (const read of this.#takeUnconfirmed(batchId)) this.#finish(read, reply);
  }

  /** Serves the reads that the applied state can answer, or has them parked. */
  serve(): void {
    this.#isServing = true;
    this.#slices.pop()?.();
    if (this.#displacedReads.length > 0 && !this.#state.isBeingReplaced)
      for (const read of this.#displacedReads.splice(0)) this.#start(read);
    if (this.#earlyReads.length > 0) this.#serveEarlyReads();
    while (this.#confirmed.length > 0 && this.#serveBatch(this.#confirmed[0] as ConfirmedBatch))
      this.#confirmed.shift();
    this.#serveLocalReads();
    this.#isServing = false;
    if (this.#seat.readScheduler === undefined) this.#scheduler.endTurn();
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
      const cause = read.awaitsCredit
        ? 'has not learned from a leader which keys expired while it was down; retry later, or read from another node'
        : `has applied revision ${revision}, but the read needs revision ${read.minRevision}`;
      this.#finish(read, refusal('behind', `this replica of group ${this.#seat.group} ${cause}`));
    }
  }

  /** Counts the read as pending, or refuses it and returns false if the queue is full. */
  #admit(ticket: number, operations: number): boolean {
    const filled = this.#pendingOperations / this.#seat.limits.pendingReadsMax;
    if (filled < 1 || filled < this.#scheduler.overdraft(this.#claimOf({ ticket, operations }))) {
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

  /** Returns false if the batch must wait for entries to be applied. */
  #serveBatch(batch: ConfirmedBatch): boolean {
    if (batch.readIndex > this.#state.applied.index) return false;
    for (const read of batch.reads) this.#start(read);
    return true;
  }

  #serveLocalReads(): void {
    // While a snapshot is being installed, the storage may already hold the new state.
    if (this.#localReads.length === 0 || this.#state.isBeingReplaced) return;
    const { revision } = this.#state.applied;
    // A read that starts may return to the list.
    for (const read of this.#localReads.splice(0)) {
      if (read.minRevision > revision || (read.awaitsCredit && this.#credit.mayLackCredit)) this.#localReads.push(read);
      else this.#start(read);
    }
  }

  #serveEarlyReads(): void {
    if (this.#state.isBeingReplaced) return;
    const served = this.#sink.served();
    this.#earlyReads = this.#earlyReads.filter(({ read, roundsLeft }) => {
      if (!this.#isEarly(read)) {
        this.#start(read);
        return false;
      }
      if (roundsLeft > 0) return true;
      // A query for the revision shows no key, so cluster snapshots and weak reads continue while the group cannot
      // write.
      const message = `group ${this.#seat.group} has not yet committed the expiry of data that this read needs; retry later`;
      const isRevision = this.#seat.awaited(read.ticket)?.type === 'revision';
      this.#finish(read, isRevision ? { type: 'revision', served } : refusal('unavailable', message));
      return false;
    });
  }

  #isEarly({ horizon }: Read): boolean {
    return horizon !== undefined && this.#state.applied.logMs < horizon.logMs;
  }

  #awaitTick(read: Read): void {
    mark('read-waits-for-tick');
    this.#earlyReads.push({ read, roundsLeft: TICK_ROUNDS_MAX });
  }

  #awaitCredit(read: LocalRead): void {
    mark('read-waits-for-credit');
    read.awaitsCredit = true;
    this.#localReads.push(read);
  }

  /** The time of a read's query. An unknown credit may be of any size, so every TTL lies within its horizon. */
  #timeFor(read: Read): QueryTime {
    const { logMs, leaseMs } = this.#now;
    if (this.#isEarly(read)) return { logMs, leaseMs, horizon: read.horizon };
    if (!isLocal(read) || !this.#credit.mayLackCredit) return this.#now;
    return { logMs, leaseMs, horizon: { logMs: Number.MAX_SAFE_INTEGER, leaseMs: this.#state.applied.leaseMs } };
  }

  #claimOf({ ticket, operations }: Read): ReadClaim {
    const request = this.#seat.awaited(ticket);
    const reader = this.#seat.budgetOf(ticket)?.reader ?? readerOfNode(this.#seat.self);
    return { reader, operations, isRange: request !== undefined && 'query' in request && isRangeQuery(request.query) };
  }

  /** Hands a ready read to the scheduler. A query for the revision reads nothing, so it is never parked. */
  #start(read: Read): void {
    if (this.#seat.awaited(read.ticket)?.type !== 'revision') this.#scheduler.run(this.#source, read);
    else if (this.#isEarly(read)) this.#awaitTick(read);
    else this.#finish(read, { type: 'revision', served: this.#sink.served() });
  }

  /** Returns the size of what it has read. */
  #serveRead(read: Read, prefetcher: Prefetcher): number {
    const request = this.#seat.awaited(read.ticket);
    const budget = this.#seat.budgetOf(read.ticket);
    if (request === undefined || !('query' in request)) this.#finish(read);
    else if (budget?.hasRoom() === false) this.#finish(read, OVER_BUDGET);
    else if (this.#state.isBeingReplaced) this.#displacedReads.push(read);
    else if (!this.#state.hasKeysOf(request)) this.#finish(read, this.#refusalOfMisrouted(request));
    else {
      const now = this.#timeFor(read);
      const reply = prefetcher.read(() => this.#replyTo(request.query, this.#sink.served(), now));
      if (reply === undefined) {
        mark('cold-read');
        return 0;
      }
      const bytes = payloadBytes(reply);
      const blocked = this.#blockedReply(request, reply);
      const mustWait = now.needsTick === true;
      if (blocked !== undefined) this.#finish(read, blocked);
      else if (mustWait && isLocal(read)) this.#awaitCredit(read);
      else if (mustWait) this.#awaitTick(read);
      else if (!('run' in request.query && this.#continueRun(read, request, reply)))
        this.#finish(read, budget?.take(bytes) === false ? OVER_BUDGET : reply);
      return REPLY_BYTES + bytes;
    }
    return 0;
  }

  /** Returns false if `first` is the whole reply. */
  #continueRun(read: Read, request: ReadRequest, first: ReadReply): boolean {
    const { clock, settings } = this.#seat;
    return continueRun({ clock, settings, readScheduler: this.#scheduler }, request.query, first, {
      claim: this.#claimOf(read),
      read: (query) => this.#laterPage(read, { ...request, query }),
      done: (reply) => {
        const budget = this.#seat.budgetOf(read.ticket);
        if (this.#seat.awaited(read.ticket) === undefined) this.#finish(read);
        else this.#finish(read, budget?.take(payloadBytes(reply)) === false ? OVER_BUDGET : reply);
        this.#seat.wake();
      },
    });
  }

  /** Returns undefined where a first page would wait or be refused. */
  #laterPage(read: Read, request: ReadRequest): ReadReply | undefined {
    if (this.#seat.awaited(read.ticket) === undefined || this.#state.isBeingReplaced) return undefined;
    if (!this.#state.hasKeysOf(request)) return undefined;
    const now = this.#timeFor(read);
    const page = this.#replyTo(request.query, this.#sink.served(), now);
    return now.needsTick === true || this.#blockedReply(request, page) !== undefined ? undefined : page;
  }

  /** A local read need not wait for this replica, because another member may be further. */
  #refusalOfMisrouted(request: GroupRequest): GroupReply {
    const problem = this.#state.routingProblem(request);
    return problem.code === 'busy' && request.type === 'local-read'
      ? refusal('unavailable', problem.message)
      : refusalOf(problem);
  }

  /**
   * A restore refuses reads of every level. An intent may have committed already, so only an `eventual` read, which has
   * no floor, may return what it replaces.
   */
  #blockedReply(request: ReadRequest, reply: ReadReply): GroupReply | undefined {
    const { coordination } = this.#state;
    if (coordination?.hasExclusiveRestore === true && !mayReadInRestore(request.query))
      return refusalOf(RESTORE_UNFINISHED);
    if (coordination?.isPlain !== false || coordination.intents.size === 0) return undefined;
    if (request.type === 'local-read' && request.floor === undefined) return undefined;
    const blocked = coordination.conflictOfRead(request.query, reply);
    return blocked && { ...refusalOf(blocked), ...blocked };
  }

  #replyTo(query: Query | GetBlock, served: Served, now: QueryTime): ReadReply {
    if (query.type !== 'gets') {
      const answer = this.#state.query(query, now);
      return answer.type === 'value' ? { type: 'value', found: answer.found, served } : extended(answer, { served });
    }
    const found: (Versioned | undefined)[] = [];
    let bytes = 0;
    const readOne = (get: GetCursor): void => {
      const answer = this.#state.query(get.decode(), now);
      invariant(answer.type === 'value', 'a get is answered with a value');
      found.push(answer.found);
      bytes += answer.found?.value.length ?? 0;
    };
    let isCold = false;
    const { replyBytesMax } = this.#seat.limits;
    for (const get = new GetCursor(query); bytes < replyBytesMax && get.next();)
      if (!isWarm(readOne, get)) isCold = true;
    if (isCold) throw COLD;
    return { type: 'values', found, served };
  }

  /** An abandoned read finishes without a reply. */
  #finish({ ticket, operations }: Read, reply?: GroupReply): void {
    this.#pendingOperations -= operations;
    if (reply !== undefined) this.#sink.reply(ticket, reply);
  }
}
