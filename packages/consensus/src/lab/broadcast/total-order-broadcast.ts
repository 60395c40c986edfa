/**
 * Registers whose writes all members apply in the order of their Lamport timestamps, without a leader and without
 * consensus. A write is delivered once every member has reported a clock past it, so one silent member blocks all
 * writes.
 *
 * A read returns what this member has delivered, although another member may be ahead. So all reads and writes have one
 * order, which need not match real time (sequential consistency). With `asksForReads` a read waits for all clocks, too,
 * and is linearizable.
 *
 * State: a cell for each key, the undelivered writes, and each member's progress. Invariants: a member makes no write
 * at or before a timestamp that it has announced; no write is delivered before it is on every disk; a member reports
 * only what is on its disk.
 *
 * Papers: Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System" (CACM 1978), where every request
 * is acknowledged by all; Attiya and Welch, "Sequential Consistency versus Linearizability" (TOCS 1994), for reads
 * without messages.
 */
import type { NodeId } from '@kvorum/common';
import { invariant } from '@kvorum/common/internal';
import { RegisterMember, UNSEEN } from '../registers/register-member.ts';
import type { Timestamp } from '../registers/timestamp.ts';
import { nodeOf, ReservingClock } from '../registers/timestamp.ts';
import type { RegisterCodec, RegisterOperation, RegisterOptions } from '../replicated-registers.ts';
import type { Cell, HardState, Message, Write } from './messages.ts';
import {
  emptyCell,
  readCell,
  readHardState,
  readMessage,
  writeCell,
  writeHardState,
  writeMessage,
} from './messages.ts';

export interface BroadcastTypes {
  readonly message: Message;
  readonly hardState: HardState;
  readonly cell: Cell;
}

export const broadcastCodec: RegisterCodec<BroadcastTypes> = {
  writeMessage,
  readMessage,
  writeHardState,
  readHardState,
  writeCell,
  readCell,
};

/** The known progress of a member, which may be this one. */
interface Member {
  /** The timestamp up to which all of the member's writes have arrived. It will make no earlier one. */
  clock: Timestamp;
  /** The value of `clock` that is on the local disk. */
  stored: Timestamp;
  /** The timestamp up to which the member has the local writes on its disk. */
  acknowledged: Timestamp;
  /** The timestamp up to which the local writes were sent to the member. */
  sent: Timestamp;
}

type KeyedWrite = Message['writes'][number];

interface Waiting {
  /** The operation completes once every write up to this timestamp is delivered. */
  readonly until: Timestamp;
  readonly ticket: number;
  readonly isRead: boolean;
  readonly result: () => unknown;
  roundsLeft: number;
}

export class TotalOrderBroadcast extends RegisterMember<BroadcastTypes> {
  readonly #asksForReads: boolean;
  readonly #clock: ReservingClock;
  readonly #members: ReadonlyMap<NodeId, Member>;
  /** The undelivered writes, in timestamp order. */
  #pending: KeyedWrite[] = [];
  #waiting: Waiting[] = [];
  #counter = 0;
  /** The receipt of the disk write that covers all writes received so far. */
  #receipt = 0;
  /** An upper bound on the timestamps of everything that this member answered before its last restart. */
  readonly #started: Timestamp;
  /** The clock at the last heartbeat round. */
  #clockAtRound = 0;
  /**
   * For the current step: the members that asked for this member's clock, and whether to ask all members for theirs.
   */
  readonly #askedBy = new Set<NodeId>();
  #asks = false;

