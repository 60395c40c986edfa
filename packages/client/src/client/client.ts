/// <reference lib="esnext.disposable" preserve="true" />
/**
 * The public interface of the client, and the options of `connect`.
 */
import type { Address, GroupId, Layout, NodeId } from '@kvorum/common';
import type { EnforceResult, Tokens } from '../cluster/access/access.ts';
import type { BackupOptions, RestoreOptions, TakeBackupOptions } from '../backup/backup.ts';
import type { Buckets } from '../records/open-bucket.ts';
import type { ClusterChanges, ClusterOptions, FinalizeResult } from '../cluster/cluster.ts';
import type { Verification } from '../backup/verify.ts';
import type { ConnectionEvent } from '../core/index.ts';
import type { History } from '../calls/history-calls.ts';
import type { HistoryAdministration } from '../history/history.ts';
import type {
  AddResult,
  Bytes,
  CallOptions,
  CasResult,
  DeleteResult,
  Expectation,
  GetManyOptions,
  GetOptions,
  GetResult,
  GuardOptions,
  KeyResult,
  PutResult,
  RangeOptions,
  ScanOptions,
  ScanResult,
  WriteOptions,
} from '../calls/key-value.ts';
import type { LeaseClient } from '../coordination/leases/leases.ts';
import type { LockClient } from '../coordination/locks/locks.ts';
import type { NodeStatus } from '../cluster/status/node-status.ts';
import type { Transactions } from '../records/transactions/transactions.ts';
import type { Watching } from '../coordination/watch/watch.ts';
import type { KeyExpiry } from '../keys/writes/key-expiry.ts';
import type { PrefixDeletion } from '../keys/writes/prefix-deletion.ts';
import type { QuotaAdministration, UsageOptions, UsageReport } from '../cluster/usage/usage.ts';

export type * from '../calls/key-value.ts';

/**
 * Certificates and keys in PEM format, each given as content or as the name of a file. A file is read again for each
 * new connection.
 */
export interface TlsOptions {
  /** The CA certificates to trust. Default: the file in `KVORUM_CA_FILE`, or else the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array | undefined;
  /** The name of a file that holds `ca`. */
  readonly caFile?: string | undefined;
  /** A node certificate, which has every right and needs no token. For recovery; applications use tokens. */
  readonly cert?: string | Uint8Array | undefined;
  /** The name of a file that holds `cert`. */
  readonly certFile?: string | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
  /** The name of a file that holds `key`. */
  readonly keyFile?: string | undefined;
}

/**
 * One connection URL, or a list of addresses. One reachable node is enough; the client discovers the others.
 *
 * A connection URL is `kvorum://HOST[:PORT][,HOST...][/NAMESPACE]` for plaintext, or `kvorums://TOKEN@HOST...` for TLS.
 * Its query may have `ca=FILE` and `timeout=DURATION`. An option overrides the same setting of the URL.
 *
 * Addresses are "HOST[:PORT]", in an array or separated by commas. The port defaults to 45678. `wss://HOST:PORT` and
 * `https://HOST:PORT` require TLS, and `ws://HOST:PORT` and `http://HOST:PORT` plaintext.
 */
export type Servers = string | { readonly href: string } | readonly (string | { readonly href: string })[];

