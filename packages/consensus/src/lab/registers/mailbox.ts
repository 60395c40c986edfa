/**
 * The outgoing messages of a register replica, including those to itself. A member takes part in its own operations
 * like any other member. A message to itself is a direct call, unless it has to wait for a disk write.
 *
 * State: the messages of this step, and the messages to itself that wait for a write. Invariant: a message that depends
 * on a write is delivered only after that write is on disk.
 */
import type { NodeId } from '@kvorum/common';
import type { Outgoing } from '../../replicated-log.ts';

export class Mailbox<M> {
  readonly #self: NodeId;
  readonly #deliver: (from: NodeId, message: M) => void;
  #send: Outgoing<M>[] = [];
  #sendAfterPersist: Outgoing<M>[] = [];
  #own: { readonly receipt: number; readonly message: M }[] = [];
  #persisted = 0;

  constructor(self: NodeId, deliver: (from: NodeId, message: M) => void) {
    this.#self = self;
    this.#deliver = deliver;
  }

  /**
   * Queues a message. `receipt` identifies the write, of this step or an earlier one, that must be on disk before the
   * message is sent.
   */
  send(to: NodeId, message: M, receipt = 0): void {
    const waits = receipt > this.#persisted;
    if (to !== this.#self) (waits ? this.#sendAfterPersist : this.#send).push({ to, message });
    else if (waits) this.#own.push({ receipt, message });
    else this.#deliver(to, message);
  }

  onPersisted(receipt: number): void {
    this.#persisted = receipt;
    const ready = this.#own.filter((own) => own.receipt <= receipt);
    this.#own = this.#own.filter((own) => own.receipt > receipt);
    for (const { message } of ready) this.#deliver(this.#self, message);
  }

  take(): { send: readonly Outgoing<M>[]; sendAfterPersist: readonly Outgoing<M>[] } {
    const taken = { send: this.#send, sendAfterPersist: this.#sendAfterPersist };
    this.#send = [];
    this.#sendAfterPersist = [];
    return taken;
  }
}
