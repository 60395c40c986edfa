/**
 * Deletes the keys under a prefix, batch by batch, in a few groups at a time.
 *
 * Each batch is first measured by a scan. A scan can pause in a long run of tombstones and `delete-range` cannot, so
 * the scan bounds the server's work; it also keeps groups without such keys out of the log. With few partitions, one
 * run of pages measures many batches, and a group has several of them in flight.
 *
 * Invariant: when the call settles, no batch is in flight, so the count that it reports is final.
 */
import type { KeyRange, RangeDeleted } from '@kvorum/common';
import { DELETE_RANGE_KEYS_MAX, groupsOfPrefix, keysWith, KvorumError } from '@kvorum/common';
import { hasWholeTag, pagesIn, runFor, runPagesOf } from '@kvorum/common/internal';
import { badArgument, badRequest, rangeBytes } from '../../calls/options/arguments.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { Bytes, CallOptions } from '../../calls/key-value.ts';
import { resultIn, unexpected } from '../../calls/boundary/results.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from './prefix-deletion.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { Partition } from '../../partitions/partition.ts';
import { walkPages } from '../../partitions/walk.ts';
import { writeEach } from '../../calls/boundary/bounded-writer.ts';

const GROUPS_AT_ONCE = 8;

/** A range of one partition's keys that a single command can delete. */
type Batch = KeyRange & { readonly partition: Partition };

export async function deletePrefix(
  { context, keyScope }: ClientScope,
  prefix: Bytes,
  options: DeletePrefixOptions,
): Promise<DeletePrefixResult> {
  const { all, onProgress } = options;
  const range = keyScope.range(keysWith(rangeBytes(prefix, 'the prefix')));
  if (prefix.length === 0 && all !== true)
    throw badRequest('the empty prefix deletes every key; pass { all: true } to confirm that');
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw badArgument('onProgress must be a function', onProgress);

  const layout = context.core.layout ?? (await context.ready(options));
  const partitions = Partition.all(layout, groupsOfPrefix(layout, range.start));
  // The keys of one tag go in order under any layout. Without runs, every other request of a group is a scan.
  const batchesAtOnce = hasWholeTag(layout, range.start) ? 1 : Math.ceil(runPagesOf(layout) / 2);
  const errors: unknown[] = [];
  let deleted = 0;

  /** The first error stops the work in all partitions. */
  const note = (error: unknown) => errors.push(error);
  const deleteBatch = async (batch: Batch): Promise<void> => {
    for await (const { count } of deleteRange(context, batch, options)) {
      deleted += count;
      if (count > 0) onProgress?.(deleted);
      if (errors.length > 0) return;
    }
  };
  async function* batchesIn(partition: Partition): AsyncGenerator<Batch, void, undefined> {
    for await (const { batches } of measure(context, partition, range, options)) {
      for (const batch of batches) if (errors.length === 0) yield batch;
      if (errors.length > 0) return;
    }
  }

  await writeEach(partitions, GROUPS_AT_ONCE, async (partition) => {
    if (errors.length > 0) return;
    await writeEach(batchesIn(partition), batchesAtOnce, (batch) => deleteBatch(batch).catch(note)).catch(note);
  });
  if (errors.length > 0) throw interruption(errors, deleted);
  return { deleted };
}

/** Yields the batches of each reply. Each of its pages counts the keys of one batch. */
function measure(
  context: ClientContext,
  first: Partition,
  { start, end }: KeyRange,
  options: CallOptions,
): AsyncIterable<{ readonly batches: Batch[] }> {
  return walkPages([first], async (partition, key: Uint8Array = start) => {
    const keysMax = DELETE_RANGE_KEYS_MAX;
    const scan = { type: 'scan', key, end, reverse: false, detail: 'count', keysMax, run: runFor() } as const;
    const pages = pagesIn(await partition.ask(context, scan, 'page', options));
    const batches = pages.flatMap(({ count, next }, at) =>
      count === 0 ? [] : { partition, start: pages[at - 1]?.next ?? key, end: next ?? end },
    );
    return { batches, next: pages.at(-1)?.next };
  });
}

function deleteRange(context: ClientContext, batch: Batch, options: CallOptions): AsyncIterable<RangeDeleted> {
  return walkPages([batch.partition], async (partition, key: Uint8Array = batch.start) => {
    const reply = await partition.submit(context, { type: 'delete-range', key, end: batch.end }, options);
    const result = resultIn(reply);
    if (result.type !== 'range-deleted') throw unexpected(result);
    context.servedBy(reply, partition.group, options);
    return result;
  });
}

/** The first error, with the progress so far. An exception of the caller's own callback passes unchanged. */
function interruption(errors: readonly unknown[], deleted: number): unknown {
  const [first] = errors;
  if (!(first instanceof KvorumError)) return first;
  const isUncertain = errors.some((error) => error instanceof KvorumError && error.outcome === 'unknown');
  if (deleted === 0 && !isUncertain) return first;
  const counted = `${isUncertain ? 'at least ' : ''}${deleted} ${deleted === 1 ? 'key was' : 'keys were'} deleted`;
  const progress = deleted === 0 ? 'some keys may have been deleted' : counted;
  const message = `${first.message}; ${progress}; a repeat deletes the rest, and any key written under the prefix since`;
  return new KvorumError(first.code, message, { cause: first.cause, outcome: 'unknown', reason: first.reason });
}
