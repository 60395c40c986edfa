/**
 * The limit of the transport: servers that send each WebSocket message back, with `ws` and nothing else. A client has a connection to
 * each server, and sends every operation as a message of its own to a random one.
 */
import { once } from 'node:events';
import { WebSocket, WebSocketServer } from 'ws';
import { nodeLoad } from '../lib/driver.js';
import { HOST, startServers } from '../lib/processes.js';

if (process.argv[2] === '--serve') {
  const server = new WebSocketServer({ host: HOST, port: 0 }, () => process.send(server.address().port));
  server.on('connection', (socket) => socket.on('message', (message) => socket.send(message)));
}

export async function start({ nodes = 3 } = {}) {
  const stdio = ['ignore', 'ignore', 'inherit', 'ipc'];
  const servers = startServers(nodes, process.execPath, () => [import.meta.filename, '--serve'], { stdio });
  const ports = await Promise.all(servers.processes.map(async (child) => (await once(child, 'message'))[0]));
  return { ...servers, clients: [{ name: 'ws echo', command: nodeLoad('echo', ports) }] };
}

export async function connect(ports) {
  const links = await Promise.all(
    ports.map(async (port) => {
      const socket = new WebSocket(`ws://${HOST}:${port}`);
      const waiting = [];
      socket.on('message', () => waiting.shift()());
      await once(socket, 'open');
      return { socket, waiting };
    }),
  );
  const echo = (message) =>
    new Promise((resolve) => {
      const { socket, waiting } = links[Math.floor(Math.random() * links.length)];
      waiting.push(resolve);
      socket.send(message);
    });
  return {
    put: (_key, value) => echo(value),
    get: (key) => echo(key),
    close: () => links.forEach(({ socket }) => socket.terminate()),
  };
}
