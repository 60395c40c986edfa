/**
 * The limit of the transport: servers that send each WebSocket message back, with `ws` and nothing else. A client has a connection to
 * each server, and sends every operation as a message of its own to a random one.
 */
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { WebSocket, WebSocketServer } from 'ws';
import { startServer, stopServers } from '../processes.js';

const HOST = '127.0.0.1';

if (process.argv[2] === '--serve') {
  const server = new WebSocketServer({ host: HOST, port: 0 }, () => process.send(server.address().port));
  server.on('connection', (socket) => socket.on('message', (message) => socket.send(message)));
}

export async function start(_directory, { nodes }) {
  const processes = Array.from({ length: nodes }, () =>
    startServer(process.execPath, [fileURLToPath(import.meta.url), '--serve'], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    }),
  );
  const servers = await Promise.all(processes.map(async (child) => `${HOST}:${await portOf(child)}`));
  return {
    pids: processes.map(({ pid }) => pid),
    clients: [{ name: 'ws echo', module: 'echo', servers, operations: ['put', 'get'] }],
    stop: () => stopServers(processes),
  };
}

async function portOf(child) {
  const [port] = await once(child, 'message');
  return port;
}

export async function connect(servers) {
  const links = await Promise.all(
    servers.map(async (server) => {
      const socket = new WebSocket(`ws://${server}`);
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
