/**
 * Implements the Random port with the operating system's generator. It fetches numbers in blocks, because each call is
 * expensive.
 */
import { randomFillSync } from 'node:crypto';
import type { Random } from '@kvorum/common';

const BLOCK_SIZE = 64;

/** The `Random` port, implemented with the operating system's secure generator. */
export class SystemRandom implements Random {
  readonly #block = new Uint32Array(BLOCK_SIZE);
  #used = BLOCK_SIZE;

  /** Returns a uniformly distributed unsigned 32-bit integer. */
  nextUint32(): number {
    if (this.#used === BLOCK_SIZE) {
      randomFillSync(this.#block);
      this.#used = 0;
    }
    const value = this.#block[this.#used] as number;
    this.#used += 1;
    return value;
  }
}
