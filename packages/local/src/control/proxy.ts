/**
 * Forwards a request to a live node, and streams the reply back. Host and Origin pass unchanged, so the node checks
 * them too.
 *
 * Invariants: only reads are retried at another node; a request ends when its node stops answering, so that neither a
 * poll nor an event stream hangs on a paused node.
 */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { request as httpRequest } from 'node:http';
import { pipeline } from 'node:stream';
import { directAgent } from '../direct-agent.ts';
import type { ServerProcess } from '../server-process.ts';
import type { LiveNode } from './live-node.ts';
import { TOKEN_HEADER } from './protocol.ts';
import { sendJson } from './send-json.ts';

const READ_ATTEMPTS = 3;
const RECHECK_MS = 500;
const NOT_FORWARDED = new Set(['connection', 'keep-alive', 'upgrade', TOKEN_HEADER]);

export async function proxy(request: IncomingMessage, response: ServerResponse, liveNode: LiveNode): Promise<void> {
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt += 1) {
    const server = await liveNode.find();
    if (server === undefined || response.destroyed) break;
    const reply = await forward(request, response, server, liveNode);
    if (reply !== undefined) {
      response.writeHead(reply.statusCode ?? 502, forwardable(reply.headers)).flushHeaders();
      pipeline(reply, response, () => undefined);
      return;
    }
    if (!isRead) {
      const error = `${server.name} stopped answering; the request may have been applied`;
      return sendJson(response, 504, { error, code: 'outcome-unknown', outcome: 'unknown' });
    }
  }
  const error = 'no node answers; restart or resume one';
  sendJson(response, 503, { error, code: 'unavailable', outcome: 'not-applied' });
}

/** Resolves with the head of the reply, or with undefined if the node fails before it. */
function forward(
  request: IncomingMessage,
  response: ServerResponse,
  server: ServerProcess,
  liveNode: LiveNode,
): Promise<IncomingMessage | undefined> {
  return new Promise((resolve) => {
    const options = { method: request.method, path: request.url, headers: forwardable(request.headers) };
    const upstream = httpRequest(`http://${server.address}`, { ...options, agent: directAgent }, resolve);
    const abort = (): void => void upstream.destroy();
    const recheck = setInterval(() => {
      void liveNode.find().then((live) => live === server || abort());
    }, RECHECK_MS);
    response.once('close', abort);
    upstream.on('error', () => resolve(undefined));
    upstream.once('close', () => {
      clearInterval(recheck);
      response.off('close', abort);
    });
    request.pipe(upstream);
  });
}

function forwardable(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !NOT_FORWARDED.has(name)));
}
