/** Sends the WebSocket handshake of a client that lets the process exit when it has no work. */
import type { ClientRequest } from 'node:http';
import type { Socket } from 'node:net';
import type { KeepAlive } from './keep-alive.ts';
import { backgroundClock } from './system-clock.ts';

/** How long a host that drops packets can delay the exit. */
const IDLE_DIAL_MS = 1000;

export function sendUnreferenced(request: ClientRequest, keepAlive: KeepAlive): void {
  request.once('socket', (socket) => {
    // Node.js replaces the socket's handle for each address that it tries.
    socket.once('connect', () => socket.unref());
    abandonWhenIdle(socket, keepAlive);
  });
  request.end();
}

/** A TCP handshake keeps the process alive even if its socket is unreferenced. */
function abandonWhenIdle(socket: Socket, keepAlive: KeepAlive): void {
  backgroundClock.setTimer(IDLE_DIAL_MS, () => {
    if (!socket.connecting) return;
    if (keepAlive.isIdle) socket.destroy(Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' }));
    else abandonWhenIdle(socket, keepAlive);
  });
}
