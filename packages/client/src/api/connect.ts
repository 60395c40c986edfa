/**
 * Creates clients: validates the options and constructs the network client.
 */
import { checkLocalPort, checkTimeout, DEFAULT_TIMEOUT_MS, serverAddresses } from './arguments.ts';
import type { Client, ConnectOptions } from './client.ts';
import { NetworkClient } from './network-client.ts';
import { parseToken } from './session-token.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';

/**
 * Connects to a cluster and fetches its layout.
 *
 * @returns A ready client. Call `close` when done, or declare it with `await using`.
 * @throws A `KvorumError`: `bad-request` for an invalid option, `unavailable` if no server answers within `timeoutMs`,
 *   `unsupported-version` if no seed speaks a compatible protocol version, `cancelled` if `signal` is aborted.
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
  return new NetworkClient({
    servers: serverAddresses(options.servers),
    timeoutMs,
    localPort: checkLocalPort(options.localPort),
    after: options.after === undefined ? undefined : parseToken(options.after),
    giveUpRefusedMs: checkTimeout(options.giveUpRefusedMs ?? timeoutMs),
  });
}
