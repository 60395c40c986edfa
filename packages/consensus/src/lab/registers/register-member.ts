/**
 * The base class of the register protocols. It dispatches the inputs of a step, and collects the step's effects.
 *
 * State: the cells, and the messages and outcomes of the current step. Invariant: only members' messages are handled.
 */
import type { NodeId } from '@kvorum/common';
import type {
  RegisterEffects,
  RegisterInput,
  RegisterOperation,
  RegisterOptions,
  RegisterOutcome,
  RegisterTypes,
  ReplicatedRegisters,
} from '../replicated-registers.ts';
import { Cells } from './cells.ts';
import { Mailbox } from './mailbox.ts';

/** The previous value that a write is given, since it reads none. */
export const UNSEEN = undefined;

export abstract class RegisterMember<T extends RegisterTypes> implements ReplicatedRegisters<T> {
  protected readonly options: RegisterOptions<T>;
  protected readonly cells: Cells<T>;
  protected readonly mailbox: Mailbox<T['message']>;
  protected readonly outcomes: RegisterOutcome[] = [];

  protected constructor(options: RegisterOptions<T>, emptyCell: T['cell']) {
    this.options = options;
    this.cells = new Cells(emptyCell, options.recovered?.cells ?? []);
    this.mailbox = new Mailbox(options.self, (from, message) => this.onMessage(from, message));
  }

  get keys(): number {
    return this.cells.size;
  }

  step(inputs: readonly RegisterInput<T>[]): RegisterEffects<T> {
    for (const input of inputs) this.#take(input);
    this.endStep?.();
    return { persist: this.cells.takePersist(), ...this.mailbox.take(), outcomes: this.outcomes.splice(0) };
  }

  #take(input: RegisterInput<T>): void {
    switch (input.type) {
      case 'operation':
        this.serve(input.ticket, input.operation);
        return;
      case 'message':
        if (this.options.members.includes(input.from)) this.onMessage(input.from, input.message);
        return;
      case 'persisted':
        this.mailbox.onPersisted(input.receipt);
        this.onPersisted?.(input.receipt);
        return;
      case 'heartbeat-round':
        this.onHeartbeatRound(input.reached);
        return;
    }
  }

  protected abstract serve(ticket: number, operation: RegisterOperation): void;
  /** Handles a message from a member, which may be this one. */
  protected abstract onMessage(from: NodeId, message: T['message']): void;
  protected abstract onHeartbeatRound(reached: number): void;
  protected onPersisted?(receipt: number): void;
  /** Runs after the last input of a step. */
  protected endStep?(): void;
}
