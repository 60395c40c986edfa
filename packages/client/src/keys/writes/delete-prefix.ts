/**
 * Deletes the keys under a prefix, batch by batch, in a few groups at a time.
 *
 * Each batch is first measured by a scan. A scan can pause in a long run of tombstones and `delete-range` cannot, so
 * the scan bounds the server's work; it also keeps groups without such keys out of the log. With few partitions, one
 * run of pages measures many batches, and a group has several of them in flight.
 *
 * Invariant: when the call settles, no batch is in flight, so the count that it reports is final.
 */
import type { KeyRange, Page, RangeDeleted } from '@kvorum/common';
import { DELETE_RANGE_KEYS_MAX, groupsOfPrefix, keysWith, KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { hasWholeTag, pagesIn, runFor, runPagesOf } from '@kvorum/common/internal';
import { badArgument, badRequest, rangeBytes } from '../../calls/options/arguments.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { Bytes, CallOptions } from '../../calls/key-value.ts';
import { resultIn, unexpected } from '../../calls/boundary/results.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from './prefix-deletion.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { addressesOf, heirsAfter } from '../../core/routing/addresses.ts';

const GROUPS_AT_ONCE = 8;

/** A range of one group's keys. */
type Stretch = KeyRange & { readonly address: GroupAddress };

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
  const queue = addressesOf(layout, groupsOfPrefix(layout, range.start)).map((address) => ({ address, ...range }));
  // The keys of one tag go in order under any layout. Without runs, every other request of a group is a scan.
  const batchesAtOnce = hasWholeTag(layout, range.start) ? 1 : Math.ceil(runPagesOf(layout) / 2);
  const errors: unknown[] = [];
  let deleted = 0;

  /** Runs the work on `count` workers, and waits for all of them. */
  const onWorkers = (count: number, work: () => Promise<void>) =>
    Promise.all(Array.from({ length: count }, () => work().catch((error: unknown) => errors.push(error))));
  /** After a split, the heirs take over the stretch. Throws any other error. */
  const passToHeirs = (error: unknown, stretch: Stretch): undefined => {
    for (const address of heirsAfter(error, stretch.address)) queue.push({ ...stretch, address });
  };
  const deleteBatch = async (batch: Stretch): Promise<void> => {
    for (let rest: Stretch | undefined = batch; rest !== undefined && errors.length === 0;) {
      const result: RangeDeleted | undefined = await deleteRange(context, rest, options).catch((error: unknown) =>
        passToHeirs(error, rest as Stretch),
      );
      if (result === undefined) return;
      deleted += result.count;
      if (result.count > 0) onProgress?.(deleted);
      rest = result.next && { ...rest, start: result.next };
    }
  };
  async function* batchesIn(stretch: Stretch): AsyncGenerator<Stretch, void, undefined> {
    for (let rest: Stretch | undefined = stretch; rest !== undefined && errors.length === 0;) {
      const pages: Page[] | undefined = await measure(context, rest, options).catch((error: unknown) =>
        passToHeirs(error, rest as Stretch),
      );
      if (pages === undefined) return;
      for (const { count, next } of pages) {
        if (count > 0) yield { ...(rest as Stretch), end: next ?? stretch.end };
        rest = next && { ...stretch, start: next };
      }
    }
  }

  await onWorkers(GROUPS_AT_ONCE, async () => {
    for (let stretch = queue.shift(); stretch !== undefined; stretch = queue.shift()) {
      const batches = batchesIn(stretch);
      await onWorkers(batchesAtOnce, async () => {
        for await (const batch of batches) await deleteBatch(batch);
      });
    }
  });
  if (errors.length > 0) throw interruption(errors, deleted);
  return { deleted };
}

/** Returns consecutive pages from the start of the stretch. Each of them counts the keys of one batch. */
async function measure(
  context: ClientContext,
  { address, start, end }: Stretch,
  options: CallOptions,
): Promise<Page[]> {
  const keysMax = DELETE_RANGE_KEYS_MAX;
  const scan = { type: 'scan', key: start, end, reverse: false, detail: 'count', keysMax, run: runFor() } as const;
  const { reply } = await context.submit(scan, options, undefined, address);
  if (reply.type !== 'page') throw unexpected(reply);
  return pagesIn(reply);
}

async function deleteRange(
  context: ClientContext,
  { address, start, end }: Stretch,
  options: CallOptions,
): Promise<RangeDeleted> {
  const { reply } = await context.submit({ type: 'delete-range', key: start, end }, options, undefined, address);
  const result = resultIn(reply);
  if (result.type !== 'range-deleted') throw unexpected(result);
  context.servedBy(reply, address.group, options);
  return result;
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
