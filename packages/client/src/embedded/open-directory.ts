/** Opens a directory for an application, for `open` of `kvorum/local`. */
import type { ReferenceOptions } from '@kvorum/common/internal';
import { REDIS_DATABASE_1_KEY } from '@kvorum/common/internal';
import { KeepAlive } from '../adapters/keep-alive.ts';
import { callError } from '../calls/boundary/call-error.ts';
import type { Client, ConnectOptions } from '../client/client.ts';
import type { Directory } from './directory.ts';
import { ownerToActAs } from './directory.ts';
import { embeddedClient } from './embedded-client.ts';
import { EmbeddedServer } from './embedded-server.ts';

/** The timeout of the application's calls may be too short for a server that has just started. */
const OPEN_TIMEOUT_MS = 30_000;

/** With `reference.redis`, the client has the property `redisUrl`. */
export async function openDirectory(
  directory: Directory,
  reference: ReferenceOptions,
  options: ConnectOptions,
): Promise<Client> {
  const server = new EmbeddedServer(
    { ...directory, user: ownerToActAs(directory.path), mayRunAsRoot: true },
    reference,
  );
  const { signal } = options;
  const patiently = { signal, timeoutMs: OPEN_TIMEOUT_MS };
  let client: Client | undefined;
  try {
    client = await embeddedClient(server, options, new KeepAlive());
    await client.ready({ signal });
    // The only node runs this release, so an upgrade is complete.
    if (!server.isFinalized) await client.cluster.finalize(patiently);
    if (reference.redis) server.usesDatabase1 = (await client.get(REDIS_DATABASE_1_KEY, patiently)) !== undefined;
  } catch (error) {
    await client?.close();
    throw callError(error, 'open');
  }
  // The property is not enumerable, so that a log of the client does not show the password.
  return reference.redis ? Object.defineProperty(client, 'redisUrl', { get: () => server.redisUrl }) : client;
}
