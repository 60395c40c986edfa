/**
 * The leader role: it collects promises, adopts the highest accepted log, then has its own log accepted.
 *
 * It replicates to all followers at once, because one preferred follower could slow down all writes. A node may delay
 * the messages to a follower for a bounded time, to send them in batches.
 *
 * State: the current phase and its data; the acceptor's state is shared. Invariants: the promised ballot is the one
 * that it leads; in the accept phase the log was accepted in that ballot and only grows; what a member is known to have
 * accepted was reported by it in this ballot. Haridi, Kroll and Carbone (2020), section 4.
 */
import type { NodeId } from '@kvorum/common';
import type { LogLimits } from '../protocol-limits.ts';
import { mark } from '../marks.ts';
import type { Outbox } from '../outbox.ts';
import { ReadRounds } from '../read-rounds.ts';
import type { Ballot } from './ballot.ts';
import { compareBallots, sameBallot } from './ballot.ts';
import type { Entry } from '../entry.ts';
import { invariant } from '@kvorum/common/internal';
import { differs } from '../log.ts';
import type { Message } from './messages.ts';
import { majorityOf, sortDescending } from '../quorum.ts';
import type { Refusal } from '../replicated-log.ts';
import type { ReplicaState } from './replica-state.ts';
import type { RoleDependencies } from './role.ts';
import { StallTimeout } from './stall-timeout.ts';
import type { PersistReceipt, SequencePaxosTypes } from './types.ts';

type MessageOf<T extends Message['type']> = Extract<Message, { type: T }>;

/** See `ReplicatedLog.limitDecisions`. */
export type DecisionLimit = 'all' | 'durable' | 'none';

/**
 * The size above which an accept-sync counts as large. On a slow link, sending a large one twice takes longer than
 * waiting to detect a stall.
 */
const LARGE_SYNC_BYTES = 64 * 1024;

/** A member's promise, as far as its suffix has arrived. */
interface Promised {
  readonly acceptedBallot: Ballot;
  readonly logLength: number;
  readonly decidedIndex: number;
  readonly suffixFrom: number;
  readonly suffix: readonly Entry[];
}

/** A member's replication progress in the accept phase. */
type Progress =
  /** The member is not synchronized yet, and has been or will be sent a prepare. */
  | { readonly stage: 'preparing' }
  | {
      readonly stage: 'accepting';
      /** The position below which the member has all entries on disk. */
      acceptedIndex: number;
      /** Entries below this position were sent. */
      sentIndex: number;
      /** The decided index that the member was last sent. */
      decidedSent: number;
      /** The end positions of the unanswered accepts, oldest first. */
      inFlight: number[];
      /**
       * `acceptedIndex` at the last heartbeat round, and for how many rounds it has not advanced despite unanswered
       * accepts.
       */
      acceptedAtRound: number;
      stalledRounds: number;
      /** Whether the member lacked more than `LARGE_SYNC_BYTES`, and has not answered the accept-sync yet. */
      isLargeSyncInFlight: boolean;
    };

type Phase =
  | { readonly type: 'preparing'; readonly promises: Map<NodeId, Promised> }
  | {
      readonly type: 'accepting';
      /** The ballot and length of the log that was adopted. */
      readonly adoptedBallot: Ballot;
      readonly adoptedLength: number;
      readonly progress: Map<NodeId, Progress>;
      /** The position up to which the leader's own log is on disk. */
      durableLength: number;
    };

export class Leader {
  readonly kind = 'leader';
  readonly ballot: Ballot;
  readonly #state: ReplicaState;
  readonly #outbox: Outbox<SequencePaxosTypes>;
  readonly #others: readonly NodeId[];
  readonly #limits: LogLimits;
  readonly #majority: number;
  readonly #reads: ReadRounds;
  readonly #stallTimeouts = new Map<NodeId, StallTimeout>();
  /** The member to transfer leadership to at the end of this step. */
  #successor: NodeId | undefined;
  #phase: Phase = { type: 'preparing', promises: new Map() };
  #decisionLimit: DecisionLimit = 'all';
  #chosenIndex = 0;
  /** Whether the decision limit has changed since the last step. */
  #hasNewLimit = false;

