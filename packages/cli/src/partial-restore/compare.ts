/**
 * Merges the sorted keys of the backup with a scan of the cluster, and decides what becomes of each key. Stateless.
 *
 * 1. Large collections are compared by content, since each copy has its own id and pages.
 * 2. A void link in the cluster counts as a missing key. One in the backup is created, but replaces nothing.
 * 3. A key with a lease is never written: backups omit such keys, so they say nothing about it.
 * 4. With --overwrite, an equal value is rewritten if only one side has a TTL.
 * 5. A saved value that has expired is never written. The cluster's key of that name has been renewed since, so only
 *    --overwrite together with --delete removes it.
 */
import type { ScanResult, TtlResult } from '@kvorum/client';
import { ageOf, finishAll, hasExpired, storedValueOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { keyOfId, linkOf, pluralize } from '@kvorum/common/internal';
import { fromBytes, parseItems, SavedCollection, toBytes } from '@kvorum/redis/internal';
import { quote } from '../transfer/entry.ts';
import type { Job } from './job.ts';
import { IN_FLIGHT_MAX, nameOf, storedPrefixOf } from './job.ts';
import type { Decision, Write } from './plan.ts';
import type { SavedValue } from './saved-part.ts';

/** The weight of a collection in a batch. Its size is not known yet, and it is read a few pages at a time. */
const COLLECTION_BYTES = 64 * 1024;

/** A key of the cluster, with its stored value, which may be a link. */
type LiveEntry = Pick<ScanResult, 'key' | 'value' | 'version'>;

type Pair =
  | { readonly key: string; readonly saved: SavedValue; readonly live?: LiveEntry | undefined }
  | { readonly key: string; readonly saved?: undefined; readonly live: LiveEntry };

/** Yields the decisions in key order. */
export async function* compare(job: Job): AsyncGenerator<Decision[], void, undefined> {
  const elapsedMs = job.options.restartsTtls ? 0 : ageOf(job.backup, Date.now());
  const decide = ({ key, saved, live }: Pair): Promise<Decision> => {
    if (saved === undefined) return decideExtra(job, key, live);
    return hasExpired(saved.ttlMs, elapsedMs) ? decideExpired(job, key, live) : decideSaved(job, key, saved, live);
  };
  let compared = 0;
  for await (const pairs of inBatches(pairsOf(job))) {
    yield await finishAll(pairs.map(decide));
    compared += pairs.length;
    await job.progress.step(() => `compared ${pluralize(compared, 'key')}`);
  }
}

async function* inBatches(pairs: AsyncIterable<Pair>): AsyncGenerator<Pair[], void, undefined> {
  let batch: Pair[] = [];
  let bytes = 0;
  for await (const pair of pairs) {
    batch.push(pair);
    bytes += (pair.saved?.isLink ? COLLECTION_BYTES : 0) + (pair.live?.value.length ?? 0);
    if (batch.length < IN_FLIGHT_MAX.writes && bytes < IN_FLIGHT_MAX.bytes) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

async function* pairsOf({ options, part, target }: Job): AsyncGenerator<Pair, void, undefined> {
  const { client, timeoutMs, signal } = target;
  const savedKeys = part.keys();
  let next = await savedKeys.next();
  for await (const entry of client.scan({ prefix: storedPrefixOf(options), timeoutMs, signal })) {
    const live = { key: entry.key, value: storedValueOf(entry), version: entry.version };
    const key = fromBytes(live.key);
    for (; !next.done && next.value.key < key; next = await savedKeys.next()) yield next.value;
    if (!next.done && next.value.key === key) {
      yield { key, saved: next.value.saved, live };
      next = await savedKeys.next();
    } else yield { key, live };
  }
  for (; !next.done; next = await savedKeys.next()) yield next.value;
}

async function decideExtra(job: Job, key: string, live: LiveEntry): Promise<Decision> {
  if (!job.options.deletes) return { key, action: 'keep', reason: 'extra' };
  if ((await lifetimeOf(job, key))?.lease !== undefined) return { key, action: 'keep', reason: 'leased' };
  return { key, action: 'delete', version: live.version, head: await headOf(job, live) };
}

async function decideExpired(job: Job, key: string, live: LiveEntry | undefined): Promise<Decision> {
  const { overwrites, deletes } = job.options;
  if (live !== undefined && overwrites && deletes) return decideExtra(job, key, live);
  return { key, action: 'keep', reason: 'expired' };
}

async function decideSaved(job: Job, key: string, saved: SavedValue, live: LiveEntry | undefined): Promise<Decision> {
  const { options, part, target, progress } = job;
  let pages = 0;
  const onPage = (): Promise<void> => {
    pages += 1;
    return progress.step(() => `read ${pluralize(pages, 'page')} of ${quote(nameOf(key))}`);
  };
  const linked = saved.isLink && SavedCollection.unchecked(fromBytes(part.read(saved)), part.readPage);
  const collection = linked?.key === key ? linked : undefined;
  const pagedBytes = await collection?.measure(onPage);
  const isVoid = saved.isLink === true && collection === undefined && wasVoid(job, saved, linked);
  if (saved.isLink && pagedBytes === undefined && !isVoid) return { key, action: 'skip', reason: 'missing' };
  if (live === undefined) return { key, action: 'create', version: 0, saved, pagedBytes };

  // The head is read before the pages, so that its version shows any later edit.
  const head = await headOf(job, live);
  const isAbsent = !isVoid && linkOf(live.value) !== undefined && head === undefined;
  const isEqual = collection
    ? await collection.equals(target, live.value, onPage)
    : saved.length === live.value.length && part.read(saved).equals(live.value);
  if (!options.overwrites && !isAbsent) return { key, action: 'keep', reason: isEqual ? 'equal' : 'differs' };

  const lifetime = await lifetimeOf(job, key);
  if (lifetime?.lease !== undefined) return { key, action: 'skip', reason: 'leased' };
  const expiresAlike = (lifetime?.expiresInMs === undefined) === (saved.ttlMs === undefined);
  if (isEqual && (expiresAlike || isVoid)) return { key, action: 'keep', reason: 'equal' };
  if (isVoid) return { key, action: 'skip', reason: 'void' };
  return { key, action: isAbsent ? 'create' : 'overwrite', version: live.version, head, saved, pagedBytes };
}

/** Whether a saved link that owns no head had none in its cluster either. */
function wasVoid({ backup, part }: Job, saved: SavedValue, linked: SavedCollection | undefined): boolean {
  const head = part.readPage(fromBytes(keyOfId('attachment', linkOf(part.read(saved)) as string)));
  if (head === undefined) return backup.hasAllAttachments === true;
  // The head names another key. Unless both are of one instant, that may be a torn RENAME.
  return linked !== undefined && backup.kind === 'snapshot';
}

/** Reads the head of the key's large collection; undefined for another value or a void link. */
async function headOf({ target }: Job, live: LiveEntry): Promise<Write['head']> {
  const id = linkOf(live.value);
  if (id === undefined) return undefined;
  const key = keyOfId('attachment', id);
  const head = await target.client.get(key, { timeoutMs: target.timeoutMs });
  if (head === undefined || parseItems(fromBytes(head.value))?.[0] !== fromBytes(live.key)) return undefined;
  return { key: fromBytes(key), version: head.version };
}

async function lifetimeOf({ target }: Job, key: string): Promise<TtlResult | undefined> {
  try {
    return await target.client.ttl(toBytes(key), { timeoutMs: target.timeoutMs });
  } catch (error) {
    // The register protocols have neither TTLs nor leases.
    if (error instanceof KvorumError && error.code === 'unsupported') return undefined;
    throw error;
  }
}