/** Options of `connect` and `createClient`. */
export interface ConnectOptions {
  /** A connection URL, or the addresses of nodes. Default: the URL in `KVORUM_URL`, or else "127.0.0.1:45678". */
  readonly servers?: Servers;
  /**
   * `true` or an object makes every connection use TLS and verify the server's certificate and host name; there is no
   * fallback to plaintext. `false` means plaintext, and ignores `KVORUM_CA_FILE` and `KVORUM_TOKEN_FILE`. Default: TLS
   * if there is a `kvorums://` URL, a `wss://` address, a token or one of those variables.
   */
  readonly tls?: boolean | TlsOptions | undefined;
  /** An access token. Implies TLS. */
  readonly token?: string | undefined;
  /**
   * The name of a file that holds an access token. It is read again for each new connection, so the token can be
   * rotated. Implies TLS. Default: `KVORUM_TOKEN_FILE`, unless `token` or a certificate is given.
   */
  readonly tokenFile?: string | undefined;
  /**
   * Names the program in `kvorum cluster clients`, the dashboard and the servers' logs. It is cut to 128 characters,
   * and control characters become spaces. Default: `KVORUM_CLIENT_NAME`, or none.
   */
  readonly name?: string | undefined;
  /** The timeout of `connect`, and the default timeout of each operation, in milliseconds. Default: 5000. */
  readonly timeoutMs?: number;
  /** The local TCP port of outgoing connections. Default: chosen by the operating system. */
  readonly localPort?: number | undefined;
  /**
   * Makes `connect` and `ready` fail after this many milliseconds if every seed has refused the connection. Default:
   * `timeoutMs`.
   */
  readonly giveUpRefusedMs?: number;
  /** Cancels `connect`. It has no effect on later operations. */
  readonly signal?: AbortSignal;
  /**
   * A token from `session.token()` of another client. Reads at the levels `session`, `causal` and `sequential` then
   * observe everything that client had written or read.
   */
  readonly after?: string | undefined;
}

/** Options of {@link Client.namespace}. */
export interface NamespaceOptions {
  /**
   * If true, the prefix may end in a letter or a digit. The namespace `user1` then includes the keys and locks of
   * `user12`. Default: false.
   */
  readonly allowOverlap?: boolean | undefined;
}

/** Options of `close`. */
export interface CloseOptions {
  /** How long started calls and the bodies of `run` may take to finish, in milliseconds; may be 0. Default: 3000. */
  readonly timeoutMs?: number | undefined;
  /**
   * If true, the client closes at once: started calls reject with `closed`, and leases and locks expire instead of
   * being released.
   */
  readonly force?: boolean | undefined;
}

/**
 * A client of one cluster. Operations are linearizable unless a read asks for a weaker level. The client routes each
 * operation to the right node and retries it until its timeout; a write executes at most once, however often it is
 * retried.
 *
 * Operations reject with a `KvorumError`. Its `outcome` is `not-applied` if the operation had no effect, and `unknown`
 * if a write may have taken effect or still may. These codes apply to all reads and writes:
 *
 * - `bad-request`, `too-large`: an argument is invalid or exceeds its limit.
 * - `unavailable`: the timeout expired, and the operation had no effect.
 * - `timeout`, `outcome-unknown`: a write was sent, and its outcome is unknown.
 * - `busy`: the client's queue is full; reduce concurrency or retry later.
 * - `unauthenticated`: the token is missing, unknown, expired or revoked. `forbidden`: its role or prefixes do not
 *   allow the operation.
 * - `cancelled`, `closed`: the signal was aborted, or the client was closed.
 * - `foreign-session`: the session belongs to another cluster, or has seen revisions that this cluster lacks.
 * - `unsupported`, `unsupported-version`: the group's protocol or the servers' release does not support the operation.
 *
 * Every call refuses an option that it does not know. An option whose value is `undefined` counts as absent.
 */
