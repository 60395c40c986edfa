/**
 * Writes that take effect in order, when the test calls `finish`; or at once, when it sets `immediate`; or by
 * themselves, when it gives them somebody to call back.
 */
export class Commits {
  readonly waiting: (() => void)[] = [];
  immediate = false;
  /** Calls back a little later, as a disk would: the `defer` of a clock. */
  later: ((finish: () => void) => void) | undefined;

  add(finish: () => void): void {
    if (this.immediate) {
      finish();
      return;
    }
    this.waiting.push(finish);
    this.later?.(() => this.finish());
  }

  /** The oldest one is done. */
  finish(): void {
    const next = this.waiting.shift();
    if (next === undefined) throw new Error('no commit is under way');
    next();
  }

  /** All are done, those that they lead to included. */
  finishAll(): void {
    for (let next = this.waiting.shift(); next !== undefined; next = this.waiting.shift()) next();
  }

  /** Power off: those under way are lost. */
  lose(): void {
    this.waiting.length = 0;
  }
}
