/**
 * Who holds an embedded server open. A hold is a connection, so the kernel ends it with its process, and it needs no
 * heartbeat. The server inherits its first hold, which lasts until its starter has connected.
 *
 * State: the holds. Invariant: once the last hold has ended, no other is granted.
 */
import type { Socket } from 'node:net';

export class Holds {
  readonly #holds = new Set<Socket>();
  readonly #onReleased: () => void;

  constructor(first: Socket, onReleased: () => void) {
    this.#onReleased = onReleased;
    this.#keep(first.on('error', () => first.destroy()));
  }

  get areReleased(): boolean {
    return this.#holds.size === 0;
  }

  /** Returns false if the server is ending. */
  add(hold: Socket): boolean {
    if (this.areReleased) return false;
    this.#keep(hold);
    return true;
  }

  #keep(hold: Socket): void {
    this.#holds.add(hold);
    // An opener sends a line to release its hold, because a Windows pipe cannot be half closed.
    for (const event of ['data', 'end', 'close']) hold.on(event, () => this.#release(hold));
  }

  #release(hold: Socket): void {
    if (!this.#holds.delete(hold)) return;
    // The last connection closes with the process, so that its opener can wait for the exit.
    if (this.areReleased) this.#onReleased();
    else hold.destroy();
  }
}
