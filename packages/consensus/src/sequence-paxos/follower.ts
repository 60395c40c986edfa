/**
 * The follower role: it makes promises, and accepts entries from the leader of the promised ballot.
 *
 * State: the acceptor's state, and whether the follower is recovering. It recovers after a restart, and when it notices
 * that it has missed a message: it asks the leader for a new prepare, and accepts nothing until it is synchronized.
 */
import type { NodeId } from '@kvorum/common';
import type { LogLimits } from '../protocol-limits.ts';
import { mark } from '../marks.ts';
import type { Outbox } from '../outbox.ts';
import { compareBallots, sameBallot } from './ballot.ts';
import type { Entry } from '../entry.ts';
import { differs } from '../log.ts';
import type { Message } from './messages.ts';
import type { ReplicaState } from './replica-state.ts';
import type { RoleParts } from './role.ts';
import type { GroupHeartbeat, SequencePaxosTypes } from './types.ts';

type MessageOf<T extends Message['type']> = Extract<Message, { type: T }>;

export class Follower {
  readonly kind = 'follower';
  readonly #state: ReplicaState;
  readonly #outbox: Outbox<SequencePaxosTypes>;
  readonly #others: readonly NodeId[];
  readonly #limits: LogLimits;
  #recovering: boolean;
  /** Parts of an accept-sync that have arrived so far. */
  #parts: { readonly of: MessageOf<'accept-sync'>; readonly entries: Entry[] } | undefined;
  /**
   * The log's length at the last heartbeat round, if the leader was ahead then. If it has not grown a round later, the
   * follower resyncs.
   */
  #behindAt: number | undefined;

  constructor({ state, outbox, others, limits }: RoleParts, recovering: boolean) {
    this.#state = state;
    this.#outbox = outbox;
    this.#others = others;
    this.#limits = limits;
    this.#recovering = recovering;
  }

  /** Whether the follower is neither recovering nor behind the leader. */
  get isSteady(): boolean {
    return !this.#recovering && this.#behindAt === undefined;
  }

