/**
 * A connection's turn to send much input. Only a complete request can run and free its memory, so a few connections
 * are read at a time, and the others are paused. There are three kinds of slots:
 *
 * - `crowded`, while the gateway is short of memory. A slow sender loses the slot, and queues again.
 * - `large`, for the one large request that a gateway holds outside its other buffers. The input cannot outlast this
 *   slot, so a sender that stalls while others wait loses its connection.
 * - `long`, for a request with a long value, within the buffers. There are several, so one slow sender delays nobody.
 *   A stall is treated as in `large`. A request that outgrows the slot keeps it until it has the large one.
 *
 * State: the current slot, the sender's progress in it, and an outgrown slot.
 * Invariant: the current slot has a timer once it has started.
 */
import type { Gate, Slot } from '@kvorum/client/internal';
import type { Holder } from '@kvorum/common/internal';
import { STALL_MS_MAX } from './limits.ts';

type Kind = 'crowded' | 'long' | 'large';

const CHECK_INTERVAL_MS = { crowded: 1000, long: STALL_MS_MAX, large: STALL_MS_MAX };
/** The growth of a large request between two checks below which its sender counts as stalled. */
const PROGRESS_BYTES_MIN = 256 * 1024;

interface Sender {
  /** All bytes that have arrived on the connection. */
  receivedBytes(): number;
  isExecuting(): boolean;
  onStart(): void;
  /** Called whenever a large request has grown by `PROGRESS_BYTES_MIN`. */
  onProgress(): void;
  onStalled(): void;
}

export class InputSlot {
  readonly #gates: Readonly<Record<Kind, Gate>>;
  readonly #sender: Sender;
  #kind: Kind = 'crowded';
  #slot: Slot | undefined;
  #outgrown: Slot | undefined;
  #timer: NodeJS.Timeout | undefined;
  #checkedBytes = 0;
  #reportedBytes = 0;
  /** Whether the gateway has paused the sender since the last check, to execute its commands. */
  #hasExecuted = false;

  constructor(gates: Readonly<Record<Kind, Gate>>, sender: Sender) {
    this.#gates = gates;
    this.#sender = sender;
  }

  has(kind: Kind): boolean {
    return this.#kind === kind && this.#slot?.startMs !== undefined;
  }

  /** Asks for a slot in place of any of another kind, and returns whether the connection has it. */
  request(kind: Kind, holder: Holder): boolean {
    if (kind === 'large' && this.has('long')) {
      clearInterval(this.#timer);
      this.#outgrown = this.#slot;
      this.#slot = undefined;
    } else if (kind !== this.#kind) this.end();
    this.#kind = kind;
    this.#slot ??= this.#gates[kind].enter(holder, () => this.#start());
    if (kind !== 'crowded') this.#recordProgress();
    return this.has(kind);
  }

  /** Gives up the slot, or the place in its queue. With `kind`, a slot of another kind stays. */
  end(kind = this.#kind): void {
    if (this.#slot === undefined || kind !== this.#kind) return;
    clearInterval(this.#timer);
    this.#gates[kind].leave(this.#slot);
    this.#slot = undefined;
    this.#reportedBytes = 0;
    this.#leaveOutgrown();
  }

  #leaveOutgrown(): void {
    if (this.#outgrown !== undefined) this.#gates.long.leave(this.#outgrown);
    this.#outgrown = undefined;
  }

  #start(): void {
    this.#leaveOutgrown();
    this.#checkedBytes = this.#sender.receivedBytes();
    this.#hasExecuted = false;
    this.#timer = setInterval(() => {
      if (this.#kind !== 'crowded') this.#checkProgress();
      else if (!this.#sender.isExecuting()) this.end();
    }, CHECK_INTERVAL_MS[this.#kind]);
    queueMicrotask(() => this.#sender.onStart());
  }

  #recordProgress(): void {
    this.#hasExecuted ||= this.has(this.#kind) && this.#sender.isExecuting();
    if (this.#sender.receivedBytes() - this.#reportedBytes < PROGRESS_BYTES_MIN) return;
    this.#reportedBytes = this.#sender.receivedBytes();
    this.#sender.onProgress();
  }

  #checkProgress(): void {
    const bytes = this.#sender.receivedBytes();
    const isStalled = bytes - this.#checkedBytes < PROGRESS_BYTES_MIN && !this.#hasExecuted;
    this.#checkedBytes = bytes;
    this.#hasExecuted = this.#sender.isExecuting();
    if (isStalled && this.#gates[this.#kind].isAwaited) this.#sender.onStalled();
  }
}
