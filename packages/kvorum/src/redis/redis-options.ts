/** `redisOptions`: checks its arguments, finds the Redis port, and returns the options of ioredis for it. */
import type { Namespace } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import type { RedisEndpoint } from '@kvorum/client/internal';
import { refuseUnknownOptions } from '@kvorum/client/internal';
import type { OpenLocation } from '../open/open.ts';
import { open } from '../open/open.ts';
import type { RedisConnectionOptions } from './connection-options.ts';
import type { Ioredis } from './installed-ioredis.ts';
import { installedIoredis } from './installed-ioredis.ts';
import { ioredisOptions } from './ioredis-options.ts';

/** Options of {@link redisOptions}. */
export interface RedisUse {
  /**
   * The prefix that you give the library for its keys, as BullMQ's `prefix` or ioredis's `keyPrefix`. The Redis port
   * knows no namespaces, so a client or URL with a namespace requires a prefix that begins with that namespace.
   */
  readonly prefix?: string | undefined;
  /**
   * Gives every connection a worker's behavior: its commands wait through any outage, and are resent if their reply
   * was lost. BullMQ's `Worker` and `QueueEvents` get that behavior anyway. Default: false.
   */
  readonly worker?: boolean | undefined;
  /**
   * The module from `import * as ioredis from 'ioredis'`. A bundle that runs without that package in `node_modules`
   * needs it for a cluster. Default: the installed package.
   */
  readonly ioredis?: { readonly SentinelConnector: unknown } | undefined;
}

/** What every client and namespace has beside its public methods. */
type RedisSource = Namespace & { redisEndpoint(): Promise<RedisEndpoint> };

/**
 * Returns the options for `new Redis(options)` of ioredis 6.1, which are also a `connection` for BullMQ. They follow a
 * failover of a cluster, and a restart of a directory's server. A command whose reply was lost is rejected, not resent,
 * except for BullMQ's workers and other connections with `maxRetriesPerRequest: null`.
 *
 * @param source - A client, or any location that {@link open} takes. A directory's server runs until that client is
 *   closed. Given a directory's path, it runs until the process ends.
 * @returns Options that contain a password, so keep them out of logs.
 * @throws A `KvorumError`: `unsupported` if the cluster has no Redis port, or ioredis is too old or not found,
 *   `bad-request` for a namespace without a `prefix` inside it, `unauthenticated` for a secured cluster without a
 *   token, and the errors of {@link open}.
 * @example
 * ```ts
 * const connection = await redisOptions(db);
 * const queue = new Queue('mail', { connection });
 * const worker = new Worker('mail', send, { connection });
 * ```
 */
export async function redisOptions(
  source: Namespace | OpenLocation | undefined,
  options?: RedisUse,
): Promise<RedisConnectionOptions> {
  refuseUnknownOptions('redisOptions', options, { prefix: true, worker: true, ioredis: true });
  const { prefix = '', worker = false, ioredis = installedIoredis() } = options ?? {};
  if (typeof prefix !== 'string') throw new KvorumError('bad-request', 'the option prefix must be a string');
  if (typeof worker !== 'boolean') throw new KvorumError('bad-request', 'the option worker must be true or false');
  if (ioredis !== undefined && typeof ioredis?.SentinelConnector !== 'function')
    throw new KvorumError(
      'bad-request',
      `the option ioredis must be the module from "import * as ioredis from 'ioredis'"`,
    );
  const endpoint = await (isClient(source) ? endpointOf(source, prefix) : endpointAt(source as OpenLocation, prefix));
  return ioredisOptions(endpoint, worker, ioredis as Ioredis | undefined);
}

function isClient(source: unknown): source is RedisSource {
  return typeof (source as Partial<RedisSource> | undefined)?.redisEndpoint === 'function';
}

async function endpointAt(location: OpenLocation, prefix: string): Promise<RedisEndpoint> {
  // With a second argument, `open` takes no object for its options, and so never opens a temporary directory.
  const client = await open(location, {});
  let endpoint: RedisEndpoint | undefined;
  try {
    endpoint = await endpointOf(client as Namespace as RedisSource, prefix);
    return endpoint;
  } finally {
    // A directory's client holds and restarts the server. It lets the process exit.
    if (endpoint?.type !== 'directory') await client.close();
  }
}

/** The `keyPrefix` of ioredis cannot stand in for a namespace: it misses the keys that BullMQ's scripts compose. */
function endpointOf(client: RedisSource, prefix: string): Promise<RedisEndpoint> {
  if (prefix.startsWith(client.prefix)) return client.redisEndpoint();
  const example = JSON.stringify(`${client.prefix}bull`);
  throw new KvorumError(
    'bad-request',
    `the Redis port does not apply the namespace ${JSON.stringify(client.prefix)}; give a prefix that begins with it ` +
      `both to redisOptions() and to BullMQ, as in { prefix: ${example} }, or to ioredis as keyPrefix`,
  );
}
