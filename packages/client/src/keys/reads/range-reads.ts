/** `scan`, `keys` and `count`: validates their options and reads pages from every group, or from a cluster snapshot. */
import type { Answer, GroupId, Layout, Query, ScanDetail } from '@kvorum/common';
import { groupOfKey } from '@kvorum/common';
import type { OperationResult } from '../../core/index.ts';
import type { ClusterSnapshot } from '../../core/procedures/snapshot.ts';
import { openSnapshot } from '../../core/procedures/snapshot.ts';
import { checkLevel, checkLimit, keyRange, scanRange } from '../../calls/options/arguments.ts';
import { onAbort, toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type {
  CallOptions,
  GetResult,
  KeyResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  ServedBy,
} from '../../calls/key-value.ts';
import { storedResult, unexpected, withKeyText, withText } from '../../calls/boundary/results.ts';
import type { Batch } from './batch.ts';
import { itemsOf } from './batch.ts';
import type { AskForPage, Scanned } from './scan.ts';
import { countGroups, scanBatches } from './scan.ts';
import { runReads, wantsSnapshot } from './snapshot-reads.ts';
import { omissionOf } from '../../calls/options/omit-index-keys.ts';
import { KeyScope } from '../../calls/options/key-scope.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { Partition } from '../../partitions/partition.ts';

export function scanValues(scope: ClientScope, options: ScanOptions): AsyncGenerator<ScanResult, void, undefined> {
  return itemsOf(readBatches(scope, options, 'values'), (entry) => scanResultOf(entry, withText, scope.keyScope));
}

export function scanResultOf(
  { key, version, value, served, expiresInMs, lease }: Scanned,
  addText: typeof withText,
  keyScope = KeyScope.WHOLE,
): ScanResult {
  if (value === undefined) throw unexpected({ type: 'page without values' });
  const entry = { key: keyScope.localKey(key), value: new Uint8Array(value), version, served };
  const hasLifetime = (expiresInMs ?? lease) !== undefined;
  return withKeyText(addText(hasLifetime ? { ...entry, lifetime: { expiresInMs, lease } } : entry));
}

export function scanKeys(scope: ClientScope, options: ScanOptions): AsyncGenerator<KeyResult, void, undefined> {
  return itemsOf(readBatches(scope, options, 'keys'), ({ key, version, served }) =>
    withKeyText({ key: scope.keyScope.localKey(key), version, served }),
  );
}

export async function countKeys({ context, keyScope }: ClientScope, options: RangeOptions): Promise<number> {
  const wanted = {
    range: keyScope.range(keyRange(options)),
    reverse: false,
    limit: Infinity,
    omits: omissionOf(options),
  };
  const { partitions, ask, snapshot } = await sourceOf(context, options);
  try {
    return await countGroups(partitions, ask, wanted);
  } finally {
    snapshot?.release();
  }
}

/** Yields the entries with their stored keys. */
export async function* readBatches(
  { context, keyScope }: ClientScope,
  options: ScanOptions,
  detail: ScanDetail,
  likelyKeys?: number,
): AsyncGenerator<Batch<Scanned>, void, undefined> {
  const range = keyScope.range(scanRange(options));
  const wanted = {
    range,
    reverse: options.reverse === true,
    limit: checkLimit(options.limit),
    likelyKeys,
    omits: omissionOf(options),
  };
  const { partitions, ask, snapshot } = await sourceOf(context, options);
  const keepAlive = (): void => snapshot?.keepAlive();
  try {
    for await (const items of scanBatches(partitions, ask, wanted, detail)) {
      keepAlive();
      yield { items, keepAlive };
    }
  } finally {
    snapshot?.release();
  }
}

/** The answer to a query, with the node that served it. */
export type Answered<Type> = Omit<Extract<OperationResult, { type: Type }>, 'served'> & { readonly served: ServedBy };

export interface Source {
  /** The layout that `partitions` are from. */
  readonly layout: Layout;
  readonly partitions: readonly Partition[];
  readonly ask: AskForPage;
  /** Asks a group. `type` is that of the answer. The request keeps no process alive, and does not delay a close. */
  readonly query: <Type extends Answer['type']>(
    partition: Partition,
    query: Query,
    type: Type,
  ) => Promise<Answered<Type>>;
  readonly snapshot?: Pick<ClusterSnapshot, 'keepAlive' | 'release'> & {
    get(key: Uint8Array): Promise<GetResult | undefined>;
  };
}

export async function sourceOf(context: ClientContext, options: RangeOptions): Promise<Source> {
  if (wantsSnapshot(options)) return snapshotSource(context, options);
  const freshness = checkLevel(options);
  const layout = context.core.layout ?? (await context.ready(options));
  const query: Source['query'] = async (partition, asked, type) => {
    const reply = await partition.submit(context, asked, options, freshness);
    if (reply.type !== type) throw unexpected(reply);
    return answered(context, reply, partition.group, options);
  };
  const ask: AskForPage = (partition, asked) => query(partition, asked, 'page');
  return { layout, partitions: Partition.all(layout), ask, query };
}

async function snapshotSource(context: ClientContext, options: CallOptions): Promise<Source> {
  if (context.core.layout === undefined) await context.ready(options);
  const opening = openSnapshot(context.core, {
    isResumable: true,
    waitsBehindOwnPages: options.timeoutMs === undefined,
  });
  const snapshot = await runReads(context, opening, options);
  const { layout } = snapshot;
  const query: Source['query'] = async ({ group }, asked, type) => {
    const reading = snapshot.ask(group, asked, type);
    const reply = await toPromise(reading, options.signal, 'the read', context.timeoutOf(options));
    return answered(context, reply as OperationResult, group, options);
  };
  const ask: AskForPage = (partition, asked) => query(partition, asked, 'page');
  const get = async (key: Uint8Array): Promise<GetResult | undefined> => {
    const read = await toPromise(snapshot.get(key), options.signal, 'the read', context.timeoutOf(options));
    const reply = { ...read, type: 'value' } as const;
    return storedResult(reply, context.servedBy(reply, groupOfKey(layout, key), options));
  };
  // A consumer that has gone never resumes its scan. The reads in flight must first fail as cancelled.
  const removeListener = onAbort(options.signal, () => queueMicrotask(release));
  function release(): void {
    removeListener();
    snapshot.release();
  }
  const partitions = Partition.all(layout);
  return { layout, partitions, ask, query, snapshot: { get, keepAlive: () => snapshot.keepAlive(), release } };
}

function answered<Type>(
  context: ClientContext,
  reply: OperationResult,
  group: GroupId,
  options: CallOptions,
): Answered<Type> {
  return { ...(reply as Extract<OperationResult, { type: Type }>), served: context.servedBy(reply, group, options) };
}
