/**
 * Puts the methods of buckets, locks and the client's groups of calls behind the call boundary of calls.ts.
 */
import type { KvorumError } from '@kvorum/common';
import { keepingErrors, rejectInCaller } from '../calls/boundary/call-error.ts';
import type { Boundary, CallKind } from '../calls/boundary/calls.ts';
import type { Bytes } from '../calls/key-value.ts';
import type { Atomic } from '../records/transactions/transactions.ts';
import { refuseExtra } from '../calls/options/unknown-options.ts';
import { badRequest } from '../calls/options/arguments.ts';

type Method = (...args: unknown[]) => Promise<unknown>;
type KeyOf = (first: unknown) => unknown;

/** The methods that wait for other processes, or for data to move. */
const WAITING = new Set(['acquire', 'tryAcquire', 'run', 'campaign', 'mirror', 'change', 'recover']);

const ITERATING = new Set(['scan', 'keys', 'history', 'observe']);

/** The methods that write, by their number of arguments, including the options. */
const WRITING = [
  [],
  [
    'commit',
    'clear',
    'reindex',
    'acquire',
    'tryAcquire',
    'finalize',
    'enforceSecurity',
    'abandonRestore',
    'purgeHistory',
  ],
  [
    'delete',
    'persist',
    'run',
    'campaign',
    'renew',
    'keep',
    'revoke',
    'break',
    'create',
    'change',
    'recover',
    'setHistory',
  ],
  ['put', 'update', 'touch', 'revert', 'setQuota'],
  ['cas'],
];

/**
 * Wraps every method of an object literal. An error names the operation `prefix.method`, and the key that `keyOf`
 * returns.
 */
export function publicMethods<Target extends object>(
  boundary: Boundary,
  prefix: string,
  target: Target,
  keyOf: KeyOf = () => undefined,
): Target {
  for (const name of Object.keys(target)) wrap(boundary, prefix, target, name, keyOf);
  return target;
}

export function publicLock<Lock extends object>(boundary: Boundary, prefix: string, name: Bytes, lock: Lock): Lock {
  const key = typeof name === 'string' ? name : new Uint8Array(name);
  return publicMethods(boundary, prefix, lock, () => key);
}

export function publicBucket<Target extends { readonly name: string; index(name: string): object }>(
  boundary: Boundary,
  bucket: Target,
): Target {
  const prefix = `${bucket.name}/`;
  const fullKey: KeyOf = (key) => (typeof key === 'string' ? prefix + key : undefined);
  for (const name of ['get', 'getMany', 'put', 'cas', 'update', 'delete', 'touch', 'persist', 'ttl', 'revert'])
    wrap(boundary, 'bucket', bucket, name, fullKey);
  wrap(boundary, 'bucket', bucket, 'create', fullKey, 3);
  for (const name of ['scan', 'page', 'keys', 'count', 'history', 'clear', 'mirror', 'reindex'])
    wrap(boundary, 'bucket', bucket, name, () => prefix);
  const index = bucket.index.bind(bucket);
  let wrapped: Map<string, object> | undefined;
  // Applications call `index` for each look-up.
  bucket.index = (name) => {
    wrapped ??= new Map();
    if (!wrapped.has(name))
      wrapped.set(
        name,
        publicMethods(boundary, 'index', index(name), () => prefix),
      );
    return wrapped.get(name) as object;
  };
  return bucket;
}

export function publicAtomic(boundary: Boundary, atomic: Atomic): Atomic {
  wrap(boundary, 'atomic', atomic, 'commit', () => undefined);
  return atomic;
}

export function notInNamespace(): KvorumError {
  return badRequest(
    'this call concerns the whole cluster, so a namespace does not have it; ' +
      'use the client that namespace() was called on, or connect with a URL that has no namespace',
  );
}

/** The result of `refusedMethods` for each target. All namespaces of a client share it. */
const refusals = new WeakMap<object, object>();

/** Returns an object with the methods of `target`, each of which rejects because a namespace does not have it. */
export function refusedMethods<Target extends object>(prefix: string, target: Target): Target {
  let refusing = refusals.get(target);
  if (refusing === undefined) {
    const refuse = (name: string) => () => rejectInCaller(notInNamespace(), `${prefix}.${name}`);
    refusing = Object.fromEntries(Object.keys(target).map((name) => [name, refuse(name)]));
    refusals.set(target, refusing).set(refusing, refusing);
  }
  return refusing as Target;
}

function wrap(
  boundary: Boundary,
  prefix: string,
  target: object,
  name: string,
  keyOf: KeyOf,
  argumentCount = WRITING.findIndex((names) => names.includes(name)),
): void {
  const methods = target as Record<string, unknown>;
  const method = methods[name] as Method;
  const operation = `${prefix}.${name}`;
  const kind: CallKind = WAITING.has(name) ? 'waiting' : 'finite';
  methods[name] = (...args: unknown[]): unknown => {
    const start = () => {
      if (argumentCount > 0) refuseExtra(operation, args[argumentCount]);
      return method.apply(target, name === 'run' || name === 'update' ? args.map(keepingErrors) : args);
    };
    if (!ITERATING.has(name)) return boundary.run(operation, keyOf(args[0]), start, kind);
    const items = start() as unknown as AsyncIterator<unknown>;
    return boundary.iterate(operation, keyOf(args[0]), items, name === 'observe' ? 'waiting' : 'finite');
  };
}