  constructor({ state, outbox, others, limits }: RoleDependencies, ballot: Ballot) {
    this.#state = state;
    this.#outbox = outbox;
    this.#others = others;
    this.#limits = limits;
    this.ballot = ballot;
    this.#majority = majorityOf(others.length + 1);
    this.#reads = new ReadRounds(others);
  }

  get accepting(): boolean {
    return this.#phase.type === 'accepting';
  }

  get readIndex(): number | undefined {
    return this.#phase.type === 'accepting' ? Math.max(this.#state.decidedIndex, this.#phase.adoptedLength) : undefined;
  }

  get chosenIndex(): number {
    return this.#chosenIndex;
  }

  /** Whether every member is synchronized and was making progress at the last round, and no read is waiting. */
  get isSteady(): boolean {
    if (this.#phase.type !== 'accepting' || this.#reads.waiting) return false;
    return [...this.#phase.progress.values()].every(
      (member) => member.stage === 'accepting' && member.stalledRounds === 0,
    );
  }

  /** Whether a member owes an answer. */
  get hasInFlight(): boolean {
    if (this.#phase.type !== 'accepting') return true;
    return [...this.#phase.progress.values()].some(
      (member) => member.stage !== 'accepting' || member.inFlight.length > 0,
    );
  }

  /**
   * Starts the prepare phase. The leader persists its own promise before it sends the first prepare, so that promise
   * already counts when the first answer arrives.
   */
  start(): void {
    this.#state.promise(this.ballot);
    for (const member of this.#others) this.#outbox.sendAfterPersist(member, this.#prepareMessage());
    this.#adoptIfPromised();
  }

  #prepareMessage(suffixFrom = this.#state.decidedIndex): Message {
    const { acceptedBallot, log } = this.#state;
    return { type: 'prepare', ballot: this.ballot, acceptedBallot, logLength: log.length, suffixFrom };
  }

  onPromise(from: NodeId, message: MessageOf<'promise'>): void {
    if (!sameBallot(message.ballot, this.ballot)) return;
    if (this.#phase.type === 'accepting') {
      mark('promise-after-majority');
      return this.#synchronize(from, message);
    }
    if (!this.#others.includes(from)) return;
    if (this.#isOfOtherLog(message)) {
      this.#outbox.emit({ type: 'other-log', from, follows: false });
      return;
    }
    const promise = this.#collectPromise(from, message, this.#phase.promises.get(from));
    if (promise === undefined) return;
    this.#phase.promises.set(from, promise);
    if (!isComplete(promise)) {
      mark('promise-in-parts');
      this.#outbox.send(from, this.#prepareMessage(endOf(promise)));
    }
    this.#adoptIfPromised();
  }

  /**
   * Whether the promise shows a diverged log. A log of the same or a higher ballot holds every entry that is decided
   * here, unless a member took part with outdated data.
   */
  #isOfOtherLog({ acceptedBallot, suffixFrom, before }: MessageOf<'promise'>): boolean {
    const state = this.#state;
    if (suffixFrom > state.decidedIndex || compareBallots(acceptedBallot, state.acceptedBallot) < 0) return false;
    return differs(before, state.log.fingerprint(suffixFrom));
  }

  /** Joins the parts of a promise. Returns undefined if this part cannot be used. */
  #collectPromise(from: NodeId, message: MessageOf<'promise'>, soFar: Promised | undefined): Promised | undefined {
    const known = soFar !== undefined && sameLog(soFar, message) ? soFar : undefined;
    const expectedFrom = known === undefined ? this.#suffixStart(message) : endOf(known);
    if (message.suffixFrom > expectedFrom) {
      // Either the member has compacted the gap, which is then decided and available as a snapshot, or this part came
      // too early.
      if (message.suffixFrom <= message.decidedIndex) {
        mark('snapshot-needed-by-leader');
        this.#outbox.emit({ type: 'snapshot-needed', from, atLeast: message.suffixFrom });
      }
      return undefined;
    }
    if (message.suffixFrom < expectedFrom) return undefined;
    return known === undefined ? message : { ...known, suffix: [...known.suffix, ...message.suffix] };
  }

  /** Returns the position from which this log lacks the entries of the promised log. */
  #suffixStart(promised: { readonly acceptedBallot: Ballot; readonly logLength: number }): number {
    const { acceptedBallot, decidedIndex, log } = this.#state;
    const order = compareBallots(promised.acceptedBallot, acceptedBallot);
    if (order < 0) return promised.logLength;
    const sharedLength = order > 0 ? decidedIndex : log.length;
    return Math.min(sharedLength, promised.logLength);
  }

