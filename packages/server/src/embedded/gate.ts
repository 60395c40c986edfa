/**
 * The only way into an embedded server, apart from its Redis port. It passes on a connection whose opener has proved
 * that it can read the run folder's secret. embedded-protocol.ts in `common` describes the exchange.
 *
 * State: the connections that have not proved that yet.
 */
import { createHmac, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo, Server, Socket } from 'node:net';
import { createConnection, createServer } from 'node:net';
import path from 'node:path';
import type { Access, Challenge, Proof, Request } from '@kvorum/common/internal';
import { ACCESS_FILE, LOOPBACK, provenText, readLine, sendLine, SERVER_SOCKET } from '@kvorum/common/internal';
import type { RunFolder } from '../adapters/storage/run-folder.ts';
import { isSameSecret, newSecret } from './secrets.ts';

/** Every user can connect to a fallback. Beyond this number, the oldest connection is closed. */
const UNPROVEN_MAX = 512;

export class Gate {
  readonly #secret = newSecret();
  readonly #directoryId: string;
  readonly #onRequest: (socket: Socket, request: Request) => void;
  readonly #unproven = new Set<Socket>();

  constructor(directoryId: string, onRequest: (socket: Socket, request: Request) => void) {
    this.#directoryId = directoryId;
    this.#onRequest = onRequest;
  }

  /** Listens, and then tells openers where. Resolves with the files that they need. */
  async open(folder: Pick<RunFolder, 'path' | 'listen'>): Promise<string[]> {
    const socket = folder.listen(this.#newServer(), SERVER_SOCKET);
    const hasSocket = socket !== undefined && (await isReachable(socket));
    const access: Access = { secret: this.#secret, ...(!hasSocket && { fallback: await this.#listenOutside() }) };
    const file = path.join(folder.path, ACCESS_FILE);
    writeFileSync(file, JSON.stringify(access), { mode: 0o600 });
    return hasSocket ? [file, path.join(folder.path, SERVER_SOCKET)] : [file];
  }

  async #listenOutside(): Promise<NonNullable<Access['fallback']>> {
    const server = this.#newServer();
    if (process.platform === 'win32') {
      const pipe = `\\\\.\\pipe\\kvorum-${randomUUID()}`;
      await once(server.listen(pipe), 'listening');
      return { path: pipe };
    }
    await once(server.listen(0, LOOPBACK), 'listening');
    return { port: (server.address() as AddressInfo).port };
  }

  /** The references decide how long the process lives. */
  #newServer(): Server {
    return createServer({ allowHalfOpen: true, noDelay: true }, (socket) => this.#accept(socket)).unref();
  }

  #accept(socket: Socket): void {
    const close = (): void => void socket.destroy();
    socket.on('error', close).on('end', close);
    const [oldest] = this.#unproven;
    if (oldest !== undefined && this.#unproven.size >= UNPROVEN_MAX) {
      this.#unproven.delete(oldest);
      oldest.destroy();
    }
    this.#unproven.add(socket);
    this.#authenticate(socket, (request) => {
      this.#unproven.delete(socket);
      if (request === undefined) close();
      else this.#onRequest(socket.off('end', close), request);
    });
  }

  #authenticate(socket: Socket, done: (request: Request | undefined) => void): void {
    readLine<Challenge>(socket, (first) => {
      if (typeof first?.challenge !== 'string') return done(undefined);
      const challenges = { opener: first.challenge, server: newSecret() };
      const proofOf = (prover: 'opener' | 'server'): string =>
        createHmac('sha256', this.#secret)
          .update(provenText(prover, this.#directoryId, challenges))
          .digest('hex');
      sendLine(socket, { challenge: challenges.server, proof: proofOf('server') } satisfies Challenge & Proof);
      readLine<Proof & Request>(socket, (second) => {
        const isProven = typeof second?.proof === 'string' && isSameSecret(second.proof, proofOf('opener'));
        done(isProven ? (second as Request) : undefined);
      });
    });
  }
}

/** Some file systems that a virtual machine shares with its host let a socket listen, but nobody connect. */
function isReachable(socket: string): Promise<boolean> {
  return new Promise((resolve) => {
    const probe = createConnection({ path: socket }, () => {
      probe.destroy();
      resolve(true);
    });
    probe.on('error', () => resolve(false));
  });
}
