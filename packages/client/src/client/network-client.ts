/**
 * Assembles the `Client`. A namespace is an instance too, with another `ClientScope`.
 *
 * Most methods are made from call-table.ts and client-methods.ts. Written out here are the calls of the short path,
 * which must not allocate an array of arguments, and those that concern the instance itself.
 */
import type { Address, BasicCommand, GroupId, Layout, NodeId } from '@kvorum/common';
import { rejectInCaller } from '../calls/boundary/call-error.ts';
import { outsideAttempts } from '../calls/boundary/enclosing-attempts.ts';
import { addResult, casResult, deleteResult, putResult } from '../calls/boundary/results.ts';
import { scopedBoundary } from '../calls/boundary/scoped-boundary.ts';
import type { Call } from '../calls/call.ts';
import { checkCall } from '../calls/call.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import type { ClientContext } from '../calls/context.ts';
import type {
  AddResult,
  Bytes,
  CasResult,
  DeleteResult,
  Expectation,
  GetOptions,
  GetResult,
  GuardOptions,
  PutResult,
  WriteOptions,
} from '../calls/key-value.ts';
import { badArgument, checkFlag, isPlainObject } from '../calls/options/arguments.ts';
import { formatToken } from '../calls/options/session-token.ts';
import { tokenManagement } from '../cluster/access/token-management.ts';
import { grantLease, leasesById } from '../coordination/leases/lease-calls.ts';
import { LeaseContext } from '../coordination/leases/lease-context.ts';
import type { Lease } from '../coordination/leases/leases.ts';
import { locksByName } from '../coordination/locks/directory-calls.ts';
import { KeyCalls, NO_OPTIONS } from '../keys/key-calls.ts';
import { addCommand, casCommand, deleteCommand, putCommand } from '../keys/writes/key-writes.ts';
import { UpdateQueue } from '../records/transactions/update-queue.ts';
import { clusterCalls, clusterContext } from './administration.ts';
import { CLIENT_CALLS, CLUSTER_CALLS, LEASES_CALLS, LOCKS_CALLS, TOKENS_CALLS } from './call-table.ts';
import type { GeneratedName, MethodScope } from './client-methods.ts';
import { CLIENT_METHODS, notInNamespace, wholeCluster } from './client-methods.ts';
import type { Client, CloseOptions, Namespace, NamespaceOptions } from './client.ts';
import type { Implementation } from './expose.ts';
import { expose, makeCall } from './expose.ts';
import type { RedisEndpoint } from './redis-endpoint.ts';
import { findRedisEndpoint } from './redis-endpoint.ts';

const CLUSTER_OF_NAMESPACE = refusedInNamespace(CLUSTER_CALLS);
const TOKENS_OF_NAMESPACE = refusedInNamespace(TOKENS_CALLS);

/* eslint-disable @typescript-eslint/no-unsafe-declaration-merging -- The static block defines these methods. */
// eslint-disable-next-line @typescript-eslint/no-empty-object-type -- It merges with the class.
export interface NetworkClient extends Pick<Client, GeneratedName> {}

export class NetworkClient implements Client {
  /** A field and no getter, because a program may assign a property of this name. The client never reads it. */
  readonly prefix: string;
  readonly cluster: Client['cluster'];
  readonly tokens: Client['tokens'];
  readonly leases: Client['leases'];
  readonly locks: Client['locks'];
  readonly #scope: MethodScope;
  readonly #keyCalls: KeyCalls;

