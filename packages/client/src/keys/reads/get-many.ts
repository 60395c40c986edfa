/**
 * Implements `getMany`. Stateless.
 *
 * It begins with one `get` for each key, which the core batches by partition. If the caller wants one instant and these
 * reads do not already show one, core/procedures/snapshot-read.ts continues from them.
 */
import type { Layout } from '@kvorum/common';
import { METADATA_PROTOCOL } from '@kvorum/common';
import { readAtOnce, readHost } from '../../core/procedures/read-host.ts';
import type { KeyRead } from '../../core/procedures/snapshot-read.ts';
import { completeSnapshot, isSnapshot } from '../../core/procedures/snapshot-read.ts';
import { getResult } from '../../calls/boundary/results.ts';
import { withCallersKey } from '../../calls/boundary/scoped-boundary.ts';
import { requireLog } from '../../calls/current-layout.ts';
import type { Bytes, GetManyOptions, GetResult, ServedBy } from '../../calls/key-value.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { checkKeyList } from '../../calls/options/arguments.ts';
import { runReads, wantsSnapshot } from './snapshot-reads.ts';

interface FirstRead extends KeyRead {
  readonly found: GetResult | undefined;
  readonly served: ServedBy;
}

export async function getMany(
  scope: ClientScope,
  keys: readonly Bytes[],
  options: GetManyOptions,
): Promise<(GetResult | undefined)[]> {
  const { context } = scope;
  checkKeyList(keys);
  const isRequired = wantsSnapshot(options);
  const startMs = context.clock.monotonicMs();
  const first = await Promise.all(Array.from(keys, (key) => readFirst(scope, key, options)));
  if (first.length === 0) return [];
  const layout = context.core.layout as Layout;
  if (isRequired) requireLog(layout, 'snapshot reads');
  const wantsInstant = options.snapshot ?? (hasSnapshots(layout) && isLinearizable(options, first));
  if (!wantsInstant || isSnapshot(first)) return first.map(({ found }) => found);

  // Large values may have used up most of the default timeout, so only the caller's own covers all reads together.
  const elapsedMs = context.clock.monotonicMs() - startMs;
  const timeoutMs = options.timeoutMs === undefined ? undefined : Math.max(1, context.timeoutOf(options) - elapsedMs);
  const steps = completeSnapshot(readHost(context.core), first, (stored) => readAtOnce(context.core, stored));
  const reads = await runReads(context, steps, { signal: options.signal, timeoutMs });
  if (reads === first) return first.map(({ found }) => found);
  return reads.map(({ found, group, served }) => {
    const reply = { type: 'value', found, served } as const;
    return getResult(reply, context.servedBy(reply, group, options));
  });
}

function readFirst({ context, keyScope }: ClientScope, given: Bytes, options: GetManyOptions): Promise<FirstRead> {
  let key: Uint8Array;
  const read = context.call(
    () => {
      key = keyScope.key(given);
      return { type: 'get', key };
    },
    options,
    (reply, served) => ({ key, found: getResult(reply, served), group: served.group, served }),
    'get',
    given,
  );
  return withCallersKey(keyScope, given, read);
}

/** The protocols of the lab have no cluster snapshots, without which busy keys could starve the read. */
function hasSnapshots({ groups }: Layout): boolean {
  return groups.every(({ protocol }) => protocol === METADATA_PROTOCOL);
}

/** A fallback may have served a read at another level than the requested one. */
function isLinearizable({ level = 'linearizable' }: GetManyOptions, reads: readonly FirstRead[]): boolean {
  return level.startsWith('linearizable') && reads.every(({ served }) => served.level === 'linearizable');
}
