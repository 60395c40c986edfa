/** Runs asynchronous tasks one at a time, in the order they were submitted. */
export class Serial {
  #last: Promise<unknown> = Promise.resolve();

  /** Settles as the task does. A failed task does not stop later ones. */
  run<Result>(task: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(task);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Resolves once all tasks submitted so far have ended. */
  async drained(): Promise<void> {
    await this.#last;
  }
}
