/**
 * Connects to a server that runs for as long as the client holds it, for `open` of `kvorum/local`.
 */
import type { Address } from '@kvorum/common';
import { KeepAlive } from '../adapters/keep-alive.ts';
import { cancelled, onAbort, throwIfAborted } from './calls/bridge.ts';
import { callError } from './calls/call-error.ts';
import type { Client, ConnectOptions } from './client.ts';
import { nameOf, settingsOf } from './connect.ts';
import type { OpenTransport } from './connections/transport.ts';
import { webSocketTransport } from './connections/transport.ts';
import { ClientContext } from './context.ts';
import { NetworkClient } from './network-client.ts';
import { checkSignal } from './options/arguments.ts';
import { wholeView } from './view.ts';

export interface HeldServer {
  /** Where the server listens now. Valid once `acquire` has resolved. */
  readonly address: Address;
  acquire(): Promise<void>;
  /** Resolves once the server has ended, or serves only others. Never rejects. */
  release(): Promise<void>;
}

/** Checks the options before it acquires the server. The connection has no TLS and no token. */
export async function connectEmbedded(server: HeldServer, options: ConnectOptions): Promise<Client> {
  let client: Client | undefined;
  try {
    const settings = settingsOf(options);
    const signal = checkSignal(options);
    await acquire(server, signal);
    const transport = following(server, webSocketTransport({ name: nameOf(options), keepAlive: new KeepAlive() }));
    const context = new ClientContext({ servers: [server.address], transport, ...settings });
    client = new NetworkClient(wholeView(context));
    await client.ready({ signal });
    return client;
  } catch (error) {
    await client?.close();
    throw callError(error, 'open');
  }
}

function acquire(server: HeldServer, signal: AbortSignal | undefined): Promise<void> {
  throwIfAborted(signal, 'opening');
  return new Promise((resolve, reject) => {
    const removeListener = onAbort(signal, () => {
      void server.release();
      reject(cancelled(signal, 'opening'));
    });
    server.acquire().finally(removeListener).then(resolve, reject);
  });
}

/** Dials the server's current address, whatever the layout says, and releases the server after the last connection. */
function following(server: HeldServer, openTransport: OpenTransport): OpenTransport {
  return (onTrouble, dialMsMax) => {
    const transport = openTransport(onTrouble, dialMsMax);
    const { dialer } = transport;
    return {
      ...transport,
      dialer: {
        dial: (_address, handlers) => dialer.dial(server.address, handlers),
        // The server relays to the nodes that have joined it.
        ...(dialer.dialVia && { dialVia: dialer.dialVia.bind(dialer) }),
      },
      trouble: () => transport.trouble(server.address),
      closed: async (timeoutMs) => {
        await transport.closed(timeoutMs);
        const released = server.release();
        if (timeoutMs !== 0) await released;
      },
    };
  };
}
