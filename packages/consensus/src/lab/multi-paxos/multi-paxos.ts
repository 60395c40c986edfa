/**
 * Multi-Paxos with a stable leader as a `ReplicatedLog`: positions of a log are decided one by one in ballots; a new
 * leader does phase 1 for all open positions at once, and phase 2 for each batch.
 *
 * Papers: Lamport, "Paxos Made Simple" (2001), section 3; van Renesse and Altinbuken, "Paxos Made Moderately Complex"
 * (2015). The log and its replication are those of Raft (Howard and Mortier, "Paxos vs Raft", 2020).
 *
 * Every entry keeps the ballot that it was accepted in, where Sequence Paxos has one for the log as a whole. This has
 * two consequences:
 * - A member may have accepted a prefix of a new leader's log, followed by entries that it accepted earlier. So a
 *   leader need not transfer its whole log at once, and its progress counts entry by entry even if it fails.
 * - The next leader cannot simply adopt the log with the highest ballot, because entries of lower ballots may be chosen
 *   beyond its end. It looks for the highest ballot at each position.
 *
 * The papers let positions be accepted in any order, and a leader fills the gaps that it finds with empty entries. Here
 * each member accepts them in order: there are no gaps, and every entry has the predecessor that its leader saw. Log
 * time and the stop-sign rely on that.
 *
 * There is no PreVote and no CheckQuorum. A member that does not hear from the leader for an election timeout takes a
 * higher ballot, and every member that it asks promises that ballot.
 *
 * These rules settle what the papers leave open, or differ from them. Tests cite them by id.
 * - M1. A member has promised the highest ballot it has seen. Ballots rotate among the members, so each has one owner.
 * - M2. Entries are accepted in order, so the log has no gaps and an entry is chosen only if all earlier ones are. Each
 *   entry keeps the ballot in which it was last accepted; these ballots never increase along the log.
 * - M3. For each position, a new leader takes the entry with the highest ballot that a quorum reports. A log with a
 *   different entry at that position has no later entry that could have been chosen.
 * - M4. The leader has that log accepted again in its own ballot. Whatever a quorum accepts in that ballot is decided,
 *   so no no-op is needed.
 * - M5. A member also records the ballot that created each entry. Two logs with the same creating ballot at a position
 *   are equal up to it, so entries that a member has are not sent again.
 * - M6. A member that misses the leader for one or two rounds, or receives `timeout-now`, takes a higher ballot, which
 *   every member promises. A leader without a quorum rejects requests but leads until it is deposed.
 */
import type { NodeId } from '@kvorum/common';
import { invariant } from '@kvorum/common/internal';
import type { LogLimits } from '../../protocol-limits.ts';
import { defaultProtocolLimits } from '../../protocol-limits.ts';
import { Outbox } from '../../outbox.ts';
import { TermReplica } from '../term-log/term-replica.ts';
import { AcceptorState } from './acceptor-state.ts';
import type { PhaseOneMessage, PhaseOneMessageOf } from './messages.ts';
import { PhaseOne } from './phase-one.ts';
import { PhaseTwo } from './phase-two.ts';
import type { MultiPaxosComponents } from './components.ts';
import type { MultiPaxosHardState, MultiPaxosTypes, RecoveredMultiPaxos } from './types.ts';

export interface MultiPaxosOptions {
  readonly self: NodeId;
  /**
   * All members, this one included, in order of preference as leader. The list is the same on every member, and never
   * changes.
   */
  readonly members: readonly NodeId[];
  /** The state recovered from disk; undefined for a new member. */
  readonly recovered?: RecoveredMultiPaxos | undefined;
  /** Default: {@link defaultProtocolLimits}. */
  readonly limits?: LogLimits;
}

const newMember: RecoveredMultiPaxos = {
  hardState: { term: 0, logTerms: [], accepted: [], decidedIndex: 0 },
  compactedIndex: 0,
  entries: [],
};

export class MultiPaxos extends TermReplica<PhaseOneMessage, MultiPaxosHardState, PhaseOne> {
  readonly #components: MultiPaxosComponents;
  readonly #place: number;

  constructor(options: MultiPaxosOptions) {
    const { self, members, limits = defaultProtocolLimits, recovered = newMember } = options;
    const others = members.filter((member) => member !== self);
    const outbox = new Outbox<MultiPaxosTypes>();
    const components = { self, state: new AcceptorState(recovered), outbox, others, limits };
    super(components);
    this.#components = components;
    this.#place = members.indexOf(self);
    invariant(this.#place >= 0, `node ${self} is not a member`);
  }

  protected override onElectionMessage(from: NodeId, message: PhaseOneMessage): void {
    if (message.type === 'prepare') return this.#onPrepare(from, message);
    if (this.role.kind !== 'candidate') return;
    this.role.onPromise(from, message);
    this.onSupport();
  }

  /**
   * Answers a prepare with the accepted entries. The ballot is promised already, because a member always promises the
   * highest ballot that it has seen.
   */
  #onPrepare(to: NodeId, { term, from: asked }: PhaseOneMessageOf<'prepare'>): void {
    const { limits, outbox, state } = this.#components;
    const { accepted, log, logTerms } = state;
    const from = Math.max(asked, log.compactedIndex);
    const entries = from < log.length ? log.chunk(from, limits.messageEntryBytesMax) : [];
    const { compactedIndex, length: logLength } = log;
    const about = { from, entries, compactedIndex, logLength, logTerms: logTerms.runs, accepted };
    outbox.sendAfterPersist(to, { type: 'promise', term, ...about });
    this.silentRounds = 0;
  }

  protected override onSupport(): void {
    if (this.role.kind === 'candidate' && this.role.finish()) this.lead(new PhaseTwo(this.#components));
  }

  /** Starts phase 1 with this member's next ballot, or continues it as long as no higher ballot has been seen. */
  protected override stand(): void {
    const { outbox, self, state } = this.#components;
    if (this.role.kind !== 'candidate') {
      let ballot = state.term + 1;
      while (!this.hasTurn(ballot)) ballot += 1;
      state.enterTerm(ballot);
      this.role = new PhaseOne(this.#components);
      outbox.emit({ type: 'standing', term: { number: ballot, node: self } });
    }
    this.role.ask();
    this.onSupport();
  }

  protected override takeOver(): void {
    this.stand();
  }

  /**
   * Whether the ballot is this member's. Ballots are assigned to the members round-robin, so that no two use the same
   * one (Lamport, 2001, section 2.5).
   */
  protected override hasTurn(ballot: number): boolean {
    return (this.#place + ballot - 1) % (this.#components.others.length + 1) === 0;
  }

  /**
   * Always false. A leader without a quorum does not step down: it leads until another member takes a higher ballot.
   */
  protected override isCutOff(): boolean {
    return false;
  }
}
