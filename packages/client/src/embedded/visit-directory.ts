/**
 * Gives Kvorum's commands a client of a directory. Unlike `open`, this never creates a store, and never finalizes one,
 * so the application's release can still open it.
 */
import { statfsSync } from 'node:fs';
import { constants } from 'node:os';
import { KvorumError } from '@kvorum/common';
import { EMBEDDED_ADDRESS, hideTokens, restrictionOf } from '@kvorum/common/internal';
import { SocketRefused } from '../adapters/dial-trouble.ts';
import type { Client, ConnectOptions } from '../client/client.ts';
import { settingsOf } from '../client/connect.ts';
import type { OpenTransport } from '../calls/connections/transport.ts';
import { webSocketTransport } from '../calls/connections/transport.ts';
import { ClientContext } from '../calls/context.ts';
import { NetworkClient } from '../client/network-client.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { wholeScope } from '../calls/client-scope.ts';
import type { Directory } from './directory.ts';
import { holdsStore, ownerToActAs } from './directory.ts';
import { embeddedClient } from './embedded-client.ts';
import { EmbeddedServer } from './embedded-server.ts';

/**
 * If the directory cannot be served, the client's calls fail with the cause, as they do for a server that is down. So a
 * command that needs no store still runs.
 */
export async function visitDirectory(path: string, options: ConnectOptions): Promise<Client> {
  const settings = settingsOf(options);
  try {
    const client = await embeddedClient(new EmbeddedServer(existingDirectory(path), { redis: false }), options);
    await awaitLeaders(client, options.signal);
    return client;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const context = new ClientContext({ servers: [EMBEDDED_ADDRESS], transport: failingWith(error), ...settings });
    return new NetworkClient(wholeScope(context));
  }
}

/** A server that has just started is still electing leaders, which a status would report as a fault. */
async function awaitLeaders(client: Client, signal: AbortSignal | undefined): Promise<void> {
  // A scan asks every partition. If it fails, the command finds the cause too.
  await client
    .keys({ limit: 1, signal })
    .next()
    .catch(() => undefined);
}

function existingDirectory(path: string): Directory {
  const shown = hideTokens(path);
  try {
    if (holdsStore(path)) return { path, isTemporary: false, user: ownerToActAs(path) };
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const restriction = code === 'EACCES' ? undefined : restrictionOf(error as Error, constants.errno, statfsSync);
    if (restriction !== undefined)
      throw badRequest(`${shown} cannot be read: ${restriction.cause}; ${restriction.remedy}`);
    throw badRequest(`${shown} cannot be read (${code}); run the command as the user who owns that directory`);
  }
  throw badRequest(
    `${shown} holds no store, and no command creates one; name the directory that your program passes to open(), ` +
      'or a server as kvorum://HOST:PORT',
  );
}

function failingWith(failure: KvorumError): OpenTransport {
  const openTransport = webSocketTransport({ openSocket: () => Promise.reject(new SocketRefused(failure.detail)) });
  return (onTrouble, dialMsMax) => ({
    ...openTransport(onTrouble, dialMsMax),
    trouble: () => ({ reason: failure.detail, refused: true, failure }),
  });
}
