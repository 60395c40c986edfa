/**
 * Chooses free ports on loopback for servers that start later.
 *
 * State: the ports that were chosen. Invariant: no port is chosen twice, even while its server is not listening.
 */
import type { AddressInfo } from 'node:net';
import { connect, createServer } from 'node:net';

export const HOST = '127.0.0.1';
export const PORT_MAX = 65535;

/** The system may offer a chosen port again, because it looks free. */
const ATTEMPTS_MAX = 10;

export class PortChooser {
  readonly #chosen = new Set<number>();

  /** Returns `port`, whether or not it is free, or any free port for 0. */
  async exactly(port: number): Promise<number> {
    if (port === 0) return this.any();
    this.#chosen.add(port);
    return port;
  }

  /** Returns the `count` ports from `first` if all of them are free. Otherwise, and for 0, returns any free ports. */
  async preferably(first: number, count: number): Promise<number[]> {
    const usual = Array.from({ length: count }, (_, index) => first + index);
    const isValid = first !== 0 && first + count - 1 <= PORT_MAX;
    if (isValid && !(await Promise.all(usual.map((port) => this.#choose(port)))).includes(undefined)) return usual;
    return Promise.all(usual.map(() => this.any()));
  }

  async any(): Promise<number> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const port = await this.#choose(0);
      if (port !== undefined) return port;
    }
    throw new Error(`no port of ${HOST} is free, or this process may not listen there`);
  }

  async #choose(wanted: number): Promise<number | undefined> {
    const port = await tryPort(wanted);
    if (port === undefined || this.#chosen.has(port)) return undefined;
    this.#chosen.add(port);
    return port;
  }
}

/**
 * Returns the port if it can be listened on. The probe leaves a closed connection on the port, in the state TIME_WAIT.
 * For a minute, Linux then gives the port only to a program that asks for it by number.
 */
function tryPort(wanted: number): Promise<number | undefined> {
  return new Promise((resolve) => {
    const server = createServer((accepted) => accepted.destroy());
    server.once('error', () => resolve(undefined));
    server.listen({ host: HOST, port: wanted, exclusive: true }, () => {
      const { port } = server.address() as AddressInfo;
      connect(port, HOST)
        .on('error', () => undefined)
        .on('close', () => server.close(() => resolve(port)))
        .resume();
    });
  });
}
