/**
 * A replica of a group whose protocol is a replicated log: stage 5 of the data path. Proposes, applies and answers, between
 * the seam of all protocols and the `ReplicatedLog` below it.
 *
 * State: requests of this turn, proposals by log position, reads that wait for their position. Invariants: a proposal is
 * answered once, with its result if this replica led without interruption until it was decided, or handed the lead over and saw it
 * decided all the same, else with `outcome-unknown`; entries are applied in order, once, and never before they are decided.
 */
import type {
  Answer,
  GetBlock,
  GroupReply,
  GroupRequest,
  Histogram,
  Limits,
  LogFields,
  NodeId,
  PageEntry,
  Query,
  ReadReply,
  Served,
  Version,
  Versioned,
  Writer,
} from '@kvorum/common';
import {
  Arena,
  decodeAll,
  DecodeError,
  GetCursor,
  NumberMap,
  operationsIn,
  operationTypes,
  PAGE_BYTES_MAX,
} from '@kvorum/common';
import type { Effects, Input, LogCodec, LogEvent, LogTypes, ReplicatedLog, Term } from '@kvorum/consensus';
import { entryBytes, invariant } from '@kvorum/consensus';
import { mark } from '../marks.ts';
import { groupReply, notLeader, refusal } from '../replies.ts';
import type { LoggedCommand } from '../state/batch.ts';
import { checkBatch } from '../state/batch.ts';
import { GroupState, storedApplied } from '../state/group-state.ts';
import type { LogWrite, StateRecord } from '../storage/storage-ports.ts';
import { LogClock } from './log-clock.ts';
import type { LogProtocol } from './log-protocol.ts';
import { encodeOpaque, recoverLog, writeHardState } from './log-protocol.ts';
import type { Proposal } from './proposals.ts';
import { Proposals } from './proposals.ts';
import type {
  AppliedState,
  LogView,
  Outcome,
  Replica,
  ReplicaEffects,
  ReplicaEvent,
  ReplicaInput,
  ReplicaSeat,
  Traits,
} from './replication-protocol.ts';

export const logTraits: Traits = {
  operations: operationTypes,
  order: 'log',
  leader: 'one',
  sessions: true,
  levels: ['linearizable', 'bounded', 'sequential', 'causal', 'session', 'eventual'],
};

/** Why nobody can tell what became of a command. */
const MOVED = 'leadership moved';

interface Read {
  readonly ticket: number;
  /** Several for a block of gets. */
  readonly operations: number;
}

/** Reads that see what was decided up to a position. */
interface ReadsToServe {
  readonly index: number;
  readonly all: readonly Read[];
  /** So many have their answer. */
  served: number;
}

/** A read that waits until this replica has applied what it must see. */
interface WaitingRead extends Read {
  readonly floor: Version;
  roundsLeft: number;
}

export class LogReplica<T extends LogTypes> implements Replica, AppliedState, LogView {
  readonly #seat: ReplicaSeat;
  readonly #limits: Limits;
  readonly #protocol: LogProtocol<T>;
  readonly #codec: LogCodec<T>;
  readonly #log: ReplicatedLog<T>;
  readonly #state: GroupState;
  readonly #clock: LogClock;
  readonly #applying: Histogram;
  /** Of the log's entries. */
  readonly #arena = new Arena({ inOrder: true });
  #isBehind = false;

  /** What each member said last, and what that reads as. */
  readonly #heartbeats = new Map<NodeId, { readonly body: Uint8Array; readonly heartbeat: T['heartbeat'] }>();

  #isLearner: boolean;

  /** Of the step under way. */
  #inputs: Input<T>[] = [];
  #outcomes: Outcome[] = [];
  #events: ReplicaEvent[] = [];
  #again = false;

  /** It set out to lead, and requests wait for that until so many heartbeat rounds have ended; 0: it did not, or leads. */
  #roundsToLead = 0;
  /** Whom it asked to take its place in this round; 0 for nobody. */
  #successor: NodeId = 0;

