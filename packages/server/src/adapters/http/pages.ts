/** The read-only HTTP pages for operators and monitoring: the probes, /status and /metrics. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Credential } from '@kvorum/common';
import type { Refusal } from './origin-check.ts';
import type { Check, ProbeSources } from './probes.ts';
import { answerProbe } from './probes.ts';

export interface PageSources extends ProbeSources {
  status(caller: Credential): Record<string, unknown>;
  /** Returns the metrics in the text format of Prometheus. */
  metrics(caller: Credential): string;
}

const JSON_TYPE = 'application/json';
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
/** The paths of the health probes, which need no credentials. Every other page needs the right to monitor. */
const probes = ['/livez', '/readyz', '/servingz', '/healthz'];
const paths = [...probes, '/status', '/metrics'];

interface Page {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

/**
 * Answers a request for one of the node's pages. `checkMonitor` returns the caller, or a refusal if it may not monitor
 * this node.
 */
export function answerHttp(
  request: IncomingMessage,
  response: ServerResponse,
  sources: PageSources,
  checkMonitor: () => Refusal | Credential,
): void {
  const [asked = '/', query = ''] = (request.url ?? '/').split('?');
  // HAProxy's health check is `OPTIONS /` unless it is given a path.
  const path = asked === '/' && (request.method === 'OPTIONS' || request.method === 'HEAD') ? '/servingz' : asked;
  if (!paths.includes(path)) {
    const known = `${paths.join(', ')}, the dashboard at /ui/ or the API at /v1/openapi.json`;
    send(response, errorPage(404, `there is nothing at ${path}; try ${known}`));
  } else if (request.method !== 'GET' && request.method !== 'HEAD' && request.method !== 'OPTIONS') {
    response.setHeader('allow', 'GET, HEAD');
    send(response, errorPage(405, `${path} answers GET only`));
  } else if (probes.includes(path)) {
    send(response, probeAt(path, new URLSearchParams(query).has('verbose'), sources));
  } else {
    const caller = checkMonitor();
    if ('status' in caller) sendError(response, caller.status, caller.reason);
    else if (path === '/status') send(response, jsonPage(200, sources.status(caller)));
    else send(response, { status: 200, type: METRICS_TYPE, body: sources.metrics(caller) });
  }
}

export function isPage(path: string): boolean {
  return paths.includes(path);
}

export function sendError(response: ServerResponse, status: number, reason: string): void {
  send(response, errorPage(status, reason));
}

function probeAt(path: string, verbose: boolean, sources: PageSources): Page {
  switch (path) {
    case '/livez':
      return probePage('live', sources.liveness(), verbose);
    case '/readyz':
      return probePage('ready', sources.readiness(), verbose);
    case '/servingz':
      return probePage('serving', sources.serving(), verbose);
    default:
      return probePage('healthy', sources.health(), verbose);
  }
}

function probePage(name: string, checks: readonly Check[], verbose: boolean): Page {
  const { status, body } = answerProbe(name, checks, verbose);
  return jsonPage(status, body);
}

function errorPage(status: number, error: string): Page {
  return jsonPage(status, { error });
}

function jsonPage(status: number, body: Record<string, unknown>): Page {
  return { status, type: JSON_TYPE, body: `${JSON.stringify(body)}\n` };
}

function send(response: ServerResponse, { status, type, body }: Page): void {
  response.writeHead(status, {
    'content-type': type,
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...(status === 401 && { 'www-authenticate': 'Bearer' }),
  });
  response.end(body);
}
