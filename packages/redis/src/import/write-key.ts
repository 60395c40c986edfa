/** Writes a value of a Redis server in the form that a gateway would give it. Stateless. */
import { asStored, transactionPartsOf } from '@kvorum/client/internal';
import type { Layout, Version } from '@kvorum/common';
import { KEY_TTL_MS_MAX, KEY_TTL_MS_MIN } from '@kvorum/common';
import { DATABASES, isValidName, keyOf } from '../data/names.ts';
import { largeCollectionIn } from '../data/writes.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { ignoreOutage } from '../services/cluster/own-cluster.ts';
import { buildPages } from './build-pages.ts';
import type { Content, Sorter } from './content.ts';
import { LeftOut } from './content.ts';
import { stagePages } from './stage-pages.ts';
import type { Outcome, Target } from './target.ts';
import { digestIn, shapeOf } from './target.ts';

interface Options extends Omit<Target, 'shape'> {
  readonly newSorter: () => Sorter;
}

interface Copy {
  readonly database: number;
  readonly name: string;
  readonly content: Content;
  readonly expiryMs: number;
  readonly onProgress: (pages: number) => void;
}

interface OpenTarget extends Options, Target {
  readonly keptPrefixes: readonly string[];
}

/** Ends the copy of a collection whose TTL ran out while its pages were written. */
class Expired extends Error {}

export async function openTarget(layout: Layout, options: Options): Promise<OpenTarget> {
  const kept = await transactionPartsOf(options.client).keptPrefixes(0, options.timeoutMs).catch(ignoreOutage);
  return { ...options, shape: shapeOf(layout), keptPrefixes: kept?.map(fromBytes) ?? [] };
}

export async function writeKey(target: OpenTarget, copy: Copy): Promise<Outcome | 'expired'> {
  const { client, timeoutMs, signal, overwrite, dryRun } = target;
  const { database, name, content } = copy;
  if (database >= DATABASES) throw new LeftOut(`there are only databases 0 to ${DATABASES - 1}`);
  if (!isValidName(database, name)) throw new LeftOut('the name is empty, too long or reserved');
  const key = keyOf(database, name);
  const found = overwrite && !dryRun ? undefined : await client.get(toBytes(key), asStored({ timeoutMs }));
  if (found && overwrite) return 'replaced';
  const digest = found && (await digestIn(target, key, found.value, 'server'));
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

async function writePages(target: OpenTarget, copy: Copy, key: string, version: Version): Promise<Outcome | 'expired'> {
  const { type, hasGroups, hasChunks } = copy.content;
  const byScore = target.newSorter();
  try {
    return await stagePages(target, {
      key,
      link: { type, isExtended: hasGroups || hasChunks },
      version,
      pagesFor: (id) => buildPages(id, key, copy.content, byScore),
      ttlMs: () => {
        if (copy.expiryMs <= Date.now()) throw new Expired();
        return ttlOf(copy);
      },
      onProgress: copy.onProgress,
    });
  } catch (error) {
    if (error instanceof Expired) return 'expired';
    throw error;
  } finally {
    await byScore.close();
  }
}

/** Returns the TTL to write, if any. As at the Redis port, a TTL that is too long for the cluster never ends. */
function ttlOf({ expiryMs }: Copy): number | undefined {
  const ttlMs = Math.max(KEY_TTL_MS_MIN, expiryMs - Date.now());
  return ttlMs > KEY_TTL_MS_MAX ? undefined : ttlMs;
}
