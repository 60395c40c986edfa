/**
 * Spares a batch a round trip for each key that read-ahead cannot guess, such as the ids that a program gives its jobs.
 * After a few such keys, the run assumes that the further ones are absent. The gateway then reads them all at once. The
 * outcome counts only if they really are absent; otherwise the batch runs again, without assumptions.
 *
 * State: the keys that were guessed or assumed in one run, and the number of its waits for other keys.
 */
import { isReadAhead, parseQuery } from '../../data/names.ts';

const WAITS_MAX = 8;

export class Assumptions {
  readonly keys: string[] = [];
  readonly #guessed = new Set<string>();
  readonly #keysMax: number;
  #waits = 0;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  covers(needs: readonly string[]): boolean {
    return this.#waits >= WAITS_MAX && this.#areUnforeseen(needs);
  }

  /** Assumes that the keys are absent. */
  add(needs: readonly string[]): void {
    for (const need of needs) this.keys.push(need);
  }

  /** Whether the run must end. A script that searches for a key that exists would otherwise go on without end. */
  get areTooMany(): boolean {
    return this.keys.length > this.#keysMax;
  }

  onWait(needs: readonly string[], guesses: readonly string[]): void {
    if (guesses.length === 0 && this.#areUnforeseen(needs)) this.#waits += 1;
    for (const guess of guesses) this.#guessed.add(guess);
  }

  #areUnforeseen(needs: readonly string[]): boolean {
    return needs.every((need) => isReadAhead(need) && parseQuery(need) === undefined && !this.#guessed.has(need));
  }
}
