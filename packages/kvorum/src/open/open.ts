/** `open`: checks its arguments, and connects to a cluster or to the embedded server of a directory. */
import type { Client, ConnectOptions } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import { connectAllowingExit, isPlainObject, openDirectory, refuseUnknownOptions } from '@kvorum/client/internal';
import { parseLocation, temporaryDirectory } from './location.ts';

/** The path or `file:` URL of a directory, or a connection URL. */
export type OpenLocation = string | { readonly href: string };

/**
 * Options of {@link open}. A directory ignores `tls`, `token`, `tokenFile` and `localPort`, so that a program can pass
 * the same options everywhere.
 */
export interface OpenOptions extends Omit<ConnectOptions, 'servers'> {
  /** Whether a directory's server also serves the Redis protocol, at `redisUrl`. Default: false. */
  readonly redis?: boolean | undefined;
  /**
   * Whether a directory's Redis port serves FLUSHALL, and FLUSHDB in database 0, until this client closes. Both also
   * delete the keys of Kvorum's own clients. A temporary directory always serves them. Default: false.
   */
  readonly redisAllowFlush?: boolean | undefined;
}

/** The result of {@link open}. */
export interface OpenedClient extends Client {
  /**
   * The URL of the Redis port with its password, such as `redis://default:PASSWORD@127.0.0.1:40123/1`. Only a
   * directory that was opened with `redis: true` has one: a cluster's Redis port has its own address and credentials.
   *
   * It names database 1, apart from this client's keys. It names database 0 in a store that `kvorum server` or a
   * release up to 0.8 has created, and after a restore of such a store's backup.
   */
  readonly redisUrl?: string;
}

const OPEN_OPTIONS = {
  redis: true,
  redisAllowFlush: true,
  name: true,
  timeoutMs: true,
  signal: true,
  after: true,
  tls: true,
  token: true,
  tokenFile: true,
  localPort: true,
  giveUpRefusedMs: true,
} as const;

/** Opens a temporary directory with a Redis port. */
export function open(
  options: OpenOptions & { readonly redis: true },
): Promise<OpenedClient & { readonly redisUrl: string }>;
/** Opens a directory with a Redis port. Only for these paths does the compiler know that they are not URLs. */
export function open(
  directory: `.${string}` | `/${string}`,
  options: OpenOptions & { readonly redis: true },
): Promise<OpenedClient & { readonly redisUrl: string }>;
/** Opens a temporary directory, which is removed when the client closes or its process ends. */
export function open(...options: [] | [options: OpenOptions]): Promise<OpenedClient>;
/**
 * Opens a directory, and creates it if it is missing. Its server is a process that all openers share, and that ends
 * after the last of them. Other users of the machine cannot reach it. A directory of an earlier release is finalized.
 * Given a URL, `open` connects to that cluster. It refuses `undefined`, so that an unset variable loses no data.
 *
 * @returns A ready client. It keeps the process alive only while it has work: a call in progress, an open watch, mirror
 *   or `status` iterator, a lease that it renews, or a lock.
 * @throws A `KvorumError`: `bad-request` for an invalid argument and for a directory that is foreign or unwritable,
 *   `unsupported-version` for a directory of a later release, `unavailable` if another server uses the directory or
 *   the start fails, `unsupported` if this program cannot start a server, `cancelled` if `signal` is aborted. For a
 *   URL, the errors of `connect`.
 */
export function open(location: OpenLocation | undefined, options?: OpenOptions): Promise<OpenedClient>;
export async function open(...args: [first?: unknown, second?: OpenOptions | undefined]): Promise<OpenedClient> {
  const [first, second] = args;
  const isOptionsFirst = second === undefined && isPlainObject(first) && !('href' in first);
  const options = isOptionsFirst ? (first as OpenOptions) : second;
  // An ignored `{ directory }` would put the data in a temporary directory.
  refuseUnknownOptions('open', options, OPEN_OPTIONS);
  const { redis = false, redisAllowFlush = false, ...connectOptions } = options ?? {};
  const hold = { redis, redisAllowFlush };
  for (const [name, value] of Object.entries(hold))
    if (typeof value !== 'boolean') throw new KvorumError('bad-request', `the option ${name} must be true or false`);

  const location = args.length === 0 || isOptionsFirst ? temporaryDirectory() : parseLocation(first);
  if (location.type === 'url') return connectAllowingExit(location.url, connectOptions);
  return openDirectory({ ...location, importPackedServer }, hold, connectOptions);
}

/** Every bundler and file tracer follows an import. A program that finds the installed server never loads this one. */
async function importPackedServer(): Promise<string | undefined> {
  return (await import('./packed-server.ts')).PACKED_SERVER;
}
