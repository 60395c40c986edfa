/**
 * The calls that send one operation for each key: `get`, `put` and their like. For a plain client they bypass
 * `Boundary.run`: the context counts the call and names its error, without a second promise.
 */
import type { BasicCommand } from '@kvorum/common';
import type { Operation } from '../core/index.ts';
import { clientClosed } from '../core/steps/errors.ts';
import { rejectInCaller } from '../calls/boundary/call-error.ts';
import type { Boundary } from '../calls/boundary/calls.ts';
import { withinCall } from '../calls/boundary/calls.ts';
import type { Convert } from '../calls/boundary/results.ts';
import { getResult, storedResult } from '../calls/boundary/results.ts';
import { isTracing, traceCall } from '../calls/boundary/tracing.ts';
import type { ClientContext } from '../calls/context.ts';
import type { Bytes, GetManyOptions, GetOptions, GetResult, WriteOptions } from '../calls/key-value.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { known, refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import { getMany } from './reads/get-many.ts';
import { refuseInAttempt } from '../calls/boundary/enclosing-attempts.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import { isPlainWrite, writeWithOptions } from './writes/key-writes.ts';
import { wantsStored } from '../calls/boundary/large-redis-values.ts';

/** The default of a call's options, which needs no check. */
export const NO_OPTIONS = {};

const WRITE_OPTIONS = { ...known.write, ...known.internal };

type Send = <Result>(
  method: string,
  key: Bytes,
  create: () => Operation,
  options: GetOptions,
  convert: Convert<Result>,
) => Promise<Result>;

export class KeyCalls {
  readonly #scope: ClientScope;
  readonly #boundary: Boundary;
  /** Sends an operation as a call of the application. */
  readonly #call: Send;

  constructor(scope: ClientScope, boundary: Boundary) {
    const { context } = scope;
    this.#scope = scope;
    this.#boundary = boundary;
    const send = direct(context, boundary);
    if (boundary === withinCall) this.#call = send;
    else if (boundary === context.calls) this.#call = traced(send);
    else this.#call = inNamespace(context, boundary);
  }

  get(key: Bytes, options: GetOptions): Promise<GetResult | undefined> {
    try {
      if (options !== NO_OPTIONS) refuseUnknownOptions('get', options, known.get);
    } catch (error) {
      return this.#reject('get', key, error);
    }
    const convert = wantsStored(options) ? storedResult : getResult;
    return this.#call('get', key, () => ({ type: 'get', key: this.#scope.keyScope.key(key) }), options, convert);
  }

  /** The caller has passed the boundary. */
  getMany(keys: readonly Bytes[], options: GetManyOptions): Promise<(GetResult | undefined)[]> {
    refuseUnknownOptions('getMany', options, known.getMany);
    const isList: boolean = Array.isArray(keys);
    if (!isList) throw badRequest('getMany takes an array of keys');
    return getMany(this.#scope, keys, options);
  }

  write<Result>(
    method: 'put' | 'cas' | 'add' | 'delete',
    key: Bytes,
    create: () => BasicCommand,
    options: WriteOptions,
    extra: unknown,
    convert: Convert<Result>,
  ): Promise<Result> {
    try {
      refuseInAttempt(this.#scope.context);
      if (options !== NO_OPTIONS || extra !== undefined)
        refuseUnknownOptions<object>(method, options, method === 'delete' ? known.repeatable : WRITE_OPTIONS, extra);
    } catch (error) {
      return this.#reject(method, key, error);
    }
    if (isPlainWrite(options)) return this.#call(method, key, create, options, convert);
    return this.#boundary.run(method, key, () => writeWithOptions(this.#scope, create, options, convert));
  }

  #reject(method: string, key: Bytes, error: unknown): Promise<never> {
    return this.#boundary.run(method, key, () => {
      throw error;
    });
  }
}

function direct(context: ClientContext, boundary: Boundary): Send {
  return (method, key, create, options, convert) => {
    if (boundary.isRefusing) return rejectInCaller(clientClosed(), method, key);
    return context.call(create, options, convert, method, key);
  };
}

function traced(send: Send): Send {
  // Separate, so that an untraced call allocates no closure context.
  const trace: Send = (method, key, create, options, convert) =>
    traceCall(method, () => send(method, key, create, options, convert));
  return (method, key, create, options, convert) => (isTracing() ? trace : send)(method, key, create, options, convert);
}

/** The context counts a call only for the whole client, and would name the stored key in its error. */
function inNamespace(context: ClientContext, boundary: Boundary): Send {
  return (method, key, create, options, convert) =>
    boundary.run(method, key, () => context.call(create, options, convert, method));
}
