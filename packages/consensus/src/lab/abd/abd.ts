/**
 * Atomic registers without a leader and without consensus: a multi-writer ABD register for each key.
 *
 * Any member can serve an operation, in two phases. The first asks a majority for its highest tag. The second stores a
 * value on a majority: a write stores its value under a higher tag, and a read writes back what it found, so that no
 * later read finds something older. A read skips the second phase if the whole majority reported the same tag, because
 * the value is on a majority already.
 *
 * State: the cells, and the operations that this member serves. Invariants: a member's tag for a key never decreases; a
 * tag identifies one value; a member reports only what is on its disk.
 *
 * Papers: Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems" (JACM 1995); for several
 * writers, Lynch and Shvartsman, "Robust emulation of shared memory using dynamic quorum-acknowledged broadcasts" (FTCS
 * 1997).
 */
import type { NodeId } from '@kvorum/common';
import { invariant } from '@kvorum/common/internal';
import { majorityOf } from '../../quorum.ts';
import { RegisterMember, UNSEEN } from '../registers/register-member.ts';
import type { Reserved } from '../registers/timestamp.ts';
import { reservedCodec, ReservingClock } from '../registers/timestamp.ts';
import type { RegisterCodec, RegisterOperation, RegisterOptions, RegisterOutcome } from '../replicated-registers.ts';
import type { Cell, Message } from './messages.ts';
import { emptyCell, readCell, readMessage, writeCell, writeMessage } from './messages.ts';

export interface AbdTypes {
  readonly message: Message;
  readonly hardState: Reserved;
  readonly cell: Cell;
}

export const abdCodec: RegisterCodec<AbdTypes> = {
  writeMessage,
  readMessage,
  ...reservedCodec,
  writeCell,
  readCell,
};

interface Running {
  readonly number: number;
  readonly ticket: number;
  readonly operation: RegisterOperation;
  /** The members that answered in this phase. */
  readonly answered: Map<NodeId, Cell>;
  /** The cell that the second phase stores; undefined in the first phase. */
  store: Cell | undefined;
  result: unknown;
  roundsLeft: number;
}

/** The size of each incarnation's range of operation numbers, so that none is reused after a restart. */
const OPERATIONS_PER_INCARNATION = 2 ** 28;

export class AtomicRegisters extends RegisterMember<AbdTypes> {
  readonly #fastReads: boolean;
  readonly #majority: number;
  readonly #clock: ReservingClock;
  readonly #running = new Map<number, Running>();
  #lastOperation: number;

  constructor(options: RegisterOptions<AbdTypes>, { fastReads }: { readonly fastReads: boolean }) {
    super(options, emptyCell);
    const { self, members, incarnation, recovered } = options;
    this.#fastReads = fastReads;
    this.#majority = majorityOf(members.length);
    this.#clock = new ReservingClock(self, recovered?.hardState, (reserved) => this.cells.setHardState(reserved));
    this.#lastOperation = incarnation * OPERATIONS_PER_INCARNATION;
  }

  // ---- as the member that serves an operation ----

  protected serve(ticket: number, operation: RegisterOperation): void {
    invariant(operation.kind !== 'change', 'an atomic register cannot compare and write in one');
    this.#lastOperation += 1;
    const running: Running = {
      number: this.#lastOperation,
      ticket,
      operation,
      answered: new Map(),
      store: undefined,
      result: undefined,
      roundsLeft: this.options.limits.forwardRoundsMax,
    };
    this.#running.set(running.number, running);
    this.#ask(running);
  }

  /** Asks the members that have not answered in this phase. */
  #ask({ number, operation, store, answered }: Running): void {
    const { key, kind } = operation;
    const message: Message =
      store === undefined
        ? { type: 'query', operation: number, key, tagOnly: kind === 'write' }
        : { type: 'store', operation: number, key, cell: store };
    // A tag is sent only once its reservation is on disk. Otherwise this member could issue it again after a restart.
    const receipt = store === undefined ? 0 : this.#clock.receipt;
    for (const member of this.options.members) {
      if (!answered.has(member)) this.mailbox.send(member, message, receipt);
    }
  }

  protected onHeartbeatRound(): void {
    for (const running of this.#running.values()) this.#repeat(running);
  }

  /** Retransmits once per heartbeat round. The operation times out only if it cannot have taken effect. */
  #repeat(running: Running): void {
    running.roundsLeft -= 1;
    const mayHaveEffect = running.store !== undefined && running.operation.kind === 'write';
    if (running.roundsLeft > 0 || mayHaveEffect) this.#ask(running);
    else this.#end(running, { ticket: running.ticket, refusal: 'no-quorum' });
  }

  #onFound(from: NodeId, { operation, cell }: Extract<Message, { type: 'found' }>): void {
    const running = this.#running.get(operation);
    if (running === undefined || running.store !== undefined || !this.#clock.see(cell.tag)) return;
    running.answered.set(from, cell);
    if (running.answered.size < this.#majority) return;
    const cells = [...running.answered.values()];
    const newest = cells.reduce((a, b) => (a.tag >= b.tag ? a : b));
    if (running.operation.kind === 'write') this.#write(running);
    else this.#read(running, newest, cells);
  }

  /**
   * Stores the operation's value under a new tag. The clock has seen every tag of the first phase, so the new tag is
   * above them all.
   */
  #write(running: Running): void {
    const tag = this.#clock.next();
    const { next, result } = running.operation.apply(UNSEEN, tag);
    this.#store(running, { tag, value: next?.value }, result);
  }

  #read(running: Running, { tag, value }: Cell, found: readonly Cell[]): void {
    const current = value && { version: tag, value };
    const { result } = running.operation.apply(current, tag);
    if (this.#fastReads && found.every((cell) => cell.tag === tag)) {
      this.#end(running, { ticket: running.ticket, result });
    } else {
      this.#store(running, { tag, value }, result);
    }
  }

  #store(running: Running, cell: Cell, result: unknown): void {
    running.store = cell;
    running.result = result;
    running.answered.clear();
    this.#ask(running);
  }

  #onStored(from: NodeId, { operation }: Extract<Message, { type: 'stored' }>): void {
    const running = this.#running.get(operation);
    if (running?.store === undefined) return;
    running.answered.set(from, running.store);
    if (running.answered.size < this.#majority) return;
    this.#end(running, { ticket: running.ticket, result: running.result });
  }

  #end(running: Running, outcome: RegisterOutcome): void {
    this.#running.delete(running.number);
    this.outcomes.push(outcome);
  }

  // ---- as a member that answers requests ----

  protected onMessage(from: NodeId, message: Message): void {
    switch (message.type) {
      case 'query': {
        const { cell, receipt } = this.cells.get(message.key);
        const told = message.tagOnly ? { tag: cell.tag, value: undefined } : cell;
        this.mailbox.send(from, { type: 'found', operation: message.operation, cell: told }, receipt);
        return;
      }
      case 'store': {
        if (!this.#clock.see(message.cell.tag)) return;
        const kept = this.cells.get(message.key);
        const isNewer = message.cell.tag > kept.cell.tag;
        const receipt = isNewer ? this.cells.set(message.key, message.cell) : kept.receipt;
        this.mailbox.send(from, { type: 'stored', operation: message.operation }, receipt);
        return;
      }
      case 'found':
        this.#onFound(from, message);
        return;
      case 'stored':
        this.#onStored(from, message);
        return;
    }
  }
}
