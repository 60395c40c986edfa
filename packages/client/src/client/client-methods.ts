/**
 * Names the function that implements each call of the client. A namespace has another scope, so a function that takes
 * or returns keys uses its `keyScope`, and one that no prefix can confine gets `wholeCluster`.
 */
import type { KvorumError } from '@kvorum/common';
import { keepingErrors } from '../calls/boundary/call-error.ts';
import { refuseInAttempt } from '../calls/boundary/enclosing-attempts.ts';
import type { Call, CallScope } from '../calls/call.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import type { ClientContext } from '../calls/context.ts';
import type { Bytes } from '../calls/key-value.ts';
import { badRequest } from '../calls/options/arguments.ts';
import { du } from '../cluster/usage/du.ts';
import { grantLease } from '../coordination/leases/lease-calls.ts';
import type { LeaseContext } from '../coordination/leases/lease-context.ts';
import { createElection, createLock } from '../coordination/locks/lock-calls.ts';
import { openMirror } from '../coordination/watch/open-mirror.ts';
import { openWatch } from '../coordination/watch/open-watch.ts';
import { waitFor } from '../coordination/watch/wait-for.ts';
import { readHistory } from '../history/read-history.ts';
import { revertPrefix } from '../history/revert-prefix.ts';
import { revert } from '../history/revert.ts';
import { getMany } from '../keys/reads/get-many.ts';
import { countKeys, scanKeys, scanValues } from '../keys/reads/range-reads.ts';
import { deletePrefix } from '../keys/writes/delete-prefix.ts';
import { persist, readTtl, touch } from '../keys/writes/key-writes.ts';
import { AtomicBuilder } from '../records/transactions/atomic-builder.ts';
import { runTransaction } from '../records/transactions/run-transaction.ts';
import type { UpdateQueue } from '../records/transactions/update-queue.ts';
import { backUp, inspect, restore, verify } from './administration.ts';
import type { CLIENT_CALLS } from './call-table.ts';
import { ATOMIC_CALLS, ELECTION_CALLS, MUTEX_CALLS, SEMAPHORE_CALLS } from './call-table.ts';
import { openBucket } from './client-bucket.ts';
import type { Client } from './client.ts';
import { expose } from './expose.ts';
import { statusEvents } from './status-events.ts';

export interface MethodScope extends CallScope {
  readonly leaseContext: LeaseContext;
  readonly updates: UpdateQueue;
}

/** `NetworkClient` implements the other calls itself. */
export type GeneratedName = Exclude<
  keyof typeof CLIENT_CALLS,
  'get' | 'put' | 'cas' | 'add' | 'delete' | 'namespace' | 'close'
>;

/** A function gets its options even if the caller has omitted them. */
type Method<Name extends GeneratedName> = Client[Name] extends (...args: infer Args) => infer Result
  ? (scope: MethodScope, ...args: { [At in keyof Args]-?: Exclude<Args[At], undefined> }) => Result
  : never;

export const CLIENT_METHODS: { readonly [Name in GeneratedName]: Method<Name> } = {
  getMany,
  scan: scanValues,
  keys: scanKeys,
  count: countKeys,
  du,
  ttl: readTtl,

  deletePrefix,
  touch,
  persist,
  atomic: (scope) => expose(scope, ATOMIC_CALLS, new AtomicBuilder(scope)),
  transaction: (scope, body, options) => runTransaction(scope, keepingErrors(body), options, 'application'),
  bucket: (scope, name, options) => openBucket(scope, scope.updates, name, options),

  history: readHistory,
  revert,
  revertPrefix(scope, prefix, options) {
    if (options.dryRun !== true) refuseInAttempt(scope.context);
    return revertPrefix(scope, prefix, options);
  },

  watch: openWatch,
  mirror: openMirror,
  waitFor: (scope, key, predicate, options) => waitFor(scope, key, keepingErrors(predicate), options),
  lease: (scope, options) => grantLease(scope.leaseContext, options),
  mutex: (scope, name, options) =>
    exposeLock(scope, MUTEX_CALLS, name, createLock(scope.leaseContext, name, 1, options)),
  semaphore: (scope, name, permits, options) =>
    exposeLock(scope, SEMAPHORE_CALLS, name, createLock(scope.leaseContext, name, permits, options)),
  election: (scope, name, options) =>
    exposeLock(scope, ELECTION_CALLS, name, createElection(scope.leaseContext, name, options)),

  backup: (scope, options) => backUp(wholeCluster(scope), options),
  restore: (scope, read, options) => restore(wholeCluster(scope), read, options),
  verify: (scope, options) => verify(wholeCluster(scope), options),
  inspect: (scope, address, options) => inspect(wholeCluster(scope), address, options),

  status: statusEvents,
  ready: (scope, options) => scope.context.ready(options),
};

/** Returns the context for a call that concerns the whole cluster. A namespace refuses such a call. */
export function wholeCluster({ context, keyScope }: ClientScope): ClientContext {
  if (keyScope.prefix !== '') throw notInNamespace();
  return context;
}

export function notInNamespace(): KvorumError {
  return badRequest(
    'this call concerns the whole cluster, so a namespace does not have it; ' +
      'use the client that namespace() was called on, or connect with a URL that has no namespace',
  );
}

/** The errors of a lock's calls name the lock. */
function exposeLock<Lock>(scope: CallScope, calls: Record<keyof Lock, Call>, name: Bytes, lock: Lock): Lock {
  const key = typeof name === 'string' ? name : new Uint8Array(name);
  return expose(scope, calls, lock, () => key);
}
