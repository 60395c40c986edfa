/**
 * The network between real servers: a proxy in front of each one, where the others reach it, and which knows from their
 * handshake who they are. A direction that is cut holds what comes until it is healed, as if packets were lost: neither
 * side is told. Clients are not held up.
 */
import type { Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import type { Cluster } from './cluster.ts';
import { HOST } from './platform.ts';

/** Where the others find the servers; the servers themselves listen at 127.0.0.1, at the same ports. */
const PROXY_HOST = '127.0.1.1';
/** For the command line of each server. */
export const behindLinks = ['--advertise', PROXY_HOST];

const HEAD_END = '\r\n\r\n';
const HEAD_BYTES_MAX = 16 * 1024;

/** From one place to another. */
type Direction = `${number}-${number}`;

export class Links {
  readonly #ports: readonly number[];
  readonly #cut = new Set<Direction>();
  /** Let what is held go on. */
  readonly #held = new Map<Direction, Set<() => void>>();

  private constructor(ports: readonly number[]) {
    this.#ports = ports;
  }

  static async between({ bench, ports }: Cluster): Promise<Links> {
    const links = new Links(ports);
    for (const [place, port] of ports.entries()) {
      const sockets = new Set<Socket>();
      const proxy = createServer((socket) => {
        sockets.add(socket.on('close', () => sockets.delete(socket)));
        links.#accept(socket, place);
      });
      await new Promise<void>((resolve) => proxy.listen(port, PROXY_HOST, resolve));
      bench.atEnd(() => {
        proxy.close();
        for (const socket of sockets) socket.destroy();
      });
    }
    return links;
  }

  /** Nothing of the one arrives at the other any more. */
  cutOneWay(from: number, to: number): void {
    this.#cut.add(`${from}-${to}`);
  }

  cut(a: number, b: number): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  isolate(place: number): void {
    for (const other of this.#ports.keys()) if (other !== place) this.cut(place, other);
  }

  heal(): void {
    this.#cut.clear();
    const held = [...this.#held.values()].flatMap((each) => [...each]);
    this.#held.clear();
    for (const goOn of held) goOn();
  }

  #accept(socket: Socket, to: number): void {
    let head = Buffer.alloc(0);
    const read = (part: Buffer): void => {
      head = Buffer.concat([head, part]);
      if (!head.includes(HEAD_END) && head.length < HEAD_BYTES_MAX) return;
      socket.off('data', read).pause();
      const port = /^x-kvorum-address: .*:(\d+)\r$/im.exec(head.toString('latin1'))?.[1];
      const from = this.#ports.indexOf(Number(port));
      const server = connect(this.#ports[to] as number, HOST);
      this.#carry(socket, server, `${from}-${to}`, head);
      this.#carry(server, socket, `${to}-${from}`);
    };
    socket.on('data', read).on('error', () => socket.destroy());
  }

  #carry(from: Socket, to: Socket, direction: Direction, first?: Buffer): void {
    const pass = (part: Buffer): void => {
      if (this.#cut.has(direction)) {
        from.pause();
        const held = this.#held.get(direction) ?? new Set();
        this.#held.set(
          direction,
          held.add(() => pass(part)),
        );
      } else if (to.write(part)) from.resume();
      else {
        from.pause();
        to.once('drain', () => from.resume());
      }
    };
    from.on('data', pass);
    from.on('close', () => to.destroy()).on('error', () => to.destroy());
    if (first === undefined) from.resume();
    else pass(first);
  }
}
