/**
 * Links that can be cut or delayed. The servers advertise another loopback address, where a proxy in front of each
 * learns the caller from its handshake. A cut link drops data without closing the connection.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { HOST } from '../lib/processes.js';

export const PROXY_HOST = '127.0.1.1';

/** `isCut(a, b)` takes the indexes of two servers, and clients always pass. `roundTripMs` applies to every link. */
export async function startProxies(ports, isCut, roundTripMs = 0) {
  const later = (action) => (roundTripMs === 0 ? action() : setTimeout(action, roundTripMs / 2));
  const accept = (near, to) =>
    near.once('data', (head) => {
      const from = ports.indexOf(Number(/^x-kvorum-address: .*:(\d+)\r$/im.exec(head)?.[1]));
      const far = connect({ host: HOST, port: ports[to], noDelay: true });
      const carry = (source, target) => {
        source.on('data', (bytes) => (from >= 0 && isCut(from, to)) || later(() => target.write(bytes)));
        source.on('error', () => undefined).on('close', () => later(() => target.destroy()));
      };
      carry(near, far);
      carry(far, near);
      near.emit('data', head);
    });
  const listen = (port, to) => createServer({ noDelay: true }, (near) => accept(near, to)).listen(port, PROXY_HOST);
  await Promise.all(ports.map((port, to) => once(listen(port, to).unref(), 'listening')));
}
