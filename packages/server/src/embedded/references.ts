/**
 * The references that keep an embedded server open. A reference is a connection, so the kernel ends it with its
 * process, and it needs no heartbeat. The server inherits its first reference, which lasts until its starter has
 * connected.
 *
 * State: the references, with the options of their openers. Invariant: once the last reference has ended, no other is
 * granted.
 */
import type { Socket } from 'node:net';
import type { ReferenceOptions } from '@kvorum/common/internal';

export class References {
  readonly #references = new Map<Socket, ReferenceOptions>();
  readonly #onReleased: () => void;

  constructor(first: Socket, onReleased: () => void) {
    this.#onReleased = onReleased;
    this.#keep(
      first.on('error', () => first.destroy()),
      { redis: false },
    );
  }

  get areReleased(): boolean {
    return this.#references.size === 0;
  }

  /** Whether one of the openers allows FLUSHALL. */
  get allowFlush(): boolean {
    return [...this.#references.values()].some(({ redisAllowFlush }) => redisAllowFlush === true);
  }

  /** Returns false if the server is ending. */
  add(reference: Socket, options: ReferenceOptions): boolean {
    if (this.areReleased) return false;
    this.#keep(reference, options);
    return true;
  }

  #keep(reference: Socket, options: ReferenceOptions): void {
    this.#references.set(reference, options);
    // An opener sends a line to release its reference, because a Windows pipe cannot be half closed.
    for (const event of ['data', 'end', 'close']) reference.on(event, () => this.#release(reference));
  }

  #release(reference: Socket): void {
    if (!this.#references.delete(reference)) return;
    // The last connection closes with the process, so that its opener can wait for the exit.
    if (this.areReleased) this.#onReleased();
    else reference.destroy();
  }
}
