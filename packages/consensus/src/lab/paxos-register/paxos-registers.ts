/**
 * A compare-and-set register for each key, without a log and without a common leader. Each key runs Paxos repeatedly,
 * to agree on the next state of its register.
 *
 * Any member proposes. It has a majority promise a ballot, takes the state of the highest round that was accepted,
 * changes it, and has a majority accept that. The variants differ in who may propose the next state without another
 * promise (`Successor`); such a change takes one round trip. A read takes one round trip if a majority has accepted the
 * same state.
 *
 * State: a cell for each key, and this member's proposals. Invariants: an acceptor accepts only the first state that it
 * receives in a round; nothing is accepted below a promise; votes and promises are on disk before they are reported.
 *
 * Papers: Lamport, "Paxos Made Simple" (2001), section 2; Rystsov, "CASPaxos: Replicated State Machines without logs"
 * (arXiv 1802.07000), sections 2.2 and 3; Lamport, "Fast Paxos" (Distributed Computing 2006), sections 2 and 3.
 */
import type { NodeId } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import { RegisterMember } from '../registers/register-member.ts';
import { isNear, reservedCodec, ReservingClock } from '../registers/timestamp.ts';
import type { RegisterCodec, RegisterOperation, RegisterOptions } from '../replicated-registers.ts';
import type { Recovery } from './collisions.ts';
import { Collisions } from './collisions.ts';
import type { Cell, Message, PaxosRegisterTypes, Round, State } from './messages.ts';
import { compareRounds, emptyCell, isSameState, readCell, readMessage, writeCell, writeMessage } from './messages.ts';
import type { ProposerHost, Successor } from './proposer.ts';
import { Proposer } from './proposer.ts';
import { fastQuorumOf } from './quorums.ts';

export const paxosRegisterCodec: RegisterCodec<PaxosRegisterTypes> = {
  writeMessage,
  readMessage,
  ...reservedCodec,
  writeCell,
  readCell,
};

/** The size of each incarnation's range of phase numbers, so that none is reused after a restart. */
const PHASES_PER_INCARNATION = 2 ** 28;

export class PaxosRegisters extends RegisterMember<PaxosRegisterTypes> {
  readonly #clock: ReservingClock;
  readonly #collisions: Collisions;
  readonly #host: ProposerHost;
  readonly #proposers = new Map<string, Proposer>();
  /** The active proposers, by the number of their current phase. */
  readonly #underWay = new Map<number, Proposer>();
  #reached = 0;
  #slowRoundsLeft = 0;
  #lastPhase: number;

  constructor(options: RegisterOptions<PaxosRegisterTypes>, successor: Successor, recovery: Recovery = 'coordinated') {
    super(options, emptyCell);
    const { self, members, incarnation, limits, recovered } = options;
    this.#collisions = new Collisions(options, recovery, this.cells, this.mailbox);
    this.#clock = new ReservingClock(self, recovered?.hardState, (reserved) => this.cells.setHardState(reserved));
    this.#lastPhase = incarnation * PHASES_PER_INCARNATION;
    this.#host = {
      self,
      members,
      successor,
      clock: this.#clock,
      reached: () => this.#reached,
      mayBeFast: () => this.#slowRoundsLeft === 0 && this.#reached >= fastQuorumOf(members.length),
      onFastRoundLate: () => (this.#slowRoundsLeft = limits.fastRoundPauseRounds),
      cell: (key) => this.cells.get(key).cell,
      nextPhase: (proposer, before) => {
        this.#underWay.delete(before);
        this.#lastPhase += 1;
        this.#underWay.set(this.#lastPhase, proposer);
        return this.#lastPhase;
      },
      onIdle: (proposer, before) => {
        this.#underWay.delete(before);
        if (!proposer.mayGoOn) this.#proposers.delete(bytesToMapKey(proposer.key));
      },
      send: (to, message, receipt) => this.mailbox.send(to, message, receipt),
      finish: (ticket, result) => void this.outcomes.push({ ticket, result }),
      refuse: (ticket) => void this.outcomes.push({ ticket, refusal: 'no-quorum' }),
    };
  }

