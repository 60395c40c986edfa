/**
 * The iterator of `watch.batches()`. It is a second view of its watch, and ends it.
 */
import type { Watch } from './watch.ts';

export function batchesOf<Event>(
  watch: Pick<Watch, 'close'>,
  next: () => Promise<IteratorResult<Event[], undefined>>,
): AsyncIterableIterator<Event[]> {
  const iterator: AsyncIterableIterator<Event[]> = {
    next,
    return: () => watch.close().then(() => ({ done: true, value: undefined })),
    [Symbol.asyncIterator]: () => iterator,
  };
  return iterator;
}
