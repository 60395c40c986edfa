/**
 * A row of the route table. The row alone drives routing, validation and the OpenAPI document, so they cannot disagree.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { CallOptions, Client } from '@kvorum/client';
import type { Idempotency } from '@kvorum/common';
import type { ClientAccount } from '@kvorum/common/internal';
import type { Parameter } from './parameters.ts';
import type { Reply } from './reply.ts';
import type { JsonSchema, Schema } from './schema.ts';

/** A GET route also answers HEAD. @internal */
export type Method = 'GET' | 'PUT' | 'POST' | 'DELETE';

/** @internal */
export type QuerySpec = Readonly<Record<string, Parameter<unknown>>>;

/** Every query parameter is optional. @internal */
export type QueryOf<Spec extends QuerySpec> = { readonly [Name in keyof Spec]?: ReturnType<Spec[Name]['parse']> };

/** @internal */
export interface ResponseSpec {
  readonly description: string;
  /**
   * Default: `application/json` if there is a schema, and otherwise no body. From status 400 on, the body is the common
   * error.
   */
  readonly contentType?: string;
  readonly schema?: JsonSchema;
  /** Descriptions by header name. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** One validated request. @internal */
export interface Call<Query = unknown, Body = unknown> {
  readonly request: IncomingMessage;
  /** Only a handler that streams writes to it. */
  readonly response: ServerResponse;
  /** The path's parameter, percent-decoded once. Empty if the path has none. */
  readonly name: Uint8Array;
  readonly query: Query;
  /** The parsed JSON body, if the route has a schema. */
  readonly body: Body;
  /** The body as it was sent. */
  readonly bytes: Uint8Array;
  /** Acts as the caller, until the handler's promise settles. Other requests share it. A public route has none. */
  readonly client: Client;
  /** What the caller's connection uses. */
  readonly account: ClientAccount;
  /** To be passed to the client. */
  readonly options: CallOptions & { readonly idempotency?: Idempotency };
  /** Aborts when the caller disconnects or the API closes. Created on first use, which is too slow for put and get. */
  readonly signal: AbortSignal;
}

/** @internal */
export interface Route<Spec extends QuerySpec = QuerySpec, Body = unknown> {
  readonly method: Method;
  /** With at most one parameter: `{id}` is one segment, and a final `{key*}` is the rest of the path. */
  readonly path: string;
  /** The operation's id in the OpenAPI document. */
  readonly id: string;
  readonly summary: string;
  readonly description?: string;
  /** Needs no token. Without `query`, it ignores the query string. */
  readonly isPublic?: boolean;
  /** The handler's answer comes from one write, which gets `options.idempotency`. Other writes refuse the header. */
  readonly takesIdempotencyKey?: boolean;
  /** Any other parameter is refused. One named `timeout` becomes `options.timeoutMs`. */
  readonly query?: Spec;
  /** Descriptions of the request headers that the handler reads, by name. */
  readonly headers?: Readonly<Record<string, string>>;
  /** A raw value, or JSON; the content type is ignored. Without it, a body is refused. */
  readonly body?: 'bytes' | Schema<Body>;
  /** How many requests a node runs at once, if each may need much memory. Further ones wait. */
  readonly concurrencyMax?: number;
  /** By status. The errors that any route may give are not listed. */
  readonly responses: Readonly<Record<number, ResponseSpec>>;
  /** A handler that streams returns undefined once the stream has ended. */
  handle(call: Call<QueryOf<Spec>, Body>): Promise<Reply | undefined> | Reply;
}

const idempotencyHeader = {
  'Idempotency-Key':
    'Any unique string. A retry with it gets the first response and changes nothing. It is forgotten after ten minutes, so stop retrying after five.',
};
const keyReused = {
  422: { description: 'idempotency-conflict: the Idempotency-Key was used for a different request.' },
};

/** Infers the types of the handler's query and body. @internal */
export function route<Spec extends QuerySpec = Record<never, never>, Body = undefined>(row: Route<Spec, Body>): Route {
  if (row.takesIdempotencyKey !== true) return row;
  return { ...row, headers: { ...row.headers, ...idempotencyHeader }, responses: { ...row.responses, ...keyReused } };
}
