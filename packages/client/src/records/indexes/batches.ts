/** Cuts a scan into batches. Stateless. */

/** The keys of one batch. With two checks and two operations each, they fill one ordinary transaction. */
const BATCH_KEYS_MAX = 490;
/** The size of one batch's values. */
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
export const BATCHES_IN_FLIGHT = 4;

interface Sized {
  readonly value: Uint8Array | undefined;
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