  static {
    for (const name of Object.keys(CLIENT_METHODS) as GeneratedName[]) {
      const implementation = CLIENT_METHODS[name] as Implementation;
      function method(this: NetworkClient, ...args: unknown[]): unknown {
        return makeCall(this.#scope, CLIENT_CALLS[name], implementation.bind(undefined, this.#scope), args);
      }
      Object.defineProperty(this.prototype, name, { value: method, writable: true, configurable: true });
    }
  }

  /** `parent` is a client of the same connection. */
  constructor({ context, keyScope, shutdown }: ClientScope, parent?: NetworkClient) {
    const shared = parent && parent.#scope;
    const boundary = keyScope.prefix === '' ? shutdown.calls : scopedBoundary(shutdown.calls, keyScope);
    const leaseContext = new LeaseContext({ context, keyScope, shutdown }, shared?.leaseContext);
    const updates = shared?.updates ?? new UpdateQueue(context);
    const scope = { context, keyScope, shutdown, boundary, leaseContext, updates };
    this.prefix = keyScope.prefix;
    this.#scope = scope;
    this.#keyCalls = new KeyCalls(scope);
    this.leases = expose(scope, LEASES_CALLS, leasesById(leaseContext));
    this.locks = expose(scope, LOCKS_CALLS, locksByName(leaseContext));
    if (parent === undefined) {
      const tokens = tokenManagement((options) => clusterContext(context, options));
      this.cluster = expose(scope, CLUSTER_CALLS, clusterCalls(context));
      this.tokens = expose(scope, TOKENS_CALLS, tokens);
    } else {
      this.cluster = CLUSTER_OF_NAMESPACE;
      this.tokens = TOKENS_OF_NAMESPACE;
    }
  }

  // ---- the short path ----

  get(key: Bytes, options: GetOptions = NO_OPTIONS): Promise<GetResult | undefined> {
    return this.#keyCalls.get(CLIENT_CALLS.get, key, options);
  }

  put(key: Bytes, value: Bytes, options: WriteOptions = NO_OPTIONS, extra?: unknown): Promise<PutResult> {
    const create = (): BasicCommand => putCommand(this.#scope.keyScope, key, value);
    return this.#keyCalls.write(CLIENT_CALLS.put, key, create, options, extra, putResult);
  }

  cas(
    key: Bytes,
    expectation: Expectation,
    next: Bytes,
    options: WriteOptions = NO_OPTIONS,
    extra?: unknown,
  ): Promise<CasResult> {
    const create = (): BasicCommand => casCommand(this.#scope.keyScope, key, expectation, next);
    return this.#keyCalls.write(CLIENT_CALLS.cas, key, create, options, extra, casResult);
  }

  add(key: Bytes, delta: number | bigint, options: WriteOptions = NO_OPTIONS, extra?: unknown): Promise<AddResult> {
    const create = (): BasicCommand => addCommand(this.#scope.keyScope, key, delta);
    return this.#keyCalls.write(CLIENT_CALLS.add, key, create, options, extra, addResult);
  }

  delete(key: Bytes, options: GuardOptions = NO_OPTIONS, extra?: unknown): Promise<DeleteResult> {
    const create = (): BasicCommand => deleteCommand(this.#scope.keyScope, key);
    return this.#keyCalls.write(CLIENT_CALLS.delete, key, create, options, extra, deleteResult);
  }

  // ---- the instance and its connection ----

  namespace(prefix: string, options?: NamespaceOptions): Namespace {
    const { context, keyScope, shutdown } = this.#scope;
    checkCall(CLIENT_CALLS.namespace, context, options);
    const requiresSeparator = checkFlag('allowOverlap', options?.allowOverlap) !== true;
    return new NetworkClient(
      { context, keyScope: keyScope.nested(prefix, requiresSeparator), shutdown: shutdown.nested() },
      this,
    );
  }

  outsideTransaction<Result>(work: () => Result): Result {
    if (typeof work !== 'function') throw badArgument('outsideTransaction takes a function', work);
    return outsideAttempts(work);
  }

  get servers(): readonly Address[] {
    return this.#scope.context.connections.seeds;
  }

  get layout(): Layout | undefined {
    return this.#scope.context.core.layout;
  }

  get connected(): readonly Address[] {
    return this.#scope.context.connections.open;
  }

  readonly session = {
    token: (): string | undefined => {
      const { seen } = this.#scope.context.core;
      return seen && formatToken(seen);
    },
  };

  leaderOf(group: GroupId): NodeId {
    return this.#scope.context.core.leaderOf(group);
  }

  close(options?: CloseOptions): Promise<void> {
    try {
      // When it is used as an event listener, this method receives arguments that are not options.
      const given: CloseOptions = isPlainObject(options) ? options : {};
      checkCall(CLIENT_CALLS.close, this.#scope.context, given);
      const { timeoutMs, force } = given;
      if (timeoutMs !== undefined && !(typeof timeoutMs === 'number' && timeoutMs >= 0))
        throw badArgument('timeoutMs must be a number from 0 on', timeoutMs);
      return this.#scope.shutdown.close(timeoutMs, checkFlag('force', force) === true);
    } catch (error) {
      return rejectInCaller(error, 'close');
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  // ---- for Kvorum's own packages ----

  context(): ClientContext {
    return this.#scope.context;
  }

  /** Like `context`, but throws in a namespace. */
  wholeCluster(): ClientContext {
    return wholeCluster(this.#scope);
  }

  /** Returns a namespace whose `close` is that of this client. */
  owningNamespace(prefix: string): Client {
    return new NetworkClient({ ...this.#scope, keyScope: this.#scope.keyScope.nested(prefix) }, this);
  }

  leaseIn(home: GroupId, ttlMs: number): Promise<Lease> {
    return this.#scope.boundary.run('lease', undefined, () => grantLease(this.#scope.leaseContext, { ttlMs }, home));
  }

  accessToken(): string | undefined {
    return this.#scope.context.connections.transport.credentials?.().token;
  }

  /** For `redisOptions`. The endpoint is that of the whole cluster, even in a namespace. */
  redisEndpoint(): Promise<RedisEndpoint> {
    return this.#scope.boundary.run('redisOptions', undefined, () => findRedisEndpoint(this.#scope.context));
  }
}

type Refusal = () => Promise<never>;

function refusedInNamespace<Name extends string>(calls: Record<Name, Call>): Record<Name, Refusal> {
  const refusals = Object.entries<Call>(calls).map(([name, { operation }]) => [
    name,
    () => rejectInCaller(notInNamespace(), operation),
  ]);
  return Object.fromEntries(refusals) as Record<Name, Refusal>;
}
