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
import type { RoleDependencies } from './role.ts';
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
  #partialSync: { readonly firstPart: MessageOf<'accept-sync'>; readonly entries: Entry[] } | undefined;
  /**
   * The log's length at the last heartbeat round, if the leader was ahead then. If it has not grown a round later, the
   * follower resyncs.
   */
  #lengthWhenBehind: number | undefined;

  constructor({ state, outbox, others, limits }: RoleDependencies, recovering: boolean) {
    this.#state = state;
    this.#outbox = outbox;
    this.#others = others;
    this.#limits = limits;
    this.#recovering = recovering;
  }

  /** Whether the follower is neither recovering nor behind the leader. */
  get isSteady(): boolean {
    return !this.#recovering && this.#lengthWhenBehind === undefined;
  }

  onPrepare(from: NodeId, message: MessageOf<'prepare'>): void {
    const state = this.#state;
    const order = compareBallots(message.ballot, state.promisedBallot);
    if (order < 0) return;
    if (order > 0) state.promise(message.ballot);
    else mark('prepare-repeated');
    this.#partialSync = undefined;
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
    const entries = this.#collectSync(message);
    if (entries === undefined) return;
    if (sameBallot(state.acceptedBallot, message.ballot)) {
      // A late or duplicate accept-sync. Within a ballot the leader's log only grows, so later entries must be kept.
      mark('accept-sync-repeated');
      if (message.from > state.log.length) return this.#startRecovery(from);
      state.append(entries.slice(state.log.length - message.from));
    } else {
      // Decided entries are the same in both logs, so the cut can move up to where they end.
      const cut = Math.max(message.from, state.decidedIndex);
      if (cut > state.log.length) return this.#startRecovery(from);
      state.acceptRound(message.ballot, cut, entries.slice(cut - message.from));
    }
    this.#recovering = false;
    state.decide(message.decidedIndex);
    this.#answerAccepted(from);
  }

  /** Collects the parts of an accept-sync. Returns all its entries once the last part has arrived. */
  #collectSync(message: MessageOf<'accept-sync'>): readonly Entry[] | undefined {
    if (message.at === message.from) this.#partialSync = { firstPart: message, entries: [] };
    const partial = this.#partialSync;
    if (partial === undefined || !sameBallot(partial.firstPart.ballot, message.ballot)) return undefined;
    if (partial.firstPart.from !== message.from || partial.firstPart.to !== message.to) return undefined;
    if (message.at !== message.from + partial.entries.length) return undefined;
    // A spread into push() could exceed the limit on the number of arguments.
    for (const entry of message.entries) partial.entries.push(entry);
    if (message.from + partial.entries.length < message.to) {
      mark('accept-sync-in-parts');
      return undefined;
    }
    this.#partialSync = undefined;
    return partial.entries;
  }

  onAccept(from: NodeId, message: MessageOf<'accept'>): void {
    const state = this.#state;
    if (this.#recovering || !sameBallot(message.ballot, state.promisedBallot)) return;
    const { length } = state.log;
    // The follower is not synchronized in this ballot, or there is a gap. Either way, an earlier message was lost.
    if (!sameBallot(state.acceptedBallot, message.ballot) || message.from > length) {
      mark('accept-gap');
      return this.#startRecovery(from);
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
    if (this.#others.includes(leader)) this.#startRecovery(leader);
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
      for (const member of this.#others) {
        if (delayed?.has(member) !== true) this.#requestPrepare(member);
      }
      return;
    }
    const leader = replies.get(state.promisedBallot.node);
    if (leader === undefined) return;
    this.#learnDecided({ ballot: leader.ballot, decidedIndex: leader.leadingDecidedIndex });
    if (delayed?.has(state.promisedBallot.node) === true) return;
    const isBehind = sameBallot(leader.ballot, state.promisedBallot) && leader.leadingDecidedIndex > state.decidedIndex;
    if (isBehind && this.#lengthWhenBehind === state.log.length) {
      mark('left-behind-round');
      this.#startRecovery(state.promisedBallot.node);
    }
    this.#lengthWhenBehind = isBehind ? state.log.length : undefined;
  }

  /**
   * Adopts a decided index. The index counts only if it comes from the leader of the ballot in which this whole log was
   * accepted.
   */
  #learnDecided(decision: Pick<MessageOf<'decide'>, 'ballot' | 'decidedIndex'>): void {
    const state = this.#state;
    if (this.#recovering || !sameBallot(decision.ballot, state.promisedBallot)) return;
    if (!sameBallot(decision.ballot, state.acceptedBallot)) return;
    state.decide(decision.decidedIndex);
  }

  #answerAccepted(to: NodeId): void {
    const { promisedBallot: ballot, log } = this.#state;
    this.#outbox.sendAfterPersist(to, { type: 'accepted', ballot, acceptedIndex: log.length });
  }

  #startRecovery(leader: NodeId): void {
    this.#recovering = true;
    this.#requestPrepare(leader);
  }

  #requestPrepare(member: NodeId): void {
    this.#outbox.send(member, { type: 'prepare-request' });
  }
}
