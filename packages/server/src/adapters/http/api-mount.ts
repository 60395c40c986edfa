/**
 * Where the HTTP API and the dashboard attach to the web server. Their code is loaded by the first request, so a node that gets none
 * pays nothing for them.
 *
 * State: the API, once it is loading. Invariants: requests reach the API in the order of their arrival; a failure to load
 * fails only the requests that wait for it.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Credential } from '@kvorum/common';
import type { Refusal } from './origin-check.ts';

export interface Api {
  /** With `refusal`, that is the answer. */
  serve(request: IncomingMessage, response: ServerResponse, refusal?: Refusal): void;
  close(graceMs: number): Promise<void>;
}

/** Authenticates a request, and counts its connection as a client's. */
export type Admit = (request: IncomingMessage) => Credential | Refusal;

const API_PATH = /^\/(?:v1|ui)(?:[/?]|$)/;
const NOT_LOADED = {
  error: 'this node cannot load its HTTP API; see its log, or use another node',
  code: 'unavailable',
  outcome: 'not-applied',
};

export function isApiRequest({ url = '', headers }: IncomingMessage): boolean {
  // A browser that asks for / is redirected to the dashboard.
  return API_PATH.test(url) || (/^\/(?:\?|$)/.test(url) && headers.accept?.includes('text/html') === true);
}

export class ApiMount implements Api {
  readonly #load: () => Promise<Api>;
  #loading: Promise<Api> | undefined;
  #api: Api | undefined;

  constructor(load: () => Promise<Api>) {
    this.#load = load;
  }

  serve(request: IncomingMessage, response: ServerResponse, refusal?: Refusal): void {
    if (this.#api !== undefined) return this.#api.serve(request, response, refusal);
    this.#loading ??= this.#load().then((api) => (this.#api = api));
    this.#loading.then(
      (api) => api.serve(request, response, refusal),
      () => {
        this.#loading = undefined;
        response.writeHead(503, { 'content-type': 'application/json', 'retry-after': '1', connection: 'close' });
        response.end(`${JSON.stringify(NOT_LOADED)}\n`);
      },
    );
  }

  async close(graceMs: number): Promise<void> {
    const api = await this.#loading?.catch(() => undefined);
    await api?.close(graceMs);
  }
}
