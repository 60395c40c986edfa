/**
 * The cluster's `notify-keyspace-events`. It is a temporary key, so FLUSHALL ignores it, and only a writer without
 * prefixes can change it. Its value is the flags. If CONFIG SET has enabled events, a space and a cursor follow.
 *
 * Only expiry has events. The gateway joins commands into transactions, so it cannot name the command behind any other
 * change. Stateless.
 */
import type { Client } from '@kvorum/client';
import { transactionPartsOf } from '@kvorum/client/internal';
import { KvorumError } from '@kvorum/common';
import { KEYSPACE_EVENTS_KEY } from '@kvorum/common/internal';
import { RETRY_MS_MAX } from '../../limits.ts';
import type { OwnCluster } from '../cluster/own-cluster.ts';
import { ignoreOutage } from '../cluster/own-cluster.ts';

export interface EventSetting {
  /** Any of `x`, `e`, `K` and `E`, in that order. */
  readonly flags: string;
  /** The position of the expiry feed at the CONFIG SET. A gateway hears of the change later, and starts from there. */
  readonly cursor?: string | undefined;
}

const QUORUM_WAIT_MS = 2000;

export function enablesEvents(flags: string): boolean {
  return flags.includes('x') && /[KE]/.test(flags);
}

export function decodeEventSetting(stored: string): EventSetting {
  const [flags = '', cursor] = stored.split(' ');
  return { flags, cursor };
}

/** Without a quorum it asks any replica, because monitors send `CONFIG GET *` during outages too. */
export async function readEventFlags({ client }: OwnCluster): Promise<string> {
  const entry = await client.get(KEYSPACE_EVENTS_KEY, { timeoutMs: QUORUM_WAIT_MS }).catch((cause: unknown) => {
    ignoreOutage(cause);
    return client.get(KEYSPACE_EVENTS_KEY, { level: 'eventual' });
  });
  return decodeEventSetting(entry?.text ?? '').flags;
}

/** Takes the caller's client, so that the cluster checks the caller's rights. */
export async function writeEventFlags(client: Client, flags: string): Promise<void> {
  await client.put(KEYSPACE_EVENTS_KEY, enablesEvents(flags) ? `${flags} ${await currentCursor(client)}` : flags);
}

async function currentCursor(client: Client): Promise<string> {
  const signal = AbortSignal.timeout(RETRY_MS_MAX);
  const watch = transactionPartsOf(client).watchExpiries({ signal });
  try {
    await watch.ready;
    return watch.cursor as string;
  } catch (cause) {
    if (!signal.aborted) throw cause;
    throw new KvorumError('unavailable', 'enabling keyspace events needs a quorum in every partition', { cause });
  } finally {
    await watch.close();
  }
}