  onPrepare(from: NodeId, message: MessageOf<'prepare'>): void {
    const state = this.#state;
    const order = compareBallots(message.ballot, state.promisedBallot);
    if (order < 0) return;
    if (order > 0) state.promise(message.ballot);
    else mark('prepare-repeated');
    this.#parts = undefined;
    const { log } = state;
    const start = this.#suffixStart(message);
    this.#outbox.sendAfterPersist(from, {
      type: 'promise',
      ballot: message.ballot,
      acceptedBallot: state.acceptedBallot,
      logLength: log.length,
      decidedIndex: state.decidedIndex,
      suffixFrom: start,
      before: log.fingerprint(start),
      suffix: log.chunk(start, this.#limits.messageEntryBytesMax),
    });
  }

  /** Returns the position from which the leader may lack this log's entries. */
  #suffixStart(message: MessageOf<'prepare'>): number {
    const { acceptedBallot, log } = this.#state;
    const order = compareBallots(acceptedBallot, message.acceptedBallot);
    if (order < 0) return log.length;
    const wanted = order > 0 ? message.suffixFrom : Math.max(message.suffixFrom, message.logLength);
    return Math.min(Math.max(wanted, log.compactedIndex), log.length);
  }

  onAcceptSync(from: NodeId, message: MessageOf<'accept-sync'>): void {
    const state = this.#state;
    if (!sameBallot(message.ballot, state.promisedBallot)) return;
    if (differs(message.before, state.log.fingerprint(message.from))) {
      this.#outbox.emit({ type: 'other-log', from, follows: true });
      return;
    }
    const entries = this.#collect(message);
    if (entries === undefined) return;
    if (sameBallot(state.acceptedBallot, message.ballot)) {
      // A late or duplicate accept-sync. Within a ballot the leader's log only grows, so later entries must be kept.
      mark('accept-sync-repeated');
      if (message.from > state.log.length) return this.#askAgain(from);
      state.append(entries.slice(state.log.length - message.from));
    } else {
      // Decided entries are the same in both logs, so the cut can move up to where they end.
      const cut = Math.max(message.from, state.decidedIndex);
      if (cut > state.log.length) return this.#askAgain(from);
      state.acceptRound(message.ballot, cut, entries.slice(cut - message.from));
    }
    this.#recovering = false;
    state.decide(message.decidedIndex);
    this.#answerAccepted(from);
  }

  /** Collects the parts of an accept-sync. Returns all its entries once the last part has arrived. */
  #collect(message: MessageOf<'accept-sync'>): readonly Entry[] | undefined {
    if (message.at === message.from) this.#parts = { of: message, entries: [] };
    const parts = this.#parts;
    if (parts === undefined || !sameBallot(parts.of.ballot, message.ballot)) return undefined;
    if (parts.of.from !== message.from || parts.of.to !== message.to) return undefined;
    if (message.at !== message.from + parts.entries.length) return undefined;
    // A spread into push() could exceed the limit on the number of arguments.
    for (const entry of message.entries) parts.entries.push(entry);
    if (message.from + parts.entries.length < message.to) {
      mark('accept-sync-in-parts');
      return undefined;
    }
    this.#parts = undefined;
    return parts.entries;
  }

  onAccept(from: NodeId, message: MessageOf<'accept'>): void {
    const state = this.#state;
    if (this.#recovering || !sameBallot(message.ballot, state.promisedBallot)) return;
    const { length } = state.log;
    // The follower is not synchronized in this ballot, or there is a gap. Either way, an earlier message was lost.
    if (!sameBallot(state.acceptedBallot, message.ballot) || message.from > length) {
      mark('accept-gap');
      return this.#askAgain(from);
    }
    state.append(message.entries.slice(length - message.from));
    state.decide(message.decidedIndex);
    this.#answerAccepted(from);
  }

  onDecide(message: MessageOf<'decide'>): void {
    this.#learnDecided(message);
  }

  onSnapshotOffer(from: NodeId, message: MessageOf<'snapshot-offer'>): void {
    const state = this.#state;
    if (!sameBallot(message.ballot, state.promisedBallot) || message.index <= state.decidedIndex) return;
    this.#outbox.emit({ type: 'snapshot-needed', from, atLeast: message.index });
  }

  onReadCheck(from: NodeId, message: MessageOf<'read-check'>): void {
    if (!sameBallot(message.ballot, this.#state.promisedBallot)) return;
    this.#outbox.send(from, { type: 'read-checked', ballot: message.ballot, round: message.round });
  }

  onSnapshotInstalled(): void {
    // The promised ballot may be this replica's own, from a time when it led.
    const leader = this.#state.promisedBallot.node;
    if (this.#others.includes(leader)) this.#askAgain(leader);
    else this.#recovering = true;
  }

  /**
   * Retransmits requests that may have been lost, and detects from the leader's heartbeat that the last accepts were
   * lost.
   */
  onHeartbeatRound(replies: ReadonlyMap<NodeId, GroupHeartbeat>, delayed?: ReadonlySet<NodeId>): void {
    const state = this.#state;
    if (this.#recovering) {
      mark('recovering');
      for (const member of this.#others) if (delayed?.has(member) !== true) this.#ask(member);
      return;
    }
    const leader = replies.get(state.promisedBallot.node);
    if (leader === undefined) return;
    this.#learnDecided({ ballot: leader.ballot, decidedIndex: leader.leadingDecidedIndex });
    if (delayed?.has(state.promisedBallot.node) === true) return;
    const behind = sameBallot(leader.ballot, state.promisedBallot) && leader.leadingDecidedIndex > state.decidedIndex;
    if (behind && this.#behindAt === state.log.length) {
      mark('left-behind-round');
      this.#askAgain(state.promisedBallot.node);
    }
    this.#behindAt = behind ? state.log.length : undefined;
  }

  /**
   * Adopts a decided index. The index counts only if it comes from the leader of the ballot in which this whole log was
   * accepted.
   */
  #learnDecided(word: Pick<MessageOf<'decide'>, 'ballot' | 'decidedIndex'>): void {
    const state = this.#state;
    if (this.#recovering || !sameBallot(word.ballot, state.promisedBallot)) return;
    if (!sameBallot(word.ballot, state.acceptedBallot)) return;
    state.decide(word.decidedIndex);
  }

  #answerAccepted(to: NodeId): void {
    const { promisedBallot: ballot, log } = this.#state;
    this.#outbox.sendAfterPersist(to, { type: 'accepted', ballot, acceptedIndex: log.length });
  }

  #askAgain(leader: NodeId): void {
    this.#recovering = true;
    this.#ask(leader);
  }

  #ask(member: NodeId): void {
    this.#outbox.send(member, { type: 'prepare-request' });
  }
}
