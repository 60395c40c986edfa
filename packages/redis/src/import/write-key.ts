/**
 * Writes an imported value in the form that a gateway would give it. Stateless.
 *
 * 1. Pages that exceed one transaction first belong to a staging key, so the sweeper keeps them. That key lies in no database, and begins
 *    with the collection's name, so the same tokens and quotas apply.
 * 2. Each transaction checks the staging key and renews its TTL. The sweeper frees the pages when the key expires or a new import takes it.
 * 3. The last transaction writes the head and moves the link to the collection's key, as a RENAME does.
 */
import { createHash } from 'node:crypto';
import type { Client } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import type { Layout, Version } from '@kvorum/common';
import { clusterVersionOf, KEY_TTL_MS_MAX, KEY_TTL_MS_MIN, KvorumError } from '@kvorum/common';
import { hiddenKinds } from '@kvorum/common/internal';
import { encodeItems } from '../data/items.ts';
import { DATABASES, isValidName, keyOf } from '../data/names.ts';
import { headKeyOf, ownerKeyOf, PAGE_BYTES } from '../data/pages.ts';
import type { Link } from '../data/value.ts';
import { encodeLink } from '../data/value.ts';
import { largeCollectionIn, newIdBeside } from '../data/writes.ts';
import { NAME_BYTES_MAX } from '../limits.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { ignoreOutage } from '../services/own-cluster.ts';
import { buildPages } from './build-pages.ts';
import type { Content, Sorter } from './content.ts';
import { checkSize, LeftOut } from './content.ts';
import { storedDigest } from './stored-digest.ts';

const STAGING_SPACE = `${hiddenKinds.named}i`;
const STAGING_TTL_MS = 60_000;
/** The size at which a transaction of staged pages is committed. Each page counts `PAGE_BYTES` more, which bounds their number. */
const STAGED_BYTES_MAX = 512 * PAGE_BYTES;

interface Options {
  readonly client: Client;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly overwrite: boolean;
  readonly dryRun: boolean;
  readonly newSorter: () => Sorter;
}

interface Copy {
  readonly database: number;
  readonly name: string;
  readonly content: Content;
  readonly expiryMs: number;
  readonly onProgress: (pages: number) => void;
}

type Target = Awaited<ReturnType<typeof openTarget>>;
/** What the import did with a key. Only a dry run tells `replaced` from `written`. */
type Outcome = 'written' | 'replaced' | 'unchanged' | 'kept' | 'expired';

export async function openTarget(layout: Layout, options: Options) {
  const shape = {
    routing: layout.routing,
    partitions: layout.groups.length - 1,
    clusterVersion: clusterVersionOf(layout),
  };
  const kept = await transactionPartsOf(options.client).keptPrefixes(0, options.timeoutMs).catch(ignoreOutage);
  return { ...options, shape, keptPrefixes: kept?.map(fromBytes) ?? [] };
}

export async function writeKey(target: Target, copy: Copy): Promise<Outcome> {
  const { client, timeoutMs, signal, overwrite, dryRun } = target;
  const { database, name, content } = copy;
  if (database >= DATABASES) throw new LeftOut(`there are only databases 0 to ${DATABASES - 1}`);
  if (!isValidName(database, name)) throw new LeftOut('the name is empty, too long or reserved');
  const key = keyOf(database, name);
  const get = async (each: string): Promise<string> => {
    signal.throwIfAborted();
    return fromBytes((await client.get(toBytes(each), { timeoutMs }))?.value ?? new Uint8Array());
  };
  const found = overwrite && !dryRun ? undefined : await client.get(toBytes(key), { timeoutMs });
  if (found && overwrite) return 'replaced';
  const digest = found && (await storedDigest(key, fromBytes(found.value), get));
  if (digest !== undefined) return digest === content.digest ? 'unchanged' : 'kept';
  if (copy.expiryMs <= Date.now()) return 'expired';
  if (dryRun) return 'written';
  signal.throwIfAborted();
  const [{ whole }, expectedVersion] = [content, found?.version ?? 0];
  const hasHistory = database === 0 && target.keptPrefixes.some((prefix) => key.startsWith(prefix));
  if (whole === undefined || (!hasHistory && largeCollectionIn(whole)))
    return writePages(target, copy, key, expectedVersion);
  const options = { timeoutMs, ttlMs: ttlOf(copy) };
  if (overwrite) return client.put(toBytes(key), toBytes(whole), options).then(() => 'written');
  return (await client.cas(toBytes(key), { expectedVersion }, toBytes(whole), options)).applied ? 'written' : 'kept';
}

async function writePages(target: Target, copy: Copy, key: string, version: Version): Promise<Outcome> {
  const { client, timeoutMs, signal } = target;
  const id = newIdBeside(key, target.shape);
  const [link, record] = [
    toBytes(encodeLink({ id, type: copy.content.type as Link['type'] })),
    toBytes(ownerKeyOf(id)),
  ];
  const suffix = createHash('sha256').update(key).digest('binary').slice(0, 8);
  const staging = toBytes(`${STAGING_SPACE}${copy.name.slice(0, NAME_BYTES_MAX)}\0${suffix}`);
  const whileStaged = () => client.atomic().check(staging, { value: link });
  const byScore = target.newSorter();
  let [atomic, bytes, pages, isStaged] = [client.atomic(), 0, 0, false];
  async function commit(): Promise<boolean> {
    signal.throwIfAborted();
    const result = await atomic.commit({ timeoutMs });
    if (!result.applied && result.failed.some((check) => staging.equals(check.key)))
      throw new KvorumError('conflict', 'another import has taken over the collection, or this one was paused');
    return result.applied;
  }
  try {
    for await (const [page, text] of buildPages(id, key, copy.content, byScore)) {
      checkSize(text.length);
      if (bytes >= STAGED_BYTES_MAX) {
        atomic.put(staging, link, { ttlMs: STAGING_TTL_MS + Math.ceil(timeoutMs) }).put(record, staging);
        // A restore takes a link without a head for a loss.
        atomic.put(toBytes(headKeyOf(id)), toBytes(encodeItems([fromBytes(staging)])));
        await commit();
        [atomic, bytes, isStaged] = [whileStaged(), 0, true];
        copy.onProgress(pages);
      }
      atomic.put(toBytes(page), toBytes(text));
      bytes += PAGE_BYTES + text.length;
      pages += 1;
    }
    if (copy.expiryMs <= Date.now()) return 'expired';
    if (isStaged) atomic.delete(staging);
    if (!target.overwrite) atomic.check(toBytes(key), { version });
    atomic.put(toBytes(key), link, { ttlMs: ttlOf(copy) }).put(record, toBytes(key));
    return (await commit()) ? 'written' : 'kept';
  } finally {
    await byScore.close();
    if (isStaged) await whileStaged().delete(staging).commit({ timeoutMs }).catch(ignoreOutage);
  }
}

/** Returns the TTL to write, if any. As at the Redis port, a TTL that is too long for the cluster never ends. */
function ttlOf({ expiryMs }: Copy): number | undefined {
  const ttlMs = Math.max(KEY_TTL_MS_MIN, expiryMs - Date.now());
  return ttlMs > KEY_TTL_MS_MAX ? undefined : ttlMs;
}