  protected serve(ticket: number, operation: RegisterOperation): void {
    this.#proposerOf(operation.key).add({ ticket, operation });
  }

  protected onHeartbeatRound(reached: number): void {
    this.#reached = reached;
    this.#slowRoundsLeft = Math.max(0, this.#slowRoundsLeft - 1);
    for (const proposer of [...this.#underWay.values()]) proposer.onHeartbeatRound();
  }

  #proposerOf(key: Uint8Array): Proposer {
    const name = bytesToMapKey(key);
    let proposer = this.#proposers.get(name);
    if (proposer === undefined) {
      proposer = new Proposer(key, this.#host, this.options.limits.forwardRoundsMax);
      this.#proposers.set(name, proposer);
    }
    return proposer;
  }

  protected onMessage(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'query': {
        const { cell, receipt } = this.cells.get(message.key);
        this.#tell(from, message.phase, cell, receipt);
        return;
      }
      case 'prepare':
        this.#onPrepare(from, message);
        return;
      case 'accept':
        this.#onAccept(from, message);
        return;
      case 'found':
        this.#onFound(from, message);
        return;
      case 'accepted':
        this.#underWay.get(message.phase)?.onAccepted(from, message);
        return;
      case 'refused':
        this.#underWay.get(message.phase)?.onRefused(from, message);
        return;
      case 'voted':
        if (!this.#see(message.key, message.round, message.state)) return;
        this.#collisions.onVoted(from, message, this.#reached);
        this.#proposers.get(bytesToMapKey(message.key))?.onVoted(from, message);
        return;
    }
  }

  #onFound(from: NodeId, message: Extract<Message, { type: 'found' }>): void {
    const proposer = this.#underWay.get(message.phase);
    if (proposer !== undefined && this.#see(proposer.key, message.accepted, message.state))
      proposer.onFound(from, message);
  }

  /**
   * Whether the numbers are plausible, in which case the clock advances. Accepting numbers far above the known ones
   * could exhaust the range.
   */
  #see(key: Uint8Array, { ballot, step }: Round, { version, changes }: State): boolean {
    const { accepted, state } = this.cells.get(key).cell;
    return (
      isNear(step, accepted.step) && isNear(version, state.version) && this.#clock.see(Math.max(ballot, ...changes))
    );
  }

  // ---- as an acceptor ----

  #onPrepare(from: NodeId, { phase, key, ballot }: Extract<Message, { type: 'prepare' }>): void {
    if (!this.#clock.see(ballot)) return;
    const { cell, receipt } = this.cells.get(key);
    if (ballot < cell.promised) {
      this.mailbox.send(from, { type: 'refused', phase, promised: cell.promised });
    } else {
      // An equal ballot is a retransmission: it was promised before, and the answer was lost.
      const isNew = ballot > cell.promised;
      this.#tell(from, phase, cell, isNew ? this.cells.set(key, { ...cell, promised: ballot }) : receipt);
    }
  }

  #onAccept(from: NodeId, { phase, key, round, state }: Extract<Message, { type: 'accept' }>): void {
    if (!this.#see(key, round, state)) return;
    const { cell, receipt } = this.cells.get(key);
    const order = compareRounds(round, cell.accepted);
    if (order === 0 && isSameState(state, cell.state)) {
      this.mailbox.send(from, { type: 'accepted', phase }, receipt);
    } else if (order <= 0 || round.ballot < cell.promised) {
      this.mailbox.send(from, { type: 'refused', phase, promised: cell.promised });
      if (order === 0 && this.#host.successor === 'anyone') this.#collisions.tellVote(key);
    } else {
      const accepted = this.cells.set(key, { promised: round.ballot, accepted: round, state });
      this.mailbox.send(from, { type: 'accepted', phase }, accepted);
    }
  }

  #tell(to: NodeId, phase: number, { accepted, state }: Cell, receipt: number): void {
    this.mailbox.send(to, { type: 'found', phase, accepted, state }, receipt);
  }
}