export interface Client
  extends
    AsyncDisposable,
    Buckets,
    KeyExpiry,
    PrefixDeletion,
    Transactions,
    Watching,
    History,
    LeaseClient,
    LockClient {
  /**
   * Reads a key.
   *
   * @param key - A non-empty key of at most `limits.keyBytesMax` bytes.
   * @returns The value and its version, or `undefined` if the key is absent.
   * @throws `behind` if `fallback` is `refuse` and the member cannot serve the level.
   */
  get(key: Bytes, options?: GetOptions): Promise<GetResult | undefined>;
  /**
   * Reads several keys in batched requests. Rejects if any read fails. It returns the values of one instant, unless
   * `snapshot` is false or `level` is weaker than linearizable. Keys in several partitions are read at least twice for
   * that. The client's default timeout applies to the first reads, and once more to all others.
   *
   * @returns One result per key, in input order; `undefined` for an absent key.
   * @throws `unsupported` for `snapshot: true` under a protocol without a log; `conflict` if keys in several partitions
   *   keep changing and the cluster cannot take a cluster snapshot.
   */
  getMany(keys: readonly Bytes[], options?: GetManyOptions): Promise<(GetResult | undefined)[]>;
  /**
   * Iterates over a range of keys and their values in byte order, fetching pages on demand. Each page is a separate
   * read of one group, at the requested level and at the revision in `served`, so later pages may include concurrent
   * writes. With `snapshot`, all pages show the same instant. `timeoutMs` applies to each page.
   *
   * @returns An iterator of the keys with their values and versions.
   * @throws With `snapshot`, the iterator throws `snapshot-expired` if the snapshot ends before the scan does.
   * @example
   * ```ts
   * for await (const { keyText, text } of client.scan({ prefix: 'user:' })) console.log(keyText, text);
   * ```
   */
  scan(options?: ScanOptions): AsyncIterableIterator<ScanResult>;
  /**
   * Iterates over a range of keys like {@link Client.scan}, but transfers no values.
   *
   * @returns An iterator of the keys and their versions.
   * @throws The errors of {@link Client.scan}.
   */
  keys(options?: ScanOptions): AsyncIterableIterator<KeyResult>;
  /**
   * Counts the keys in a range. Like {@link Client.scan}, it reads page by page, so the count is exact for one instant
   * only with `snapshot`.
   *
   * @returns The number of keys.
   * @throws The errors of {@link Client.scan}.
   */
  count(options?: RangeOptions): Promise<number>;
  /**
   * Reports space usage: counts the keys and sums their sizes, grouped by the next segment of their names. A token that
   * is limited to prefixes sees only those.
   *
   * @returns The totals, and the largest entries by descending size.
   * @throws `forbidden` if `prefix` is outside the token's prefixes.
   * @example
   * ```ts
   * for (const { nameText, keys, bytes } of (await client.du({ prefix: 'logs/' })).entries)
   *   console.log(nameText, keys, bytes);
   * ```
   */
  du(options?: UsageOptions): Promise<UsageReport>;
  /**
   * Sets the value of a key. Without `ttlMs`, `keepTtl` or `lease` the key no longer expires.
   *
   * @param key - A non-empty key of at most `limits.keyBytesMax` bytes.
   * @param value - At most `limits.valueBytesMax` bytes.
   * @returns The key's new version.
   * @throws `too-large` if the key or value exceeds its limit, or a quota or the disks are full; `lock-lost` if `guard`
   *   no longer holds its lock; `lease-expired` if `lease` has ended.
   */
  put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<PutResult>;
  /**
   * Compare-and-swap: atomically writes `next` if the key matches `expectation`. A mismatch is not an error.
   *
   * @param expectation - Either `{ expected }` or `{ expectedVersion }`.
   * @param next - The new value.
   * @returns `applied: true` with the new version, or `applied: false` with the key's current value and version.
   * @throws `bad-request` unless `expectation` has exactly one of its two fields; the errors of {@link Client.put}.
   */
  cas(key: Bytes, expectation: Expectation, next: Bytes, options?: WriteOptions): Promise<CasResult>;
  /**
   * Deletes a key. Deleting an absent key is not an error.
   *
   * @returns Whether the key existed.
   * @throws `lock-lost` if `guard` no longer holds its lock.
   */
  delete(key: Bytes, options?: GuardOptions): Promise<DeleteResult>;
  /**
   * Atomically adds to a counter: a value that holds a signed 64-bit integer as decimal text. An absent key counts as
   * 0.
   *
   * @param delta - A safe integer, or a bigint in the signed 64-bit range; may be negative.
   * @returns The counter after the addition.
   * @throws `not-a-number` if the value is not such an integer, `out-of-range` if the sum overflows. The value is then
   *   unchanged.
   */
  add(key: Bytes, delta: number | bigint, options?: WriteOptions): Promise<AddResult>;
  /**
   * Returns a view of the keys and locks whose names begin with `prefix`. The view adds the prefix to every name that
   * it takes, and removes it from every name that it returns. It shares this client's connection, and sends no request.
   *
   * Each namespace has its own idempotency keys. A held lock guards writes in any namespace, but a plain
   * `{ name, token }` names a lock of the namespace that writes. A bucket keeps its own namespace in any transaction. A
   * `{tag}` in the prefix puts all keys in one partition, and other braces in it disable or change the keys' tags.
   *
   * @param prefix - Text that ends with a separator, such as `/` or `:`. It is added as it is, and counts against the
   *   length of each key.
   * @throws `bad-request` unless `prefix` is a non-empty string, or if it ends in a letter or a digit without
   *   `allowOverlap`; `too-large` if it leaves no room for a key.
   * @example
   * ```ts
   * const shop = client.namespace('shop/');
   * await shop.put('orders/1', 'paid'); // writes shop/orders/1
   * ```
   */
  namespace(prefix: string, options?: NamespaceOptions): Namespace;
  /**
   * Streams a backup of all keys while the cluster keeps serving. The backup is a cluster snapshot: it shows one
   * instant, includes every write acknowledged before the call, and never holds only part of a transaction. If the
   * cluster does not support cluster snapshots, or if none can be taken and `snapshot` is `false`, it saves the
   * partitions one after another and warns.
   *
   * Keys keep their deadlines; leased keys and locks are left out. An admin's backup also holds the tokens' hashes,
   * the revocations, and the settings of the history and of keyspace events.
   *
   * @returns The chunks of a backup file, for {@link Client.restore}.
   * @throws `unavailable` if a group stays unreachable after retries. `unsupported-version`, `unsupported`, `conflict`
   *   or `snapshot-expired` if no cluster snapshot can be taken and the backup does not fall back. `unavailable` during
   *   an unfinished restore; if that began before cluster version 9, `conflict` at the end, unless `onKind` is given.
   */
  backup(options?: TakeBackupOptions): AsyncIterableIterator<Uint8Array>;
  /**
   * Restores a backup into an empty cluster of any size. Every key gets a higher version than it had in the backup.
   * Other calls get `unavailable` until the restore ends. Calling it again with the same backup resumes an interrupted
   * restore, and `cluster.abandonRestore` deletes its data. A new restore ends the cluster's leases and
   * locks, and resets its watches. Keys keep their deadlines, so those that have expired since the backup are left out.
   * An admin's restore begins with the saved settings, except those that the operator has changed. It ends by setting
   * the quotas and merging the backup's tokens and revocations into a secured cluster, which may revoke this client's
   * own token.
   *
   * @param read - Opens the backup. It is called twice, because the whole backup is verified before anything is
   *   written.
   * @returns The number of keys in the backup.
   * @throws `bad-request` if the backup is corrupt, or the cluster has keys and no resumable restore of this backup;
   *   `unsupported-version` for an unknown backup format;
   *   `too-large` if the tokens do not fit. The outcome `unknown` means that some keys may have been written.
   *   `IncompleteRestoreError` at the end, if keys, tokens, quotas or settings are missing from the result.
   */
  restore(read: () => AsyncIterable<Uint8Array>, options?: RestoreOptions): Promise<number>;
  /**
   * Checks that all replicas of each group hold identical data, while the cluster keeps serving. Retries transient
   * errors. To check a backup, use `verifyBackup`.
   *
   * @returns The number of keys compared, and the differences.
   * @throws `unavailable` if a member stays unreachable.
   */
  verify(options?: BackupOptions): Promise<Verification>;
  /**
   * Iterates over connection events: first the current connections and layout, then every change, until `close`. A
   * consumer that falls behind loses the oldest events.
   */
  status(): AsyncIterableIterator<ConnectionEvent>;
  /**
   * Closes the client gracefully. First it ends all watches, stops the calls that wait for a lock, and aborts the
   * signals of leases and locks. Started calls and the bodies of `run` then get `timeoutMs` to finish. Finally it
   * releases leases and locks, and disconnects. A lock whose body is still running is not released; its lease expires.
   *
   * New calls reject with `closed`, unless a body of `run` makes them. If `close` is called inside such a body, it
   * resolves once all other calls have ended, and the client disconnects after the body. It is safe to call more than
   * once; the options of a later call can shorten the wait.
   *
   * @throws `bad-request` if `timeoutMs` is negative or not a number. The client then stays open.
   */
  close(options?: CloseOptions): Promise<void>;

  /** The client's session, which records the latest revision that it has seen of each partition. */
  readonly session: {
    /**
     * Returns a session token that covers everything this client has written or read. Pass it as `after` to another
     * client, in any process, to continue the session. Returns `undefined` until the client has connected, unless it
     * started from a token.
     */
    token(): string | undefined;
  };

  /** Administers the cluster: its membership, upgrades, security, history and quotas. */
  readonly cluster: ClusterChanges &
    HistoryAdministration &
    QuotaAdministration & {
      /**
       * Abandons an unfinished restore, so that the cluster is empty and serves clients again. Deletes the keys of all
       * databases, and removes the settings, quotas and tokens that restores have set. Repeat an interrupted call.
       *
       * @throws `bad-request` if no restore is unfinished; `forbidden` if it takes an admin to undo the settings.
       */
      abandonRestore(options?: ClusterOptions): Promise<void>;
      /**
       * Ends a rolling upgrade by raising the cluster version to the highest that all members support. Afterwards no
       * node can roll back to an older release. Idempotent.
       *
       * @returns The cluster version, and whether this call changed it.
       * @throws `unsupported-version` while a member runs an older release; `unavailable` while a member is down.
       */
      finalize(options?: CallOptions): Promise<FinalizeResult>;
      /**
       * Ends the transition to a secured cluster: every node permanently requires TLS and credentials. Needs the role
       * `admin`. Idempotent. Resolves once every member has persisted it.
       *
       * @returns Whether this call changed the setting.
       * @throws `unavailable` unless every member is up and has certificates.
       */
      enforceSecurity(options?: ClusterOptions): Promise<EnforceResult>;
    };

  /** Manages access tokens. */
  readonly tokens: Tokens;

  /** What this client adds to every key: the prefixes of its namespaces, outermost first. Empty without a namespace. */
  readonly prefix: string;
  /** The seed addresses. */
  readonly servers: readonly Address[];
  /** The cached layout: the cluster's nodes and groups. `undefined` until the client has connected. */
  readonly layout: Layout | undefined;
  /** The addresses of the open connections. */
  readonly connected: readonly Address[];
  /** Returns the group's last known leader, or 0 if unknown. Sends no request. */
  leaderOf(group: GroupId): NodeId;
  /**
   * Waits until the client knows the layout. `connect` has already done so.
   *
   * @returns The layout.
   * @throws `unavailable` if no server answers in time; `unsupported-version` if no seed speaks a compatible protocol
   *   version.
   */
  ready(options?: CallOptions): Promise<Layout>;
  /**
   * Fetches the status of one node, for diagnostics.
   *
   * @param address - The node to ask; the request is not retried on another one.
   * @returns The status that the node reports for itself and its replicas.
   * @throws `unavailable` if the node does not answer in time; `unsupported-version` if its protocol version is
   *   incompatible.
   */
  inspect(address: Address, options?: CallOptions): Promise<NodeStatus>;
}

/**
 * A client that is confined to a prefix: the result of {@link Client.namespace}. It lacks the calls that concern the
 * whole cluster. A {@link Client} is a `Namespace` too, so code that takes this type works with both.
 */
export interface Namespace extends Omit<Client, 'backup' | 'restore' | 'verify' | 'inspect' | 'cluster' | 'tokens'> {
  /**
   * Ends the calls, watches, leases and locks that were started through this namespace or one within it, in the steps
   * of {@link Client.close}. The shared connection stays open, and a call that outlasts `timeoutMs` continues. A
   * namespace that has nothing open needs no `close`.
   *
   * @throws `bad-request` if `timeoutMs` is negative or not a number.
   */
  close(options?: CloseOptions): Promise<void>;
}
