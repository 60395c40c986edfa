/**
 * The replies that a connection has not sent yet. The socket gets them in small pieces, so that each `drain` shows that
 * the client reads.
 *
 * State: the unsent text. Invariant: text waits here only while the socket needs to drain.
 */
import type { Socket } from 'node:net';

const PIECE_BYTES = 256 * 1024;

export class Outbox {
  bytes = 0;
  readonly #socket: Socket;
  #texts: string[] = [];

  constructor(socket: Socket) {
    this.#socket = socket;
  }

  add(text: string): void {
    const last = this.#texts.at(-1);
    if (last !== undefined && last.length < PIECE_BYTES) this.#texts[this.#texts.length - 1] += text;
    else this.#texts.push(text);
    this.bytes += text.length;
    this.flush();
  }

  flush(): void {
    while (this.#texts[0] !== undefined && !this.#socket.writableNeedDrain) {
      const piece = this.#texts[0].slice(0, PIECE_BYTES);
      if (piece.length === this.#texts[0].length) this.#texts.shift();
      else this.#texts[0] = this.#texts[0].slice(PIECE_BYTES);
      this.bytes -= piece.length;
      this.#socket.write(piece, 'latin1');
    }
  }

  clear(): void {
    [this.#texts, this.bytes] = [[], 0];
  }
}