  #adoptIfPromised(): void {
    if (this.#phase.type !== 'preparing') return;
    const complete = [...this.#phase.promises].filter(([, promise]) => isComplete(promise));
    if (complete.length + 1 < this.#majority) return;
    const adoptedBallot = this.#adopt(complete.map(([, promise]) => promise));
    if (adoptedBallot !== undefined) return this.#becomeAccepting(adoptedBallot, complete);
    // The logs diverge. The leader discards the promise that has decided the most, and waits for another majority.
    const from = furthestDecided(complete);
    this.#phase.promises.delete(from);
    this.#outbox.emit({ type: 'other-log', from, follows: false });
  }

  /**
   * Adopts the highest log among the promises, and accepts it in this leader's ballot. Returns the ballot that log was
   * accepted in. Returns undefined and changes nothing if a member has decided beyond the end of that log, which proves
   * that the logs diverge.
   */
  #adopt(promises: readonly Promised[]): Ballot | undefined {
    const state = this.#state;
    let highest: Omit<Promised, 'decidedIndex'> = {
      acceptedBallot: state.acceptedBallot,
      logLength: state.log.length,
      suffixFrom: state.log.length,
      suffix: [],
    };
    let decidedIndex = state.decidedIndex;
    for (const promise of promises) {
      const order = compareBallots(promise.acceptedBallot, highest.acceptedBallot);
      if (order > 0 || (order === 0 && promise.logLength > highest.logLength)) highest = promise;
      decidedIndex = Math.max(decidedIndex, promise.decidedIndex);
    }
    if (highest.suffix.length > 0) mark('adopted-other-log');
    // A snapshot may have brought this replica's decided prefix beyond the end of the highest log.
    const cut = Math.max(highest.suffixFrom, state.decidedIndex);
    if (decidedIndex > Math.max(highest.logLength, cut)) return undefined;
    state.acceptRound(this.ballot, cut, highest.suffix.slice(cut - highest.suffixFrom));
    invariant(state.log.length === Math.max(highest.logLength, cut), 'the adopted log is whole');
    state.decide(decidedIndex);
    return highest.acceptedBallot;
  }

  #becomeAccepting(adoptedBallot: Ballot, promises: readonly (readonly [NodeId, Promised])[]): void {
    const progress = new Map<NodeId, Progress>(this.#others.map((member) => [member, { stage: 'preparing' }]));
    const adoptedLength = this.#state.log.length;
    this.#phase = { type: 'accepting', adoptedBallot, adoptedLength, progress, durableLength: 0 };
    for (const [member, promise] of promises) this.#synchronize(member, promise);
    this.#outbox.emit({ type: 'leading', term: this.ballot });
  }

  /** Sends the adopted log to a member that has promised. */
  #synchronize(member: NodeId, promised: Omit<Promised, 'suffix' | 'suffixFrom'>): void {
    // If the member is past the preparing stage, this promise answers a duplicate prepare.
    if (this.#phase.type !== 'accepting' || this.#progressOf(member)?.stage !== 'preparing') return;
    const { log, decidedIndex } = this.#state;
    const from = this.#syncFrom(promised, this.#phase.adoptedBallot, this.#phase.adoptedLength);
    // The member has decided more than this leader's log holds, so this leader has been superseded and will soon learn
    // that.
    if (from > log.length) return;
    if (from < log.compactedIndex) {
      mark('snapshot-offered');
      this.#outbox.send(member, { type: 'snapshot-offer', ballot: this.ballot, index: log.compactedIndex });
      return;
    }
    const to = Math.max(from, this.#phase.adoptedLength);
    invariant(to <= log.length, 'the log only grows in the accept phase');
    const range = { from, to, before: log.fingerprint(from), decidedIndex };
    let at = from;
    do {
      const entries = log.chunk(at, this.#limits.messageEntryBytesMax).slice(0, to - at);
      this.#outbox.send(member, { type: 'accept-sync', ballot: this.ballot, ...range, at, entries });
      at += entries.length;
    } while (at < to);
    this.#phase.progress.set(member, {
      stage: 'accepting',
      acceptedIndex: 0,
      sentIndex: to,
      decidedSent: decidedIndex,
      inFlight: [to],
      acceptedAtRound: 0,
      stalledRounds: 0,
      isLargeSyncInFlight: !log.endsWithin(from, LARGE_SYNC_BYTES),
    });
  }

  /** Returns the position up to which the member's log is known to equal this one. */
  #syncFrom(promised: Omit<Promised, 'suffix' | 'suffixFrom'>, adoptedBallot: Ballot, adoptedLength: number): number {
    if (sameBallot(promised.acceptedBallot, this.ballot)) return promised.logLength;
    if (!sameBallot(promised.acceptedBallot, adoptedBallot)) return promised.decidedIndex;
    // Uses the adopted length, not the current one: entries appended since the adoption differ from the member's.
    return Math.max(promised.decidedIndex, Math.min(promised.logLength, adoptedLength));
  }

