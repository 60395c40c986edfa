/** An HTTP proxy on loopback. It takes every host name for 127.0.0.1, so it reaches only the test's own servers. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, createServer, request as forward } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { onTestFinished } from 'vitest';

export class MockProxy {
  /** The method and host name of each request. */
  readonly requests: string[] = [];
  /** The credentials of the latest request, as "user:password". */
  login = '';
  url = '';
  /** A truthy result means that the fault has dealt with the request. */
  fault: ((socket: Socket) => unknown) | undefined;

  /** Starts a server for the running test. */
  static async start(): Promise<MockProxy> {
    const proxy = new MockProxy();
    const sockets: Socket[] = [];
    const server = createServer((request, response) => {
      const url = new URL(request.url!);
      if (!proxy.#admit(request, url)) return;
      const { method, headers } = request;
      const options = { hostname: '127.0.0.1', method, headers, agent: new Agent() };
      const upstream = forward(url, options, (reply) =>
        reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
      );
      request.pipe(upstream.on('error', () => response.destroy()));
    });
    server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
    server.on('connect', (request: IncomingMessage, socket: Socket) => {
      const url = new URL(`http://${request.url}`);
      if (!proxy.#admit(request, url)) return;
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      pipeline(socket, connect(Number(url.port), '127.0.0.1'), socket, () => undefined);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      server.close();
      for (const socket of sockets) socket.destroy();
    });
    proxy.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return proxy;
  }

  refuse(status: number): void {
    this.fault = (socket) => socket.end(`HTTP/1.1 ${status} Refused\r\ncontent-length: 0\r\n\r\n`);
  }

  #admit({ method, headers, socket }: IncomingMessage, { hostname }: URL): boolean {
    this.requests.push(`${method} ${hostname}`);
    this.login = Buffer.from(headers['proxy-authorization']?.replace('Basic ', '') ?? '', 'base64').toString();
    return !this.fault?.(socket);
  }
}
