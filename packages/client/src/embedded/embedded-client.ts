/** Creates the client of a directory's server. Its connections have no TLS and no token. */
import { EMBEDDED_ADDRESS } from '@kvorum/common/internal';
import type { KeepAlive } from '../adapters/keep-alive.ts';
import { cancelled, onAbort, throwIfAborted } from '../calls/boundary/bridge.ts';
import type { Client, ConnectOptions } from '../client/client.ts';
import { nameOf, settingsOf } from '../client/connect.ts';
import type { OpenTransport } from '../calls/connections/transport.ts';
import { webSocketTransport } from '../calls/connections/transport.ts';
import { ClientContext } from '../calls/context.ts';
import { NetworkClient } from '../client/network-client.ts';
import { checkSignal } from '../calls/options/arguments.ts';
import { wholeScope } from '../calls/client-scope.ts';
import type { EmbeddedServer } from './embedded-server.ts';

/** Checks the options, and acquires the server. Closing the client releases the server. */
export async function embeddedClient(
  server: EmbeddedServer,
  options: ConnectOptions,
  keepAlive?: KeepAlive,
): Promise<Client> {
  const settings = settingsOf(options);
  await acquire(server, checkSignal(options));
  const openSocket = () => server.connectClient(keepAlive !== undefined);
  const transport = releasing(server, webSocketTransport({ name: nameOf(options), keepAlive, openSocket }));
  return new NetworkClient(wholeScope(new ClientContext({ servers: [EMBEDDED_ADDRESS], transport, ...settings })));
}

function acquire(server: EmbeddedServer, signal: AbortSignal | undefined): Promise<void> {
  throwIfAborted(signal, 'opening');
  return new Promise((resolve, reject) => {
    const removeListener = onAbort(signal, () => {
      void server.release();
      reject(cancelled(signal, 'opening'));
    });
    server.acquire().finally(removeListener).then(resolve, reject);
  });
}

/** Ties the transport to the server, which it releases after the last connection. */
function releasing(server: EmbeddedServer, openTransport: OpenTransport): OpenTransport {
  return (onTrouble, dialMsMax) => {
    const transport = openTransport(onTrouble, dialMsMax);
    return {
      ...transport,
      serveRedis: () => server.serveRedis(),
      onRedisDatabase: (isDatabase1) => (server.usesDatabase1 = isDatabase1),
      closed: async (timeoutMs) => {
        await transport.closed(timeoutMs);
        const released = server.release();
        if (timeoutMs !== 0) await released;
      },
    };
  };
}
