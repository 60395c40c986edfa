/** Cuts a scan into batches, and works on several of them at once. Stateless. */

/** The keys of one batch. With two checks and two operations each, they fill one ordinary transaction. */
const BATCH_KEYS_MAX = 490;
/** The size of one batch's values. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
const BATCHES_IN_FLIGHT = 4;

interface Sized {
  readonly value: Uint8Array | undefined;
}

/** Yields the result of each batch, in the order of the scan. No work outlives the iteration. */
export async function* mapBatches<Item extends Sized, Result>(
  scan: AsyncIterable<Item>,
  work: (batch: Item[]) => Promise<Result>,
): AsyncGenerator<Result, void, undefined> {
  const inFlight: Promise<Result>[] = [];
  try {
    for await (const batch of batchesOf(scan)) {
      const result = work(batch);
      // The result is awaited in its turn, unless an earlier error ends the iteration.
      result.catch(() => undefined);
      inFlight.push(result);
      if (inFlight.length === BATCHES_IN_FLIGHT) yield await (inFlight.shift() as Promise<Result>);
    }
    for (const result of inFlight) yield await result;
  } finally {
    await Promise.allSettled(inFlight);
  }
}

export async function* batchesOf<Item extends Sized>(
  scan: AsyncIterable<Item>,
): AsyncGenerator<Item[], void, undefined> {
  let batch: Item[] = [];
  let bytes = 0;
  for await (const item of scan) {
    batch.push(item);
    bytes += item.value?.length ?? 0;
    if (batch.length < BATCH_KEYS_MAX && bytes < BATCH_BYTES_MAX) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
