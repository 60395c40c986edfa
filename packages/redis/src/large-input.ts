/**
 * A connection's slot for sending a large request. A gateway buffers one at a time, outside its other buffers, and pauses the other senders.
 *
 * State: the slot, and the size of the input at the last check. Invariant: a sender that stalls while others wait loses its connection.
 */
import type { Gate, Slot } from '@kvorum/client/internal';
import type { Holder } from '@kvorum/common/internal';
import { STALL_MS_MAX } from './limits.ts';

/** The growth of a request in `STALL_MS_MAX` below which its sender counts as stalled. */
const PROGRESS_BYTES_MIN = 256 * 1024;

interface Sender {
  inputBytes(): number;
  isExecuting(): boolean;
  onStart(): void;
  /** Called whenever the request has grown by `PROGRESS_BYTES_MIN`. */
  onProgress(): void;
  onStalled(): void;
}

export class LargeInput {
  readonly #gate: Gate;
  readonly #sender: Sender;
  #slot: Slot | undefined;
  #timer: NodeJS.Timeout | undefined;
  #checkedBytes = 0;
  #reportedBytes = 0;
  /** Whether the gateway has paused the sender since the last check, to execute its commands. */
  #hasExecuted = false;

  constructor(gate: Gate, sender: Sender) {
    this.#gate = gate;
    this.#sender = sender;
  }

  get hasSlot(): boolean {
    return this.#slot?.startMs !== undefined;
  }

  /** Asks for the slot, and returns whether the connection has it. */
  request(holder: Holder): boolean {
    this.#slot ??= this.#gate.enter(holder, () => {
      [this.#checkedBytes, this.#hasExecuted] = [this.#sender.inputBytes(), false];
      this.#timer = setInterval(() => this.#check(), STALL_MS_MAX);
      queueMicrotask(() => this.#sender.onStart());
    });
    this.#hasExecuted ||= this.hasSlot && this.#sender.isExecuting();
    if (this.#sender.inputBytes() - this.#reportedBytes >= PROGRESS_BYTES_MIN) {
      this.#reportedBytes = this.#sender.inputBytes();
      this.#sender.onProgress();
    }
    return this.hasSlot;
  }

  end(): void {
    if (this.#slot === undefined) return;
    clearInterval(this.#timer);
    this.#gate.leave(this.#slot);
    this.#slot = undefined;
    this.#reportedBytes = 0;
  }

  #check(): void {
    const bytes = this.#sender.inputBytes();
    const isStalled = bytes - this.#checkedBytes < PROGRESS_BYTES_MIN && !this.#hasExecuted;
    [this.#checkedBytes, this.#hasExecuted] = [bytes, this.#sender.isExecuting()];
    if (isStalled && this.#gate.isAwaited) this.#sender.onStalled();
  }
}
