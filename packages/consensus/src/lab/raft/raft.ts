/**
 * Raft as a `ReplicatedLog`. This file grants votes and starts elections; `TermReplica` replicates the log.
 *
 * Papers: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014); Ongaro, "Consensus:
 * Bridging Theory and Practice" (2014), for PreVote, CheckQuorum and reads.
 *
 * Votes and replies to appends are sent only once the state that they report is on disk.
 *
 * These rules settle what the papers leave open, or differ from them. Tests cite them by id.
 * - R1. The node's heartbeats, shared by all groups, replace empty appends and their replies. They carry nothing about
 *   third members.
 * - R2. Time is counted in heartbeat rounds. After one round without a leader, one member, chosen by the term, asks for
 *   pre-votes; the others do so after two. A leader without a quorum rejects requests after one round and steps down
 *   after two.
 * - R3. A leader begins its term with a no-op, without which it could neither commit earlier entries nor serve reads.
 *   Nothing may follow a stop-sign, so an undecided one is rewritten in the new term instead.
 * - R4. A leader with a stalled disk transfers leadership at once to the member with the most of its log, without
 *   pre-votes (thesis, section 3.10). A killed or partitioned leader must first be missed for a round.
 * - R5. Entries carry no term. The hard state records where each term begins, and accompanies a snapshot.
 * - R6. Raft makes no progress if the only member that reaches a quorum lacks an entry that another member has.
 */
import type { NodeId } from '@kvorum/common';
import type { Entry } from '../../entry.ts';
import { invariant } from '@kvorum/common/internal';
import type { LogLimits } from '../../protocol-limits.ts';
import { defaultProtocolLimits } from '../../protocol-limits.ts';
import { Outbox } from '../../outbox.ts';
import type { TermLogMessage } from '../term-log/messages.ts';
import type { TermLeader } from '../term-log/term-leader.ts';
import { TermReplica } from '../term-log/term-replica.ts';
import type { RaftElectionMessage, RaftMessageOf } from './messages.ts';
import { RaftCandidate } from './raft-candidate.ts';
import { RaftLeader } from './raft-leader.ts';
import { RaftState } from './raft-state.ts';
import type { RaftComponents } from './components.ts';
import type { RaftHardState, RaftTypes, RecoveredRaft } from './types.ts';

export interface RaftOptions {
  readonly self: NodeId;
  /** All members, this one included, in order of preference as leader. */
  readonly members: readonly NodeId[];
  /** The payload of the no-op command with which each leader begins its term. */
  readonly emptyPayload: Uint8Array;
  /** The state recovered from disk; undefined for a new member. */
  readonly recovered?: RecoveredRaft | undefined;
  /** Default: {@link defaultProtocolLimits}. */
  readonly limits?: LogLimits;
}

const newMember: RecoveredRaft = {
  hardState: { term: 0, votedFor: 0, logTerms: [], decidedIndex: 0 },
  compactedIndex: 0,
  entries: [],
};

export class Raft extends TermReplica<RaftElectionMessage, RaftHardState, RaftCandidate> {
  readonly #components: RaftComponents;
  readonly #place: number;
  readonly #firstEntry: Entry;

  constructor(options: RaftOptions) {
    const { self, members, emptyPayload, limits = defaultProtocolLimits, recovered = newMember } = options;
    const others = members.filter((member) => member !== self);
    const outbox = new Outbox<RaftTypes>();
    const components = { self, state: new RaftState(recovered), outbox, others, limits };
    super(components);
    this.#components = components;
    this.#place = members.indexOf(self);
    invariant(this.#place >= 0, `node ${self} is not a member`);
    this.#firstEntry = { kind: 'command', payload: emptyPayload };
  }

  /**
   * Handles a message. Pre-vote messages name a term that has not begun, so they bypass the usual check of the term.
   */
  protected override onMessage(from: NodeId, message: RaftElectionMessage | TermLogMessage): void {
    if (message.type === 'ask-pre-vote') return this.#onAskPreVote(from, message);
    if (message.type !== 'pre-vote') return super.onMessage(from, message);
    if (this.role.kind === 'candidate') this.role.onPreVote(from, message);
    this.onSupport();
  }

  protected override onElectionMessage(from: NodeId, message: RaftElectionMessage): void {
    if (message.type === 'ask-vote') return this.#onAskVote(from, message);
    if (message.type === 'vote' && this.role.kind === 'candidate') this.role.onVote(from);
    this.onSupport();
  }

  /**
   * Answers a request for a pre-vote. A member that has heard from a leader recently grants no pre-vote, so that a
   * rejoining member cannot depose the leader.
   */
  #onAskPreVote(from: NodeId, { term, lastTerm, logLength }: RaftMessageOf<'ask-pre-vote'>): void {
    const { outbox, state } = this.#components;
    if (term <= state.term) return this.answerOutdated(from);
    if (this.seesLeader || !state.isUpToDate(lastTerm, logLength)) return;
    outbox.send(from, { type: 'pre-vote', term });
  }

  #onAskVote(from: NodeId, { term, lastTerm, logLength }: RaftMessageOf<'ask-vote'>): void {
    const { outbox, state } = this.#components;
    if (!state.isUpToDate(lastTerm, logLength) || !state.voteFor(from)) return;
    outbox.sendAfterPersist(from, { type: 'vote', term });
    this.silentRounds = 0;
  }

  protected override onSupport(): void {
    if (this.role.kind !== 'candidate' || !this.role.stands) return;
    // Starting an election resets the election timeout.
    this.silentRounds = 0;
    if (this.role.elected) this.lead(new RaftLeader(this.#components, this.#firstEntry));
  }

  protected override stand(): void {
    const candidate = new RaftCandidate(this.#components);
    this.role = candidate;
    candidate.start();
    this.onSupport();
  }

  /**
   * Starts an election at once. A leadership transfer skips PreVote, because the leader itself asked for the election.
   */
  protected override takeOver(): void {
    const candidate = new RaftCandidate(this.#components);
    this.role = candidate;
    candidate.stand();
    this.onSupport();
  }

  protected override hasTurn(term: number): boolean {
    return (this.#place + term - 1) % (this.#components.others.length + 1) === 0;
  }

  protected override isCutOff(leader: TermLeader): boolean {
    return leader.roundsWithoutQuorum >= this.#components.limits.quorumLostRoundsMax;
  }
}
