/**
 * The directory that `kvorum security init` writes, and HTTPS requests that trust its CA.
 */
import { readFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { request } from 'node:https';
import path from 'node:path';
import type { TLSSocket } from 'node:tls';
import { HOST } from './platform.ts';
import { WAIT_MS_MAX } from './deadline.ts';
import { outputOf, Release } from './release.ts';

/** What a request presents: headers, and a client certificate in PEM. */
export interface Caller {
  /** Default: GET. */
  readonly method?: string;
  readonly headers?: Record<string, string>;
  readonly cert?: string;
  readonly key?: string;
}

export interface Answer {
  /** 101 for an accepted upgrade. */
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  /** The fingerprint of the server's certificate. */
  readonly fingerprint: string;
}

export const bearer = (token: string): Caller => ({ headers: { authorization: `Bearer ${token}` } });

export class SecurityDirectory {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  init(...flags: string[]): Promise<string> {
    return this.run('init', '--hosts', HOST, ...flags);
  }

  /** Runs a subcommand of `kvorum security` on the directory. */
  run(command: string, ...flags: string[]): Promise<string> {
    return outputOf(Release.current.kvorum('security', command, this.#directory, ...flags));
  }

  file(...names: string[]): string {
    return path.join(this.#directory, ...names);
  }

  read(...names: string[]): string {
    return readFileSync(this.file(...names), 'utf8');
  }

  get adminToken(): string {
    return this.read('admin.token').trim();
  }

  get adminFlags(): string[] {
    return ['--ca-file', this.file('ca.crt'), '--token-file', this.file('admin.token')];
  }

  get nodeCertificate(): Caller {
    return { cert: this.read(HOST, 'node.crt'), key: this.read(HOST, 'node.key') };
  }

  /** One request on a connection of its own. The server's certificate is verified. */
  https(port: number, route: string, caller: Caller = {}): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const options = { host: HOST, port, path: route, ca: this.read('ca.crt'), agent: false, ...caller };
      const sent = request({ ...options, signal: AbortSignal.timeout(WAIT_MS_MAX) }, (response) => {
        const { fingerprint256: fingerprint } = (response.socket as TLSSocket).getPeerCertificate();
        const { statusCode: status = 0, headers } = response;
        response.toArray().then((chunks) => resolve({ status, headers, body: chunks.join(''), fingerprint }), reject);
      });
      sent.on('upgrade', ({ headers }, socket) => {
        socket.destroy();
        resolve({ status: 101, headers, body: '', fingerprint: '' });
      });
      sent.on('error', reject).end();
    });
  }
}
