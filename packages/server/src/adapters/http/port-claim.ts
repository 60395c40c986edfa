/**
 * Claims the node's port before the storage opens. A given port is only tested, so that it refuses connections during
 * the start. A port that the system chooses is kept, so that a slow start can already log its address.
 *
 * State: the kept port, and the connections that wait on it.
 */
import type { AddressInfo, Server, Socket } from 'node:net';
import { createServer } from 'node:net';
import type { Address } from '@kvorum/common';

const BACKLOG = 4096;
/** Further connections are closed, so that they take no file descriptors from the recovery. */
const WAITING_MAX = 64;

export interface PortClaim extends Address {
  /** Makes the server listen on the port, and gives it the waiting connections. Rejects with the system's error. */
  open(server: Server): Promise<void>;
}

/** Rejects with the system's error if the port cannot be listened on. */
export async function claimPort(at: Address): Promise<PortClaim> {
  const waiting: Socket[] = [];
  const holder = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true }, (socket) => {
    waiting.push(socket.on('error', () => socket.destroy()));
  });
  holder.maxConnections = WAITING_MAX;
  await startListening(holder, at);
  if (at.port !== 0) {
    await new Promise((closed) => holder.close(closed));
    return { host: at.host, port: at.port, open: (server) => startListening(server, at) };
  }
  return {
    host: at.host,
    port: (holder.address() as AddressInfo).port,
    open: async (server) => {
      await startListening(server, holder);
      for (const socket of waiting.splice(0).filter(({ destroyed }) => !destroyed)) {
        server.emit('connection', socket);
        socket.resume();
      }
    },
  };
}

/**
 * Listens at an address, or takes over the port of another server. In a worker of `node:cluster`, as under PM2, the
 * port must be exclusive: the primary would share it among nodes, and strand a connection between two listens.
 */
export function startListening(server: Server, at: Address | Server): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject).once('listening', () => {
      server.off('error', reject);
      resolve();
    });
    if ('port' in at) server.listen({ host: at.host, port: at.port, backlog: BACKLOG, exclusive: true });
    else server.listen(at, BACKLOG);
  });
}
