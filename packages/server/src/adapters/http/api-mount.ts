/**
 * Where the HTTP API and the dashboard attach to the web server.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ClientConnection } from '../clients/connection-group.ts';
import type { Refusal } from './origin-check.ts';

export interface Api {
  /** Answers a request. If `refusal` is given, it is sent as the response. */
  serve(request: IncomingMessage, response: ServerResponse, refusal?: Refusal): void;
  close(graceMs: number): Promise<void>;
}

/** Authenticates a request, and counts its connection as a client's. */
export type Admit = (request: IncomingMessage) => ClientConnection | Refusal;

const API_PATH = /^\/(?:v1|ui)(?:[/?]|$)/;

export function isApiRequest({ url = '', headers }: IncomingMessage): boolean {
  // A browser that asks for / is redirected to the dashboard.
  return API_PATH.test(url) || (/^\/(?:\?|$)/.test(url) && headers.accept?.includes('text/html') === true);
}
