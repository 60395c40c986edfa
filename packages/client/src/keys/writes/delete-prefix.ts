/**
 * Deletes the keys under a prefix, batch by batch, in a few groups at a time.
 *
 * Each batch is first measured by a scan. A scan can pause in a long run of tombstones and `delete-range` cannot, so
 * the scan bounds the server's work; it also keeps groups without such keys out of the log.
 *
 * Invariant: when the call settles, no batch is in flight, so the count that it reports is final.
 */
import type { KeyRange } from '@kvorum/common';
import { DELETE_RANGE_KEYS_MAX, groupsOfPrefix, keysWith, KvorumError } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import { badArgument, badRequest, checkOptions, rangeBytes } from '../../calls/options/arguments.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { Bytes, CallOptions } from '../../calls/key-value.ts';
import { resultIn, unexpected } from '../../calls/boundary/results.ts';
import type { DeletePrefixOptions, DeletePrefixResult } from './prefix-deletion.ts';
import { known, refuseUnknownOptions } from '../../calls/options/unknown-options.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { addressesOf, heirsAfter } from '../../core/routing/addresses.ts';

const GROUPS_AT_ONCE = 8;

export async function deletePrefix(
  { context, keyScope }: ClientScope,
  prefix: Bytes,
  options: DeletePrefixOptions,
): Promise<DeletePrefixResult> {
  if ('guard' in checkOptions(options))
    throw badRequest('deletePrefix cannot be guarded; delete the keys in a guarded transaction');
  refuseUnknownOptions('deletePrefix', options, { all: true, onProgress: true, ...known.call });
  const { all, onProgress } = options;
  const range = keyScope.range(keysWith(rangeBytes(prefix, 'the prefix')));
  if (prefix.length === 0 && all !== true)
    throw badRequest('the empty prefix deletes every key; pass { all: true } to confirm that');
  if (onProgress !== undefined && typeof onProgress !== 'function')
    throw badArgument('onProgress must be a function', onProgress);

  const layout = context.core.layout ?? (await context.ready(options));
  const queue = addressesOf(layout, groupsOfPrefix(layout, range.start)).map((address) => ({ address, ...range }));
  const errors: unknown[] = [];
  let deleted = 0;
  const work = async (): Promise<void> => {
    for (let rest = queue.shift(); rest !== undefined && errors.length === 0; rest = queue.shift()) {
      let batch: Batch;
      try {
        batch = await deleteBatch(context, rest, options);
      } catch (error) {
        for (const address of heirsAfter(error, rest.address)) queue.push({ ...rest, address });
        continue;
      }
      deleted += batch.count;
      if (batch.count > 0) onProgress?.(deleted);
      if (batch.next !== undefined) queue.unshift({ ...rest, start: batch.next });
    }
  };
  await Promise.all(Array.from({ length: GROUPS_AT_ONCE }, () => work().catch((error: unknown) => errors.push(error))));
  if (errors.length > 0) throw interruption(errors, deleted);
  return { deleted };
}

interface Batch {
  readonly count: number;
  /** The start of the next batch; undefined after the last one. */
  readonly next: Uint8Array | undefined;
}

async function deleteBatch(
  context: ClientContext,
  { address, start: key, end }: KeyRange & { readonly address: GroupAddress },
  options: CallOptions,
): Promise<Batch> {
  const scan = { type: 'scan', key, end, reverse: false, detail: 'count', keysMax: DELETE_RANGE_KEYS_MAX } as const;
  const { reply: page } = await context.submit(scan, options, undefined, address);
  if (page.type !== 'page') throw unexpected(page);
  if (page.count === 0) return page;
  const { reply } = await context.submit(
    { type: 'delete-range', key, end: page.next ?? end },
    options,
    undefined,
    address,
  );
  const result = resultIn(reply);
  if (result.type !== 'range-deleted') throw unexpected(result);
  context.servedBy(reply, address.group, options);
  return { count: result.count, next: result.next ?? page.next };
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
