/**
 * Decides which inputs of a log replica need a step of their own, and whether a follower may apply entries later. A
 * step has a fixed cost, so a replica asks for one only when something waits for its result. Delaying an input is
 * always safe, because the network could have delayed it too. Heartbeat rounds bound the delay.
 *
 * 1. A write or an `accept` waits for the end of the WAL write in flight.
 * 2. A linearizable read joins the next step if earlier reads await their confirmation.
 * 3. An `accepted` or a sync that decides nothing, and a `decide` at a follower, join the next step.
 * 4. Any other input is stepped in its turn.
 *
 * A write thus takes two steps of the leader and one of each follower. A follower also applies many entries together,
 * right after an acknowledgement has left, so that few wait for the state machine. It applies each entry at once
 * while it has a watch, has just served a local read, or belongs to the metadata group. The same holds while keys are
 * about to expire, because the leader spreads the expiry over many entries to keep turns short.
 *
 * State: the replica's role after its last step, the size of the messages whose entries it has left unapplied, and
 * whether those entries are due.
 * Invariant: whatever changes the role causes a step, a new watch too, so a follower judges an input without visiting
 * its log.
 */
import { DecodeError, Reader } from '@kvorum/common';
import type { LogCodec, LogTypes, MessagePurpose, ReplicatedLog } from '@kvorum/consensus';
import type { ReplicaInput, Urgency } from '../replication-protocol.ts';

/** What a follower accumulates at most before it applies the entries, while nothing waits for them. */
const APPLIED_TOGETHER = { entries: 32, bytes: 64 * 1024 };

type RequestInput = Extract<ReplicaInput, { type: 'request' }>;
type MessageInput = Extract<ReplicaInput, { type: 'message' }>;

export class Deferral<T extends LogTypes> {
  readonly #log: ReplicatedLog<T>;
  readonly #codec: LogCodec<T>;
  readonly #isAwaited: () => boolean;
  #role: 'leader' | 'unobserved-follower' | 'observed-follower' | 'other' = 'other';
  #unappliedBytes = 0;
  #isBatchFull = false;
  #mustApply = false;

  /** `isAwaited` tells whether anything on this node waits for the replica to apply entries. */
  constructor(log: ReplicatedLog<T>, codec: LogCodec<T>, isAwaited: () => boolean) {
    this.#log = log;
    this.#codec = codec;
    this.#isAwaited = isAwaited;
  }

  onStepEnd(): void {
    if (this.#log.leading && this.#log.canDefer !== undefined) this.#role = 'leader';
    else if (this.#log.isFollowing !== true) this.#role = 'other';
    else this.#role = this.#isAwaited() ? 'observed-follower' : 'unobserved-follower';
  }

  #isUnobservedFollower(): boolean {
    return this.#log.isFollowing === true && !this.#isAwaited();
  }

  /** Whether all decided entries are on disk, so that the end of a sync lets nothing be applied. */
  #hasDecidedOnDisk(): boolean {
    return this.#log.applicableIndex === this.#log.decidedIndex;
  }

  /** Counts the inputs of a step, and returns whether the step may leave its decided entries unapplied. */
  defersApply(inputs: readonly ReplicaInput[], appliedIndex: number): boolean {
    if (this.#role !== 'unobserved-follower' || this.#mustApply) return false;
    for (const input of inputs) {
      if (input.type === 'message') this.#unappliedBytes += input.body.length;
      else if (input.type !== 'persisted') return false;
    }
    const entries = this.#log.applicableIndex - appliedIndex;
    this.#isBatchFull = entries >= APPLIED_TOGETHER.entries || this.#unappliedBytes >= APPLIED_TOGETHER.bytes;
    return this.#isUnobservedFollower();
  }

  /** Whether the deferred entries are due. The node ends their deferral after the replica's next sync. */
  get isBatchFull(): boolean {
    return this.#isBatchFull;
  }

  /** Has the next step apply the entries. */
  endApplyDeferral(): void {
    this.#mustApply = true;
  }

  onApplied(): void {
    this.#unappliedBytes = 0;
    this.#isBatchFull = false;
    this.#mustApply = false;
  }

  urgencyOf(input: ReplicaInput): Urgency {
    if (this.#role === 'other') return 'now';
    if (this.#role === 'observed-follower')
      return input.type === 'persisted' && this.#hasDecidedOnDisk() ? 'next-step' : 'now';
    const isLeader = this.#role === 'leader';
    switch (input.type) {
      case 'request':
        return isLeader ? this.#urgencyOfRequest(input) : 'now';
      case 'persisted':
        return !isLeader || this.#log.canDefer?.(input) === true ? 'next-step' : 'now';
      case 'message':
        try {
          return isLeader ? this.#urgencyAtLeader(input) : this.#urgencyAtFollower(input);
        } catch (error) {
          // The step reports a malformed message.
          if (error instanceof DecodeError) return 'now';
          throw error;
        }
      default:
        return 'now';
    }
  }

  /** The purpose of the outgoing message at this offset, which decides how long its frame may wait. */
  purposeAt(bytes: Uint8Array, start: number): MessagePurpose {
    return this.#codec.readPurpose?.(new Reader(bytes, start)) ?? 'other';
  }

  #urgencyOfRequest({ ticket, request }: RequestInput): Urgency {
    if (request.type === 'execute') return 'next-write';
    return request.type === 'read' && this.#log.canDefer?.({ type: 'read', ticket }) === true ? 'next-step' : 'now';
  }

  #urgencyAtLeader({ from, body }: MessageInput): Urgency {
    if (this.#codec.readPurpose?.(new Reader(body)) !== 'acknowledgement') return 'now';
    const message = this.#codec.readMessage(new Reader(body));
    return this.#log.canDefer?.({ type: 'message', from, message }) === true ? 'next-step' : 'now';
  }

  #urgencyAtFollower({ body }: MessageInput): Urgency {
    const purpose = this.#codec.readPurpose?.(new Reader(body));
    if (purpose === 'entries') return 'next-write';
    return purpose === 'decision' ? 'next-step' : 'now';
  }
}
