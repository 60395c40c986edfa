/**
 * The frames for one peer connection. A socket sends strictly in order, so bulk frames wait here while it is congested,
 * and a heartbeat can overtake them.
 *
 * State: the waiting frames. Invariants: ordinary frames leave in order; frames wait only while the socket owes a
 * `drain` event.
 */
import type { Writable } from 'node:stream';

/** The most bytes that may be in the socket's queue ahead of an urgent frame, besides one frame of any size. */
const SOCKET_BYTES_MAX = 256 * 1024;

export class PeerOutbox {
  readonly #stream: Writable;
  readonly #write: (frame: Uint8Array) => void;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;

  /** `write` writes a frame to `stream`. */
  constructor(stream: Writable, write: (frame: Uint8Array) => void) {
    this.#stream = stream;
    this.#write = write;
    stream.on('drain', () => this.#onDrain());
  }

  get backlogBytes(): number {
    return this.#waitingBytes + this.#stream.writableLength;
  }

  send(frame: Uint8Array): void {
    if (this.#waiting.length === 0 && !this.#isCongested()) return this.#write(frame);
    this.#waiting.push(frame);
    this.#waitingBytes += frame.length;
  }

  sendUrgent(frame: Uint8Array): void {
    this.#write(frame);
  }

  #isCongested(): boolean {
    return this.#stream.writableLength > SOCKET_BYTES_MAX && this.#stream.writableNeedDrain;
  }

  #onDrain(): void {
    while (this.#waiting.length > 0 && !this.#isCongested()) {
      const frame = this.#waiting.shift() as Uint8Array;
      this.#waitingBytes -= frame.length;
      this.#write(frame);
    }
  }
}