  /** Appends an entry to the log, and returns its position. */
  append(entry: Entry): number {
    const index = this.#state.log.length;
    this.#state.append([entry]);
    return index;
  }

  read(ticket: number): void {
    this.#reads.add(ticket);
  }

  limitDecisions(limit: DecisionLimit): void {
    this.#decisionLimit = limit;
    this.#hasNewLimit = true;
  }

  transferTo(member: NodeId): void {
    this.#successor = member;
  }

  /** Replicates the log to these nodes as to the members, and counts them in no quorum. */
  setNewcomers(newcomers: readonly NodeId[]): void {
    if (this.#phase.type !== 'accepting') return;
    const { progress } = this.#phase;
    for (const node of progress.keys()) {
      if (!this.#others.includes(node) && !newcomers.includes(node)) progress.delete(node);
    }
    for (const node of newcomers) {
      if (!progress.has(node)) progress.set(node, { stage: 'preparing' });
    }
  }

  acceptedIndexOf(node: NodeId): number | undefined {
    const progress = this.#progressOf(node);
    if (progress === undefined) return undefined;
    return progress.stage === 'accepting' ? progress.acceptedIndex : 0;
  }

  /** Whether the node has acknowledged the log of this ballot, except for what fits into one message. */
  isInSync(node: NodeId): boolean {
    const progress = this.#progressOf(node);
    if (progress?.stage !== 'accepting') return false;
    const owesFirstAnswer = progress.acceptedIndex === 0 && progress.inFlight.length > 0;
    if (owesFirstAnswer) return false;
    return this.#state.log.endsWithin(progress.acceptedIndex, this.#limits.messageEntryBytesMax);
  }

  onAccepted(from: NodeId, message: MessageOf<'accepted'>): void {
    const member = this.#progressOf(from);
    if (member?.stage === 'preparing') this.#stallTimeouts.get(from)?.onLateAnswer();
    if (!sameBallot(message.ballot, this.ballot) || member?.stage !== 'accepting') return;
    // The log only grows within a ballot, so no member can have accepted more.
    if (message.acceptedIndex > this.#state.log.length) return;
    member.isLargeSyncInFlight = false;
    member.acceptedIndex = Math.max(member.acceptedIndex, message.acceptedIndex);
    member.sentIndex = Math.max(member.sentIndex, member.acceptedIndex);
    while ((member.inFlight[0] ?? Infinity) <= member.acceptedIndex) member.inFlight.shift();
    this.#decideAccepted();
  }

  onPersisted(receipt: PersistReceipt): void {
    if (this.#phase.type !== 'accepting' || !this.#state.isCurrent(receipt)) return;
    this.#phase.durableLength = Math.max(this.#phase.durableLength, receipt.logLength);
    this.#decideAccepted();
  }

  #decideAccepted(): void {
    if (this.#phase.type !== 'accepting') return;
    const accepted = [this.#phase.durableLength];
    for (const voter of this.#others) {
      const member = this.#phase.progress.get(voter);
      accepted.push(member?.stage === 'accepting' ? member.acceptedIndex : 0);
    }
    sortDescending(accepted);
    this.#chosenIndex = accepted[this.#majority - 1] as number;
    this.#state.decide(Math.min(this.#chosenIndex, this.#decidableIndex(this.#phase)));
  }

  #decidableIndex({ adoptedLength, durableLength }: Extract<Phase, { type: 'accepting' }>): number {
    if (this.#decisionLimit === 'all') return this.#state.log.length;
    return this.#decisionLimit === 'durable' ? Math.max(adoptedLength, durableLength) : adoptedLength;
  }

  onPrepareRequest(from: NodeId): void {
    // The member has restarted or lost a message, so its silence is no sign of a slow disk.
    this.#stallTimeouts.delete(from);
    const member = this.#progressOf(from);
    // The leader ignores the request, which has probably crossed the accept-sync in flight. If the accept-sync was lost
    // instead, the member stalls and then gets a new prepare.
    if (member?.stage === 'accepting' && member.isLargeSyncInFlight) return;
    this.#prepareAgain(from);
  }

  #prepareAgain(from: NodeId): void {
    if (this.#phase.type === 'accepting' && this.#phase.progress.has(from)) {
      this.#phase.progress.set(from, { stage: 'preparing' });
    }
    this.#outbox.sendAfterPersist(from, this.#prepareMessage());
  }

  onReadChecked(from: NodeId, message: MessageOf<'read-checked'>): void {
    if (sameBallot(message.ballot, this.ballot)) this.#reads.confirm(from, message.round);
  }

  /** Collects the promises again, because the suffixes received so far may no longer fit the log. */
  onSnapshotInstalled(): void {
    if (this.#phase.type !== 'preparing') return;
    this.#phase.promises.clear();
    for (const member of this.#others) this.#outbox.sendAfterPersist(member, this.#prepareMessage());
  }

  /**
   * Retransmits the messages that may have been lost since the last heartbeat round, except over links where they may
   * still be queued.
   */
  onHeartbeatRound(replies: ReadonlyMap<NodeId, unknown>, delayed?: ReadonlySet<NodeId>): void {
    if (this.#phase.type === 'preparing') {
      for (const member of this.#others) {
        if (delayed?.has(member) === true) continue;
        const promise = this.#phase.promises.get(member);
        if (promise !== undefined && isComplete(promise)) continue;
        this.#outbox.sendAfterPersist(member, this.#prepareMessage(promise && endOf(promise)));
      }
      return;
    }
    for (const [member, progress] of this.#phase.progress) {
      if (delayed?.has(member) === true) continue;
      if (progress.stage === 'accepting') {
        const timeout = this.#stallTimeoutOf(member);
        if (progress.stalledRounds === 0 && progress.acceptedIndex > progress.acceptedAtRound) timeout.onPromptRound();
        countStalledRounds(progress);
        // Accepts that stay unanswered for this long have probably been lost.
        const isStalled = progress.stalledRounds >= timeout.rounds;
        if (!isStalled) continue;
        timeout.onExpired();
        mark('replicate-stalled');
      }
      this.#prepareAgain(member);
    }
    const repeatsReadRound = this.#reads.onHeartbeatRound(replies);
    if (repeatsReadRound) mark('read-round-repeated');
  }

  /** Ends the step: sends each member the entries that it lacks, and starts a read round. */
  flush(): void {
    if (this.#phase.type !== 'accepting') return;
    if (this.#hasNewLimit) this.#decideAccepted();
    this.#hasNewLimit = false;
    for (const [member, progress] of this.#phase.progress) {
      if (progress.stage === 'accepting') this.#replicate(member, progress);
    }
    this.#serveReads(this.#phase.adoptedLength);
    this.#askSuccessor();
  }

  /**
   * Asks the successor, if any, to take over. This runs after replication, so that the successor has every entry of
   * this leader when it starts its election.
   */
  #askSuccessor(): void {
    const to = this.#successor;
    this.#successor = undefined;
    if (to === undefined || !this.#others.includes(to)) return;
    const progress = this.#progressOf(to);
    if (progress?.stage !== 'accepting') return;
    const { log } = this.#state;
    const isAllSent = progress.sentIndex === log.length;
    if (!isAllSent || !log.endsWithin(progress.acceptedIndex, this.#limits.messageEntryBytesMax)) return;
    this.#outbox.send(to, { type: 'timeout-now', ballot: this.ballot });
    this.#outbox.emit({ type: 'leader-transferred', term: this.ballot, to });
  }

  #replicate(member: NodeId, progress: Extract<Progress, { stage: 'accepting' }>): void {
    const { log, decidedIndex } = this.#state;
    if (progress.sentIndex < log.compactedIndex) {
      mark('replicate-below-log');
      return this.#prepareAgain(member);
    }
    while (progress.sentIndex < log.length && progress.inFlight.length < this.#limits.acceptsInFlightMax) {
      const from = progress.sentIndex;
      const entries = log.chunk(from, this.#limits.messageEntryBytesMax);
      this.#outbox.send(member, { type: 'accept', ballot: this.ballot, from, entries, decidedIndex });
      progress.sentIndex += entries.length;
      progress.inFlight.push(progress.sentIndex);
      progress.decidedSent = decidedIndex;
    }
    if (progress.decidedSent === decidedIndex) return;
    this.#outbox.send(member, { type: 'decide', ballot: this.ballot, decidedIndex });
    progress.decidedSent = decidedIndex;
  }

  #serveReads(adoptedLength: number): void {
    const { decidedIndex } = this.#state;
    this.#finishReads();
    // Until the adopted log is decided, an entry that an earlier leader acknowledged may not be known here as decided.
    if (decidedIndex < adoptedLength) {
      if (this.#reads.waiting) mark('reads-wait-for-inherited');
      return;
    }
    this.#reads.start(decidedIndex);
    const { round, members } = this.#reads.ask();
    for (const member of members) this.#outbox.send(member, { type: 'read-check', ballot: this.ballot, round });
    // In a group of one, the round is confirmed at once.
    this.#finishReads();
  }

  #finishReads(): void {
    const served = this.#reads.finish();
    if (served === undefined) return;
    for (const ticket of served.tickets) this.#outbox.readOutcome({ ticket, index: served.index });
  }

  /** Refuses the pending reads. The replica still leads, but cannot confirm reads for now. */
  onQuorumLost(): void {
    this.#refuseReads('no-quorum');
    if (this.accepting) this.#outbox.emit({ type: 'quorum-lost', term: this.ballot });
  }

  #refuseReads(refusal: Refusal): void {
    if (refusal === 'no-quorum' && this.#reads.waiting) mark('reads-refused-without-quorum');
    for (const ticket of this.#reads.drain()) this.#outbox.readOutcome({ ticket, refusal });
  }

  /** Stops leading, and refuses every unserved read. */
  stepDown(): void {
    this.#refuseReads('not-leader');
    if (this.accepting) this.#outbox.emit({ type: 'stepped-down', term: this.ballot });
  }

  #stallTimeoutOf(member: NodeId): StallTimeout {
    const timeout = this.#stallTimeouts.get(member) ?? new StallTimeout(this.#limits.stalledAcceptRoundsMax);
    this.#stallTimeouts.set(member, timeout);
    return timeout;
  }

  #progressOf(id: NodeId): Progress | undefined {
    return this.#phase.type === 'accepting' ? this.#phase.progress.get(id) : undefined;
  }
}

/** Returns the position up to which the promised log has arrived. */
function endOf(promise: Promised): number {
  return promise.suffixFrom + promise.suffix.length;
}

function isComplete(promise: Promised): boolean {
  return endOf(promise) === promise.logLength;
}

/** Returns the first of the members whose promise has the highest decided index. */
function furthestDecided(promises: readonly (readonly [NodeId, Promised])[]): NodeId {
  let furthest = 0;
  let highestIndex = -1;
  for (const [member, { decidedIndex }] of promises) {
    if (decidedIndex <= highestIndex) continue;
    furthest = member;
    highestIndex = decidedIndex;
  }
  return furthest;
}

function sameLog(a: Promised, b: Promised): boolean {
  return sameBallot(a.acceptedBallot, b.acceptedBallot) && a.logLength === b.logLength;
}

/** Counts a heartbeat round in which the member owed an answer and made no progress, or else restarts the count. */
function countStalledRounds(progress: Extract<Progress, { stage: 'accepting' }>): void {
  const isStuck = progress.inFlight.length > 0 && progress.acceptedAtRound === progress.acceptedIndex;
  progress.acceptedAtRound = progress.acceptedIndex;
  progress.stalledRounds = isStuck ? progress.stalledRounds + 1 : 0;
}
