/** Bounds what a partial restore has in flight, and so its memory and the delay that it causes for other clients. */

const BATCH_KEYS_MAX = 500;
const BATCH_BYTES_MAX = 1024 * 1024;

export async function* inBatches<Item>(
  items: AsyncIterable<Item>,
  bytesOf: (item: Item) => number,
): AsyncGenerator<Item[], void, undefined> {
  let batch: Item[] = [];
  let bytes = 0;
  for await (const item of items) {
    batch.push(item);
    bytes += bytesOf(item);
    if (batch.length < BATCH_KEYS_MAX && bytes < BATCH_BYTES_MAX) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/** Like `Promise.all`, but it rejects only when nothing is in flight any more. */
export async function finishAll<Result>(running: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(running);
  return Promise.all(running);
}
