/**
 * The replies that a connection has not sent yet. The socket gets them in small pieces, so that each `drain` shows that
 * the client reads.
 *
 * State: the texts, and how much of the first has been sent. Invariant: text waits here only while the socket needs to
 * drain.
 */
import type { Socket } from 'node:net';

const PIECE_BYTES = 256 * 1024;

export class Outbox {
  /** The bytes that the socket has not been given yet. */
  bytes = 0;
  /** When the socket last drained, or began to need that, by `performance.now()`. */
  progressMs = 0;
  readonly #socket: Socket;
  #texts: string[] = [];
  #sentBytes = 0;

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  /**
   * The memory of the replies. A text is freed only as a whole, and the socket copies what the system does not take at
   * once. A corked socket has not offered its bytes yet.
   */
  get heldBytes(): number {
    const socket = this.#socket;
    const isBackedUp = socket.writableNeedDrain && socket.writableCorked === 0;
    return this.bytes + this.#sentBytes + (isBackedUp ? socket.writableLength : 0);
  }

  add(text: string): void {
    const last = this.#texts.at(-1);
    if (last !== undefined && last.length < PIECE_BYTES) this.#texts[this.#texts.length - 1] += text;
    else this.#texts.push(text);
    this.bytes += text.length;
    if (!this.#socket.writableNeedDrain) this.flush();
  }

  /** Call it when the socket has drained. */
  flush(): void {
    while (this.#texts[0] !== undefined && !this.#socket.writableNeedDrain) {
      const piece = this.#texts[0].slice(this.#sentBytes, this.#sentBytes + PIECE_BYTES);
      this.#sentBytes += piece.length;
      if (this.#sentBytes === this.#texts[0].length) {
        this.#texts.shift();
        this.#sentBytes = 0;
      }
      this.bytes -= piece.length;
      this.#socket.write(piece, 'latin1');
    }
    if (this.#socket.writableNeedDrain) this.progressMs = performance.now();
  }

  clear(): void {
    [this.#texts, this.bytes, this.#sentBytes] = [[], 0, 0];
  }
}
