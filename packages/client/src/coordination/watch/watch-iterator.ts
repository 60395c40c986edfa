/**
 * The ways to end a watch: leaving a loop over its events or batches, or the scope of `await using`. Each closes the
 * watch.
 */
export abstract class WatchIterator {
  abstract close(): Promise<void>;

  return(): Promise<IteratorReturnResult<undefined>> {
    return this.close().then(() => ({ done: true, value: undefined }));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  protected batchesOf<Batch>(next: () => Promise<IteratorResult<Batch, undefined>>): AsyncIterableIterator<Batch> {
    const iterator = { next, return: () => this.return(), [Symbol.asyncIterator]: () => iterator };
    return iterator;
  }
}