  constructor(options: RegisterOptions<BroadcastTypes>, { asksForReads }: { readonly asksForReads: boolean }) {
    super(options, emptyCell);
    const { self, members, recovered } = options;
    this.#asksForReads = asksForReads;
    this.#members = new Map(
      members.map((id) => {
        const stored = recovered?.hardState.stored.get(id) ?? 0;
        return [id, { clock: stored, stored, acknowledged: 0, sent: 0 }];
      }),
    );
    this.#clock = new ReservingClock(self, recovered?.hardState, ({ counter }) => {
      this.#counter = counter;
      return this.#keepHardState();
    });
    for (const [key, { pending }] of this.cells.entries()) {
      for (const write of pending) this.#insert({ key, ...write });
    }
    this.#started = this.#clock.next();
  }

  protected override endStep(): void {
    for (const [id, member] of this.#members) if (this.#asks || this.#askedBy.has(id)) this.#tell(id, member);
    this.#asks = false;
    this.#askedBy.clear();
    this.#deliver();
  }

  protected serve(ticket: number, operation: RegisterOperation): void {
    const { key, kind } = operation;
    invariant(kind !== 'change', 'a write has its place only after it was made');
    const common = { ticket, roundsLeft: this.options.limits.forwardRoundsMax };
    if (kind === 'read') {
      const result = (): unknown => {
        const { tag, value } = this.cells.get(key).cell.delivered;
        return operation.apply(value && { version: tag, value }, tag).result;
      };
      const until = this.#asksForReads ? this.#clock.next() : this.#started;
      this.#waiting.push({ ...common, until, isRead: true, result });
      this.#asks ||= until > this.#settled();
      return;
    }
    const tag = this.#clock.next();
    const { next, result } = operation.apply(UNSEEN, tag);
    this.#keep({ key, tag, value: next?.value });
    this.#waiting.push({ ...common, until: tag, isRead: false, result: () => result });
    this.#asks = true;
  }

  /**
   * Retransmits, and times out reads. Messages get lost, and members may be down or idle. So whatever has waited for a
   * whole round asks all members for their clocks.
   */
  protected onHeartbeatRound(): void {
    for (const member of this.#members.values()) member.sent = member.acknowledged;
    for (const waiting of this.#waiting) waiting.roundsLeft -= 1;
    // Only reads time out: other members may have delivered a write already.
    const refused = this.#waiting.filter(({ isRead, roundsLeft }) => isRead && roundsLeft <= 0);
    this.#waiting = this.#waiting.filter((waiting) => !refused.includes(waiting));
    this.outcomes.push(...refused.map(({ ticket }) => ({ ticket, refusal: 'no-quorum' }) as const));
    const oldest = Math.min(this.#pending[0]?.tag ?? Infinity, this.#waiting[0]?.until ?? Infinity);
    this.#asks ||= oldest <= this.#clockAtRound;
    this.#clockAtRound = this.#clock.next();
  }

  #tell(to: NodeId, member: Member): void {
    const { self } = this.options;
    const writes = this.#pending.filter(({ tag }) => nodeOf(tag) === self && tag > member.sent);
    const clock = this.#clock.next();
    const message = { after: member.sent, writes, clock, stored: member.stored, asks: this.#asks && to !== self };
    member.sent = clock;
    this.mailbox.send(to, message, Math.max(this.#receipt, this.#clock.receipt));
  }

  protected onMessage(from: NodeId, { after, writes, clock, stored, asks }: Message): void {
    const member = this.#members.get(from);
    // A write that is later than its sender's clock could never be delivered in order.
    if (member === undefined || writes.some(({ tag }) => tag > clock) || !this.#clock.see(clock)) return;
    if (from === this.options.self) {
      member.clock = Math.max(member.clock, clock);
      member.acknowledged = member.clock;
      return;
    }
    member.acknowledged = Math.max(member.acknowledged, stored);
    // Otherwise an earlier message was lost, and the sender will retransmit it.
    if (after <= member.clock) {
      const fresh = writes.filter(({ tag }) => tag > member.clock);
      member.clock = Math.max(member.clock, clock);
      for (const write of fresh) this.#keep(write);
      if (fresh.length > 0) {
        member.stored = member.clock;
        this.#receipt = this.#keepHardState();
      }
    }
    if (asks) this.#askedBy.add(from);
  }

  #keepHardState(): number {
    const stored = new Map([...this.#members].map(([id, member]) => [id, member.stored]));
    return this.cells.setHardState({ counter: this.#counter, stored });
  }

  #keep(write: KeyedWrite): void {
    const { key, tag, value } = write;
    this.#insert(write);
    const { cell } = this.cells.get(key);
    const pending = [...cell.pending, { tag, value }].sort(byTag);
    this.#receipt = this.cells.set(key, { ...cell, pending });
  }

  #insert(write: KeyedWrite): void {
    this.#pending.push(write);
    this.#pending.sort(byTag);
  }

  /**
   * The timestamp up to which writes can be delivered: no member will write before it, and this member's writes up to
   * it are on every disk.
   */
  #settled(): Timestamp {
    const members = [...this.#members.values()];
    const acknowledged = Math.min(...members.map((member) => member.acknowledged));
    const { self } = this.options;
    const open = this.#pending.find(({ tag }) => nodeOf(tag) === self && tag > acknowledged);
    return Math.min(...members.map((member) => member.clock), open === undefined ? Infinity : open.tag - 1);
  }

  #deliver(): void {
    const settled = this.#settled();
    const later = this.#pending.findIndex(({ tag }) => tag > settled);
    for (const { key, tag, value } of this.#pending.splice(0, later < 0 ? Infinity : later)) {
      const pending = this.cells.get(key).cell.pending.filter((write) => write.tag > tag);
      this.cells.set(key, { delivered: { tag, value }, pending });
    }
    const ended = this.#waiting.filter(({ until }) => until <= settled);
    if (ended.length === 0) return;
    this.#waiting = this.#waiting.filter(({ until }) => until > settled);
    this.outcomes.push(...ended.map(({ ticket, result }) => ({ ticket, result: result() })));
  }
}

function byTag(a: Write, b: Write): number {
  return a.tag - b.tag;
}