  readonly #proposals: Proposals;
  /** Operations of the reads that were taken and not answered. */
  #pendingReads = 0;
  /** Those of this step, or that wait until this replica leads. */
  #readsToAsk: Read[] = [];
  /** Those that the log looks for a position for: all of a step together, under a ticket of their own. */
  readonly #readsAsked = new NumberMap<readonly Read[]>();
  #lastReads = 0;
  /** Those whose position is known, in order of it. */
  #readsToServe: ReadsToServe[] = [];
  #localReads: WaitingRead[] = [];
  /** What reads of this step have answered, so that a turn has an end. */
  #readBytes = 0;

  constructor(protocol: LogProtocol<T>, seat: ReplicaSeat) {
    const { group, self, members, settings, metrics, stateStorage, isLearner, incarnation } = seat;
    this.#seat = seat;
    this.#limits = settings.limits;
    this.#proposals = new Proposals(settings.limits, metrics, this.#arena);
    this.#protocol = protocol;
    this.#codec = protocol.codec;
    this.#state = new GroupState(group, stateStorage, seat.createMachine(group, stateStorage), seat);
    const recovered = recoverLog(protocol, seat, this.#state);
    const { messageEntryBytesMax, acceptsInFlightMax } = settings.limits;
    const { stalledAcceptRoundsMax, quorumLostRoundsMax } = settings.timings;
    const limits = { messageEntryBytesMax, acceptsInFlightMax, stalledAcceptRoundsMax, quorumLostRoundsMax };
    this.#isLearner = isLearner;
    const learnerRun = isLearner ? incarnation : undefined;
    this.#log = protocol.create({ self, members, limits, recovered, learnerRun });
    this.#clock = new LogClock(settings.timings, seat.clock.monotonicMs());
    this.#applying = metrics.histogram('stage_duration_seconds', { stage: 'apply' });
    // The node may have stopped after it installed a state and before the log noted that.
    if (this.#state.installedProof !== undefined) mark('installed-record-at-start');
    this.#noteInstalledState();
  }

  // ---- what the node sees ----

  get serves(): boolean {
    return this.#log.leading && this.#successor === 0;
  }

  get leader(): NodeId {
    if (this.#successor !== 0) return this.#successor;
    if (this.#isStanding) return this.#seat.self;
    const { leading, seesLeader, term } = this.#log;
    return seesLeader && (leading || term.node !== this.#seat.self) ? term.node : 0;
  }

  get #isStanding(): boolean {
    return this.#roundsToLead > 0;
  }

  get healthy(): boolean {
    return this.leader !== 0 && !this.#isLearner;
  }

  get term(): Term {
    return this.#log.term;
  }

  /** Nobody counts on a learner. */
  heartbeat(): Uint8Array | undefined {
    if (this.#isLearner) return undefined;
    return encodeOpaque((writer) => this.#codec.writeHeartbeat(writer, this.#log.heartbeat()));
  }

  describe(): LogFields {
    return {
      leader: this.leader,
      ballot: this.#log.term.number,
      leading: this.serves,
      decidedIndex: this.#log.decidedIndex,
      appliedIndex: this.#state.applied.index,
      logLength: this.#log.logLength,
      compactedIndex: this.#log.compactedIndex,
      sessions: this.#state.sessions.size,
      pendingBytes: this.#proposals.pendingBytes,
      ...(this.#isLearner && { learner: true }),
    };
  }

  get applied(): AppliedState {
    return this;
  }

  get log(): LogView {
    return this;
  }

  // ---- the log, for checks from outside ----

  get decidedIndex(): number {
    return this.#log.decidedIndex;
  }

  get compactedIndex(): number {
    return this.#log.compactedIndex;
  }

  get logLength(): number {
    return this.#log.logLength;
  }

  entries(from: number, to: number): ReturnType<LogView['entries']> {
    return this.#log.entries(from, to);
  }

  // ---- the applied state, for flushes and transfers ----

  get isBehind(): boolean {
    return this.#isBehind;
  }

  get hasUnflushed(): boolean {
    return this.#state.hasUnflushed;
  }

  get unflushedBytes(): number {
    return this.hasUnflushed ? this.#state.machine.unflushedBytes : 0;
  }

  storedIndex(): number {
    return storedApplied(this.#seat.group, this.#seat.stateStorage).index;
  }

  startFlush(): ReturnType<AppliedState['startFlush']> {
    return this.#state.startFlush();
  }

  get isBeingReplaced(): boolean {
    return this.#state.isBeingReplaced;
  }

  snapshotProof(): Uint8Array {
    return encodeOpaque((writer) => this.#codec.writeProof(writer, this.#log.snapshotProof()));
  }

  checkSnapshotRecord(record: StateRecord): void {
    this.#state.checkSnapshotRecord(record);
  }

  entryOf(record: StateRecord): PageEntry {
    return this.#state.machine.entryOf(record);
  }

  get revision(): Version {
    return this.#state.applied.revision;
  }

  query(query: Query): Answer {
    return this.#state.query(query);
  }

  beginReplacement(index: number, proof: Uint8Array): boolean {
    if (this.#log.decidedIndex >= index || !this.#isPlausible(proof)) return false;
    this.#state.beginReplacement();
    return true;
  }

  #isPlausible(proof: Uint8Array): boolean {
    try {
      return this.#log.isPlausible(decodeAll(proof, (reader) => this.#codec.readProof(reader)));
    } catch (error) {
      if (error instanceof DecodeError) return false;
      throw error;
    }
  }

  // ---- a step ----

  step(inputs: readonly ReplicaInput[], nowMs: number, share = 1): ReplicaEffects {
    this.#clock.onTurn(nowMs);
    for (const input of inputs) this.#take(input);
    const proposals = this.#isStanding ? [] : this.#propose(nowMs);
    const effects = this.#log.step(this.#inputs);
    this.#inputs = [];
    // What it appends without having proposed anything came from another member.
    if (effects.persist?.append !== undefined && proposals.length === 0) this.#clock.onReceived(nowMs);
    this.#clock.onTurnEnd(this.#log.hasQuorum);
    this.#noteProposals(effects);
    for (const event of effects.events) this.#onEvent(event);
    invariant(this.#state.applied.index <= this.#log.decidedIndex, 'a state is not ahead of its log');
    this.#apply(nowMs, share);
    this.#readBytes = 0;
    this.#answerReads(effects);
    this.#answerLocalReads();
    if (this.#state.installedProof !== undefined && this.#log.applicableIndex >= this.#state.applied.index) {
      this.#state.noteInstalled();
    }
    if (!this.#isStanding && (this.#proposals.hasQueued || this.#readsToAsk.length > 0)) this.#again = true;
    return this.#takeEffects(effects);
  }

  /** Gives the log what clients asked of the leader. */
  #propose(nowMs: number): readonly Proposal[] {
    this.#askReads();
    const proposals = this.#proposals.propose(this.#clock, nowMs, this.#state.applied.revision);
    for (const { ticket, payload } of proposals) {
      this.#inputs.push({ type: 'propose', ticket, entry: { kind: 'command', payload } });
    }
    return proposals;
  }

  #askReads(): void {
    if (this.#readsToAsk.length === 0) return;
    this.#lastReads += 1;
    this.#readsAsked.set(this.#lastReads, this.#readsToAsk);
    this.#readsToAsk = [];
    this.#inputs.push({ type: 'read', ticket: this.#lastReads });
  }

  #onEvent(event: LogEvent): void {
    this.#events.push(event);
    switch (event.type) {
      case 'standing':
        this.#roundsToLead = this.#seat.settings.timings.roundsToLead;
        this.#giveUpPending(MOVED);
        return;
      case 'leading':
        this.#roundsToLead = 0;
        return;
      case 'leader-changed':
        if (event.term.node !== this.#seat.self) this.#roundsToLead = 0;
        return;
      case 'leader-transferred':
        this.#successor = event.to;
        return;
      case 'learner-done':
        this.#isLearner = false;
        return;
      case 'stepped-down':
        // The successor has all that was proposed here: it will be decided.
        if (this.#successor === 0) this.#giveUpPending(MOVED);
        return;
      case 'quorum-lost':
        this.#giveUpPending('the leader lost touch with the majority');
        return;
      default:
        return;
    }
  }

  /** What was asked of others in the last round has come to something by now, or not. */
  #endRound(): void {
    if (this.#roundsToLead > 0) this.#roundsToLead -= 1;
    this.#successor = 0;
    if (!this.#log.leading) this.#giveUpPending(MOVED);
  }

  #take(input: ReplicaInput): void {
    switch (input.type) {
      case 'request':
        this.#takeRequest(input.ticket, input.request);
        return;
      case 'message':
        this.#takeMessage(input.from, input.body);
        return;
      case 'persisted':
        this.#inputs.push({ type: 'persisted', receipt: input.receipt });
        return;
      case 'heartbeat-round': {
        const replies = new Map<NodeId, T['heartbeat']>();
        for (const [from, body] of input.answers) {
          this.#decode(from, () => replies.set(from, this.#readHeartbeat(from, body)));
        }
        this.#inputs.push({ type: 'heartbeat-round', replies, stalled: input.stalled });
        this.#endRound();
        this.#giveUpLocalReads();
        return;
      }
      case 'transfer-leader':
        this.#inputs.push(input);
        return;
      case 'heartbeat-news':
        this.#decode(input.from, () => {
          const heartbeat = this.#readHeartbeat(input.from, input.body);
          this.#inputs.push({ type: 'heartbeat-news', from: input.from, heartbeat });
        });
        return;
      case 'flushed':
        this.#compact(input.retainFrom);
        return;
      case 'snapshot-installed':
        this.#state.reload();
        this.#noteInstalledState();
        return;
    }
  }

  #takeRequest(ticket: number, request: GroupRequest): void {
    const operations = operationsIn(request);
    switch (request.type) {
      case 'revision':
        if (request.atLeast <= this.#state.applied.revision) this.#takeRead({ ticket, operations });
        else this.#takeWrite(ticket, { type: 'advance', after: request.atLeast });
        return;
      case 'read':
        this.#takeRead({ ticket, operations });
        return;
      case 'local-read': {
        const { localReadRoundsMax } = this.#seat.settings.timings;
        const read = { ticket, operations, floor: request.floor ?? 0, roundsLeft: localReadRoundsMax };
        if (this.#admitRead(read)) this.#localReads.push(read);
        return;
      }
      default:
        this.#takeWrite(ticket, request);
    }
  }

  #takeRead(read: Read): void {
    if (this.#admitRead(read)) this.#readsToAsk.push(read);
  }

  #takeMessage(from: NodeId, body: Uint8Array): void {
    this.#decode(from, () => {
      const message = decodeAll(body, this.#codec.readMessage, 0, this.#arena);
      for (const { kind, payload } of this.#codec.entriesIn(message)) if (kind === 'command') checkBatch(payload);
      this.#inputs.push({ type: 'message', from, message });
    });
  }

  #readHeartbeat(from: NodeId, body: Uint8Array): T['heartbeat'] {
    let last = this.#heartbeats.get(from);
    if (last?.body !== body) {
      last = { body, heartbeat: decodeAll(body, this.#codec.readHeartbeat) };
      this.#heartbeats.set(from, last);
    }
    return last.heartbeat;
  }

  /** What does not decode is dropped, and told. */
  #decode(from: NodeId, act: () => void): void {
    try {
      act();
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      this.#events.push({ type: 'bad-message', from, reason: error.message });
    }
  }

  #admitRead({ ticket, operations }: Read): boolean {
    if (this.#pendingReads < this.#limits.pendingReadsPerGroupMax) {
      this.#pendingReads += operations;
      return true;
    }
    mark('busy');
    this.#reply(ticket, refusal('busy', `group ${this.#seat.group} has its limit of unanswered reads; try again`));
    return false;
  }

  #takeWrite(ticket: number, command: LoggedCommand): void {
    const { group } = this.#seat;
    const hasRoom = this.#state.machine.unflushedBytes <= this.#limits.unflushedBytesMax;
    if (hasRoom && this.#proposals.take(ticket, command)) return;
    mark('busy');
    const what = hasRoom ? 'undecided commands' : 'changes that are not on disk';
    this.#reply(ticket, refusal('busy', `group ${group} has its limit of ${what}; try again`));
  }

  /** Tells the log of a state that came from another replica, after the installation or after a restart. */
  #noteInstalledState(): void {
    const bytes = this.#state.installedProof;
    if (bytes === undefined) return;
    const proof = decodeAll(bytes, (reader) => this.#codec.readProof(reader));
    this.#inputs.push({ type: 'snapshot-installed', index: this.#state.applied.index, proof });
  }

  /** The applied state is on disk: the log keeps a tail for slow followers and forgets the rest. */
  #compact(retainFrom: number): void {
    const { retainedEntriesMax, retainedBytesMax, retainedForSnapshotBytesMax } = this.#limits;
    // Also what a replica needs that is fetching a snapshot: it would find the log gone again when it has it.
    const keep = this.#log.logBytes > retainedForSnapshotBytesMax ? Infinity : retainFrom;
    const durableIndex = Math.min(this.#state.durableIndex, keep);
    let index = this.#log.compactedIndex;
    let bytes = this.#log.logBytes;
    // It may ask for what was forgotten here already.
    if (durableIndex <= index) return;
    // Twice the tail before anything is forgotten, so that it happens seldom.
    if (durableIndex - index <= 2 * retainedEntriesMax && bytes <= 2 * retainedBytesMax) return;
    for (const entry of this.#log.entries(index, Math.min(durableIndex, this.#log.logLength))) {
      if (durableIndex - index <= retainedEntriesMax && bytes <= retainedBytesMax) break;
      bytes -= entryBytes(entry);
      index += 1;
    }
    if (this.#log.compactedIndex <= retainFrom && retainFrom < index) this.#events.push({ type: 'retention-exceeded' });
    this.#inputs.push({ type: 'compact', index });
  }

  #noteProposals(effects: Effects<T>): void {
    for (const outcome of effects.proposals) {
      if ('index' in outcome) this.#proposals.ordered(outcome.ticket, outcome.index);
      else this.#replyAll(this.#proposals.refused(outcome.ticket), this.#refuse(outcome.refusal));
    }
  }

  /** Clients need not wait: another node may lead soon, and with a session a retry is safe. */
  #giveUpPending(why: string): void {
    const tickets = this.#proposals.giveUp();
    if (tickets.length === 0) return;
    mark('pending-given-up');
    const unknown = refusal('outcome-unknown', `group ${this.#seat.group}: ${why} while the command was under way`);
    this.#replyAll(tickets, unknown);
  }

  #apply(nowMs: number, share: number): void {
    const from = this.#state.applied.index;
    const to = this.#log.applicableIndex;
    this.#isBehind = false;
    if (from >= to) return;
    const startedMs = this.#seat.clock.monotonicMs();
    let bytes = 0;
    for (const entry of this.#log.entries(from, to)) {
      if (bytes > this.#limits.applyBytesPerTurnMax * share) {
        // Whoever waits for a heartbeat or a vote should not wait for all of it.
        mark('applied-in-parts');
        this.#isBehind = true;
        this.#again = true;
        break;
      }
      bytes += entryBytes(entry);
      const { index } = this.#state.applied;
      // The state ends where the configuration does: a snapshot never covers the stop-sign.
      if (entry.kind === 'stop-sign') break;
      const replies = this.#state.apply(index, entry.payload);
      const tickets = this.#proposals.decided(index, entry.payload, nowMs);
      if (tickets.length === 0) continue;
      const served = this.#served();
      for (let place = 0; place < tickets.length; place += 1) {
        const ticket = tickets[place] as number;
        const reply = replies[place];
        if (reply === undefined) throw new Error(`entry ${index} of group ${this.#seat.group} lacks a reply`);
        this.#reply(ticket, groupReply(reply, served));
      }
    }
    this.#applying.observe((this.#seat.clock.monotonicMs() - startedMs) / 1000);
    this.#events.push({ type: 'applied' });
  }

  #answerReads(effects: Effects<T>): void {
    for (const outcome of effects.reads) {
      const all = this.#readsAsked.get(outcome.ticket) ?? [];
      this.#readsAsked.delete(outcome.ticket);
      if ('index' in outcome) this.#readsToServe.push({ index: outcome.index, all, served: 0 });
      else for (const read of all) this.#endRead(read, this.#refuse(outcome.refusal));
    }
    while (this.#readsToServe[0] !== undefined && this.#serveReads(this.#readsToServe[0])) this.#readsToServe.shift();
  }

  /** Returns whether all of them have their answer. */
  #serveReads(reads: ReadsToServe): boolean {
    if (reads.index > this.#state.applied.index) return false;
    const served = this.#served();
    for (; reads.served < reads.all.length; reads.served += 1) {
      if (this.#hasReadEnough()) return false;
      this.#answerRead(reads.all[reads.served] as Read, served);
    }
    return true;
  }

  /** Whoever may serve them: they need no leader, only a state that is far enough. */
  #answerLocalReads(): void {
    // Its storage may hold another state already.
    if (this.#localReads.length === 0 || this.#state.isBeingReplaced) return;
    const served = this.#served();
    this.#localReads = this.#localReads.filter((read) => {
      if (read.floor > served.revision || this.#hasReadEnough()) return true;
      this.#answerRead(read, served);
      return false;
    });
  }

  #hasReadEnough(): boolean {
    if (this.#readBytes <= this.#limits.readBytesPerTurnMax) return false;
    this.#again = true;
    return true;
  }

  #answerRead(read: Read, served: Served): void {
    const request = this.#seat.awaited(read.ticket);
    if (request === undefined) this.#endRead(read);
    else this.#endRead(read, 'query' in request ? this.#replyTo(request.query, served) : { type: 'revision', served });
  }

  #replyTo(query: Query | GetBlock, served: Served): ReadReply {
    if (query.type !== 'gets') {
      const answer = this.#read(query);
      return answer.type === 'value' ? { type: 'value', found: answer.found, served } : { ...answer, served };
    }
    const found: (Versioned | undefined)[] = [];
    const enough = this.#readBytes + this.#limits.readBytesPerReplyMax;
    for (const get = new GetCursor(query); this.#readBytes < enough && get.next();) {
      const answer = this.#read(get.decode());
      invariant(answer.type === 'value', 'a get is answered with a value');
      found.push(answer.found);
    }
    return { type: 'values', found, served };
  }

  #read(query: Query): Answer {
    const answer = this.#state.query(query);
    this.#readBytes += answer.type === 'value' ? (answer.found?.value.length ?? 0) : PAGE_BYTES_MAX;
    return answer;
  }

  /** Without a reply where nobody waits for one any more. */
  #endRead({ ticket, operations }: Read, reply?: GroupReply): void {
    this.#pendingReads -= operations;
    if (reply !== undefined) this.#reply(ticket, reply);
  }

  /** What this replica lacks may be long in coming: others may have it. */
  #giveUpLocalReads(): void {
    for (const read of this.#localReads) read.roundsLeft -= 1;
    const late = this.#localReads.filter(({ roundsLeft }) => roundsLeft <= 0);
    if (late.length === 0) return;
    mark('local-read-behind');
    this.#localReads = this.#localReads.filter(({ roundsLeft }) => roundsLeft > 0);
    const { revision } = this.#state.applied;
    for (const read of late) {
      const message = `this member of group ${this.#seat.group} has applied revision ${revision}, the read needs ${read.floor}`;
      this.#endRead(read, refusal('behind', message));
    }
  }

  #served(): Served {
    return { node: this.#seat.self, ballot: this.#log.term.number, revision: this.#state.applied.revision };
  }

  #refuse(reason: 'not-leader' | 'no-quorum' | 'stopped'): GroupReply {
    const { group, self } = this.#seat;
    switch (reason) {
      case 'not-leader':
        return notLeader(group, this.leader === self ? 0 : this.leader);
      case 'no-quorum':
        return refusal('unavailable', `the leader of group ${group} cannot reach a majority of its members`);
      case 'stopped':
        return refusal('unavailable', `the configuration of group ${group} has ended`);
    }
  }

  #reply(ticket: number, reply: GroupReply): void {
    this.#outcomes.push({ ticket, reply });
  }

  #replyAll(tickets: readonly number[], reply: GroupReply): void {
    for (const ticket of tickets) this.#reply(ticket, reply);
  }

  #takeEffects(effects: Effects<T>): ReplicaEffects {
    const outcomes = this.#outcomes;
    const events = this.#events;
    const again = this.#again;
    this.#outcomes = [];
    this.#events = [];
    this.#again = false;
    const persist = effects.persist && { write: this.#logWrite(effects.persist), receipt: effects.persist.receipt };
    return { persist, send: effects.send, sendAfterPersist: effects.sendAfterPersist, outcomes, events, again };
  }

  writeMessage(writer: Writer, message: unknown): void {
    this.#codec.writeMessage(writer, message);
  }

  #logWrite({ hardState, compactedIndex, append }: NonNullable<Effects<T>['persist']>): LogWrite {
    const encoded = hardState === undefined ? undefined : writeHardState(this.#protocol, hardState);
    return { group: this.#seat.group, hardState: encoded, compactedIndex, append };
  }
}
