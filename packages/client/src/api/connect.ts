/**
 * Creates clients: validates the options and constructs the network client.
 */
import { checkLocalPort, checkSeeds, checkTimeout, DEFAULT_TIMEOUT_MS } from './arguments.ts';
import type { Client, ConnectOptions } from './client.ts';
import { resolveCredentials } from './credentials.ts';
import { NetworkClient } from './network-client.ts';
import { parseToken } from './session-token.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';

/**
 * Connects to a cluster and fetches its layout.
 *
 * @returns A ready client. Call `close` when done, or declare it with `await using`.
 * @throws A `KvorumError`: `bad-request` for an invalid option, `unavailable` if no server answers within `timeoutMs`
 *   or TLS fails, `unauthenticated` if the servers refuse the credentials, `unsupported-version` if no seed speaks a
 *   compatible protocol version, `cancelled` if `signal` is aborted.
 */
export async function connect(options: ConnectOptions = {}): Promise<Client> {
  warnOfUnknownOptions.connect(options);
  const client = newClient(options);
  try {
    await client.ready({ signal: options.signal });
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Like {@link connect}, but returns at once; the first operation connects.
 *
 * @throws A `KvorumError` with the code `bad-request` for an invalid option.
 */
export function createClient(options: ConnectOptions = {}): Client {
  warnOfUnknownOptions.createClient(options);
  return newClient(options);
}

function newClient(options: ConnectOptions): Client {
  const timeoutMs = checkTimeout(options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const seeds = checkSeeds(options.servers);
  const schemes = new Set(seeds.flatMap(({ scheme }) => scheme ?? []));
  return new NetworkClient({
    servers: seeds.map(({ address }) => address),
    credentials: resolveCredentials(options, schemes, process.env),
    timeoutMs,
    localPort: checkLocalPort(options.localPort),
    after: options.after === undefined ? undefined : parseToken(options.after),
    giveUpRefusedMs: checkTimeout(options.giveUpRefusedMs ?? timeoutMs),
  });
}
