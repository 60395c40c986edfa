/** Makes the errors of a namespace name the caller's keys instead of the stored ones. */
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { KeyScope } from '../options/key-scope.ts';
import { callError } from './call-error.ts';
import type { Boundary } from './calls.ts';

/** The errors whose key has lost its prefix. That key may itself begin with the prefix. */
const localErrors = new WeakSet<object>();

/** A call without a key of its own, such as a transaction, reports the stored key of the step that failed. */
export function scopedBoundary(boundary: Boundary, scope: KeyScope): Boundary {
  return {
    get isRefusing() {
      return boundary.isRefusing;
    },
    run: (operation, key, start, kind) =>
      boundary.run(operation, key, key === undefined ? () => withLocalErrors(scope, start()) : start, kind),
    iterate: (operation, key, items, kind) => boundary.iterate(operation, key, items, kind),
  };
}

export function withLocalErrors<Result>(scope: KeyScope, result: Promise<Result>): Promise<Result> {
  if (scope.addedBytes === 0) return result;
  return result.catch((error: unknown) => {
    throw localError(scope, error);
  });
}

/** Marks the errors of a step whose key the caller has given, so that the boundary leaves that key as it is. */
export function withCallersKey<Result>(scope: KeyScope, key: unknown, result: Promise<Result>): Promise<Result> {
  if (scope.addedBytes === 0) return result;
  return result.catch((error: unknown) => {
    throw error instanceof KvorumError ? withLocalKey(error, key) : error;
  });
}

function localError(scope: KeyScope, error: unknown): unknown {
  if (!(error instanceof KvorumError) || error.key === undefined || localErrors.has(error)) return error;
  const stored = typeof error.key === 'string' ? encodeUtf8(error.key) : error.key;
  return withLocalKey(error, scope.localKey(stored));
}

function withLocalKey(error: KvorumError, key: unknown): KvorumError {
  const local = callError(error, error.operation ?? 'call', key) as KvorumError;
  localErrors.add(local);
  return local;
}
