/**
 * A connection's slot for reading a large command while the gateway is short of memory. Only a complete command can run and free its
 * memory, so a few connections read at a time, and the others are paused.
 *
 * State: the slot. Invariant: a slot that has started has a timer, which ends it if the client is slow to send.
 */
import type { Gate, Slot } from '@kvorum/client/internal';
import type { Holder } from '@kvorum/common/internal';

const SEND_MS_MAX = 1000;

export class InputSlot {
  readonly #gate: Gate;
  readonly #onStart: () => void;
  readonly #isExecuting: () => boolean;
  #slot: Slot | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(gate: Gate, onStart: () => void, isExecuting: () => boolean) {
    this.#gate = gate;
    this.#onStart = onStart;
    this.#isExecuting = isExecuting;
  }

  /** Asks for the slot, and returns whether the connection has it. */
  request(holder: Holder): boolean {
    this.#slot ??= this.#gate.enter(holder, () => {
      this.#timer = setInterval(() => this.#isExecuting() || this.end(), SEND_MS_MAX);
      queueMicrotask(this.#onStart);
    });
    return this.#slot.startMs !== undefined;
  }

  end(): void {
    if (this.#slot === undefined) return;
    clearInterval(this.#timer);
    this.#gate.leave(this.#slot);
    this.#slot = undefined;
  }
}
