/**
 * Creates clients: validates the options and constructs the network client.
 */
import { checkLocalPort, checkTimeout, DEFAULT_TIMEOUT_MS, serverAddresses } from './arguments.ts';
import type { Client, ConnectOptions } from './client.ts';
import { NetworkClient } from './network-client.ts';
import { parseToken } from './session-token.ts';
import { warnOfUnknownOptions } from './unknown-options.ts';

/** Connects to a cluster. Rejects with KvorumError 'unavailable' when no server answers in time. */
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

/** As {@link connect}, without waiting: the first operation connects. */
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
