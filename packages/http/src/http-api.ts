/**
 * Serves requests from the route table: route, authenticate, validate, read the body, run the handler, reply.
 *
 * State: the client pool, the memory budgets, and the requests in flight. Invariants: a handler runs only for a request
 * that is complete and valid; no body is read before its caller is authenticated; the requests of one connection run
 * one at a time.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { DEFAULT_TIMEOUT_MS } from '@kvorum/client';
import type { Caller, PooledClient } from '@kvorum/client/internal';
import { ClientPool, Gate } from '@kvorum/client/internal';
import type { Settings } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import { unlistedAccount } from '@kvorum/common/internal';
import { defaultLimits } from '@kvorum/common';
import { Downloads } from './downloads.ts';
import type { Refusal } from './errors.ts';
import { errorReply, isExpected, refusalError } from './errors.ts';
import { idempotencyOf } from './idempotency.ts';
import { refuseIgnoredHeaders } from './ignored-headers.ts';
import { parseQuery } from './parameters.ts';
import { parseJson } from './parse-json.ts';
import type { Reply } from './reply.ts';
import { RequestCall } from './request-call.ts';
import type { Route } from './route.ts';
import { Router } from './router.ts';
import { apiRoutes } from './routes/index.ts';
import { reconnectReply } from './routes/watch.ts';
import { hasBody, Uploads } from './uploads.ts';

/**
 * The spare slots for a token, an address and a name that run no request of a kind. They decrease, so that one token
 * cannot take them all.
 */
const SPARE_PLACES = [3, 2, 1];

/** @internal */
export interface HttpApiOptions {
  readonly settings: Settings;
  /** Served besides those under `/v1`. */
  readonly routes?: readonly Route[];
  authenticate(request: IncomingMessage): Caller | Refusal;
  /** `route` is undefined if the request matched none. */
  onAnswered?(route: Route | undefined, status: number): void;
  /** A handler threw an unexpected error. */
  onError(error: unknown): void;
}

const NO_QUERY = {};
/** The account of the callers of public routes, and of those that are refused. */
const STRANGER = unlistedAccount(['']);
const CLOSING: Refusal = { status: 503, reason: 'this node is shutting down; use another node' };

/** @internal */
export class HttpApi {
  readonly #options: HttpApiOptions;
  readonly #router: Router;
  readonly #pool: ClientPool;
  readonly #uploads: Uploads;
  readonly #downloads: Downloads;
  readonly #controllers = new Set<AbortController>();
  readonly #gates = new Map<Route, Gate>();
  #running = 0;
  #onDrained: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: HttpApiOptions) {
    const { limits, timings } = options.settings;
    this.#options = options;
    this.#router = new Router([...apiRoutes(options.settings), ...(options.routes ?? [])]);
    this.#pool = new ClientPool(limits.httpClientsMax, timings.httpIdleMs);
    this.#uploads = new Uploads(options.settings);
    this.#downloads = new Downloads(options.settings);
  }

  /** The listener of a server's `request` and `checkContinue` events. With `refusal`, that is the answer. */
  serve(request: IncomingMessage, response: ServerResponse, refusal?: Refusal): void {
    // A pipelined request gets the socket once the reply before it has been sent.
    if (response.socket === null) response.once('socket', () => void this.#serve(request, response, refusal));
    else void this.#serve(request, response, refusal);
  }

  /** Refuses new requests, aborts those that wait or stream, and gives the others `graceMs` to finish. */
  close(graceMs = 0): Promise<void> {
    this.#closing ??= this.#close(graceMs);
    return this.#closing;
  }

  async #close(graceMs: number): Promise<void> {
    for (const controller of this.#controllers) controller.abort();
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#onDrained = resolve;
        setTimeout(resolve, graceMs).unref();
      });
    }
    await this.#pool.close();
  }

  async #serve(request: IncomingMessage, response: ServerResponse, refusal: Refusal | undefined): Promise<void> {
    let route: Route | undefined;
    let pooled: PooledClient | undefined;
    let reply: Reply | undefined;
    let account = STRANGER;
    this.#running += 1;
    try {
      if (refusal !== undefined) throw refusalError(refusal);
      const { method = '', url = '' } = request;
      const mark = url.indexOf('?');
      const match = this.#router.find(method, mark < 0 ? url : url.slice(0, mark));
      if ('allow' in match)
        return this.#finish(response, account, undefined, { status: 204, headers: { allow: match.allow } });
      route = match.route;
      const caller = route.isPublic === true ? undefined : this.#options.authenticate(request);
      if (caller !== undefined && 'status' in caller) throw refusalError(caller);
      if (caller !== undefined) account = caller.account ?? unlistedAccount([caller.id]);
      account.requests += 1;
      const hasQuery = mark >= 0 && (caller !== undefined || route.query !== undefined);
      const query = hasQuery ? parseQuery(url.slice(mark + 1), route.query ?? NO_QUERY) : NO_QUERY;
      refuseIgnoredHeaders(route, request.headers, query);
      const call = new RequestCall(response, match.name, query, account, this.#controllers);
      if (hasBody(request))
        call.bytes = await this.#uploads.read(
          request,
          response,
          account,
          this.#bodyBytesMax(route),
          oversizeReason(route),
        );
      if (typeof route.body === 'object') call.body = route.body.parse(parseJson(call.bytes), 'body');
      const idempotency = idempotencyOf(route, call);
      if (idempotency !== undefined) call.options = { ...call.options, idempotency };
      if (this.#closing !== undefined) throw refusalError(CLOSING);
      pooled = caller && this.#pool.acquire(caller);
      call.callerClient = pooled?.client;
      reply = await this.#handle(route, call);
    } catch (error) {
      if (!isExpected(error) && !response.destroyed) this.#options.onError(error);
      if (response.headersSent) response.destroy();
      else reply = reconnectReply(request, error) ?? errorReply(error);
    }
    if (pooled !== undefined) this.#pool.release(pooled);
    this.#uploads.release(response);
    this.#finish(response, account, route, reply);
  }

  #finish(response: ServerResponse, account: ClientAccount, route: Route | undefined, reply: Reply | undefined): void {
    if (this.#closing !== undefined) response.shouldKeepAlive = false;
    if (reply !== undefined) this.#downloads.send(response.req, response, account, reply);
    if (response.headersSent) this.#options.onAnswered?.(route, response.statusCode);
    this.#running -= 1;
    if (this.#running === 0) this.#onDrained?.();
  }

  #handle(route: Route, call: RequestCall): ReturnType<Route['handle']> {
    if (route.concurrencyMax === undefined) return route.handle(call);
    const share = this.#options.settings.limits.httpListingsMax / defaultLimits.httpListingsMax;
    const gate =
      this.#gates.get(route) ??
      new Gate(Math.ceil(route.concurrencyMax * share), 'requests of this kind', SPARE_PLACES);
    this.#gates.set(route, gate);
    const waitMs = call.options.timeoutMs ?? DEFAULT_TIMEOUT_MS;
    return gate.run(call.account, waitMs, () => (call.response.destroyed ? undefined : route.handle(call)));
  }

  #bodyBytesMax({ body }: Route): number {
    const { valueBytesMax, httpJsonBytesMax } = this.#options.settings.limits;
    return body === undefined ? 0 : body === 'bytes' ? valueBytesMax : httpJsonBytesMax;
  }
}

/** The reason with which a route refuses a body that is too large. A raw body is a value. */
function oversizeReason({ body }: Route): 'value-size' | 'request-size' {
  return body === 'bytes' ? 'value-size' : 'request-size';
}
