/**
 * The steps of a scan pass batches to each other, because an asynchronous generator costs more per item than most of
 * those steps do. Only the last step yields single items. Stateless.
 */
import { timeSlice } from '../../calls/boundary/time-slices.ts';

/** Consecutive items of a scan. */
export interface Batch<Item> {
  readonly items: readonly Item[];
  /** Renews the scan's cluster snapshot, if any, which could otherwise expire while a slow consumer has the batch. */
  readonly keepAlive: () => void;
}

/** Yields the converted items one by one. */
export async function* itemsOf<Item, Result>(
  batches: AsyncIterable<Batch<Item>>,
  convert: (item: Item) => Result,
): AsyncGenerator<Result, void, undefined> {
  for await (const { items, keepAlive } of batches)
    for (const item of items) {
      await timeSlice();
      keepAlive();
      yield convert(item);
    }
}
