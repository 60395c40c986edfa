/**
 * Who holds an embedded server open. A hold is a connection, so the kernel ends it with its process, and it needs no
 * heartbeat. The server inherits its first hold, which lasts until its starter has connected.
 *
 * State: the holds, with the options of their openers. Invariant: once the last hold has ended, no other is granted.
 */
import type { Socket } from 'node:net';
import type { HoldOptions } from '@kvorum/common/internal';

export class Holds {
  readonly #holds = new Map<Socket, HoldOptions>();
  readonly #onReleased: () => void;

  constructor(first: Socket, onReleased: () => void) {
    this.#onReleased = onReleased;
    this.#keep(
      first.on('error', () => first.destroy()),
      { redis: false },
    );
  }

  get areReleased(): boolean {
    return this.#holds.size === 0;
  }

  /** Whether one of the openers allows FLUSHALL. */
  get allowFlush(): boolean {
    return [...this.#holds.values()].some(({ redisAllowFlush }) => redisAllowFlush === true);
  }

  /** Returns false if the server is ending. */
  add(hold: Socket, options: HoldOptions): boolean {
    if (this.areReleased) return false;
    this.#keep(hold, options);
    return true;
  }

  #keep(hold: Socket, options: HoldOptions): void {
    this.#holds.set(hold, options);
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
