/** Stands in for the node's port: the web server listens nowhere, and gets the connections that passed the gate. */
import type { Server, Socket } from 'node:net';
import { EMBEDDED_ADDRESS } from '@kvorum/common/internal';
import type { PortClaim } from '../adapters/http/port-claim.ts';

export class SocketPort implements PortClaim {
  readonly host = EMBEDDED_ADDRESS.host;
  readonly port = EMBEDDED_ADDRESS.port;
  #server: Server | undefined;

  open(server: Server): Promise<void> {
    this.#server = server;
    return Promise.resolve();
  }

  /** Call it only after `open`. */
  accept(socket: Socket): void {
    this.#server?.emit('connection', socket);
  }
}
