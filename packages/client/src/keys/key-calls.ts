/**
 * The short path of the calls that send one operation for one key: `get`, `put` and their like. On a client without a
 * namespace they bypass `Boundary.run`: the context counts the call and names its error, without a second promise.
 */
import type { BasicCommand } from '@kvorum/common';
import type { Operation } from '../core/index.ts';
import { refuseInAttempt } from '../calls/boundary/enclosing-attempts.ts';
import { wantsStored } from '../calls/boundary/large-redis-values.ts';
import type { Convert } from '../calls/boundary/results.ts';
import { getResult, storedResult } from '../calls/boundary/results.ts';
import { isTracing } from '../calls/boundary/tracing.ts';
import type { Call, CallScope } from '../calls/call.ts';
import { checkCall } from '../calls/call.ts';
import type { Bytes, GetOptions, GetResult, WriteOptions } from '../calls/key-value.ts';
import { isPlainWrite, writeWithOptions } from './writes/key-writes.ts';

/** The default of a call's options, which needs no check. */
export const NO_OPTIONS = {};

export class KeyCalls {
  readonly #scope: CallScope;

  constructor(scope: CallScope) {
    this.#scope = scope;
  }

  get(call: Call, key: Bytes, options: GetOptions): Promise<GetResult | undefined> {
    const { context, keyScope } = this.#scope;
    try {
      if (options !== NO_OPTIONS) checkCall(call, context, options);
    } catch (error) {
      return this.#reject(call, key, error);
    }
    const convert = options !== NO_OPTIONS && wantsStored(options) ? storedResult : getResult;
    return this.#send(call, key, () => ({ type: 'get', key: keyScope.key(key) }), options, convert);
  }

  write<Result>(
    call: Call,
    key: Bytes,
    create: () => BasicCommand,
    options: WriteOptions,
    extra: unknown,
    convert: Convert<Result>,
  ): Promise<Result> {
    const scope = this.#scope;
    try {
      if (options === NO_OPTIONS && extra === undefined) refuseInAttempt(scope.context);
      else checkCall(call, scope.context, options, extra);
    } catch (error) {
      return this.#reject(call, key, error);
    }
    if (options === NO_OPTIONS || isPlainWrite(options)) return this.#send(call, key, create, options, convert);
    return scope.boundary.run(call.operation, key, () => writeWithOptions(scope, create, options, convert));
  }

  #send<Result>(
    { operation }: Call,
    key: Bytes,
    create: () => Operation,
    options: GetOptions,
    convert: Convert<Result>,
  ): Promise<Result> {
    const { context, boundary } = this.#scope;
    // The context counts a call only for the whole client, and would name the stored key of a namespace in its error.
    const isShort = boundary === context.calls && !boundary.isRefusing && !isTracing();
    if (isShort) return context.call(create, options, convert, operation, key);
    return this.#sendThroughBoundary(operation, key, create, options, convert);
  }

  /** Separate from `#send`, so that the short path allocates no closure context. */
  #sendThroughBoundary<Result>(
    operation: string,
    key: Bytes,
    create: () => Operation,
    options: GetOptions,
    convert: Convert<Result>,
  ): Promise<Result> {
    const { context, boundary } = this.#scope;
    return boundary.run(operation, key, () => context.call(create, options, convert, operation));
  }

  #reject(call: Call, key: Bytes, error: unknown): Promise<never> {
    return this.#scope.boundary.run(call.operation, key, () => {
      throw error;
    });
  }
}
