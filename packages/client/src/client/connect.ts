/**
 * Creates clients: validates the options and constructs the network client.
 */
import type { Address, Dialer } from '@kvorum/common';
import { toClientName } from '@kvorum/common/internal';
import { KeepAlive } from '../adapters/keep-alive.ts';
import type { ClientTimings } from '../core/index.ts';
import {
  badArgument,
  badRequest,
  checkLocalPort,
  checkOptions,
  checkTimeout,
  DEFAULT_TIMEOUT_MS,
} from '../calls/options/arguments.ts';
import { callError } from '../calls/boundary/call-error.ts';
import type { Client, ConnectOptions, Servers } from './client.ts';
import type { ContextOptions } from '../calls/context.ts';
import { ClientContext } from '../calls/context.ts';
import { resolveCredentials } from './credentials.ts';
import { NetworkClient } from './network-client.ts';
import { parseToken } from '../calls/options/session-token.ts';
import type { Target } from '../calls/options/target.ts';
import { resolveTarget, URL_VARIABLE } from '../calls/options/target.ts';
import { variableNotes } from './variable-notes.ts';
import { dialerTransport, webSocketTransport } from '../calls/connections/transport.ts';
import { refuseUnknownOptions } from '../calls/options/unknown-options.ts';
import { wholeScope } from '../calls/client-scope.ts';

/**
 * Connects to the cluster at a connection URL, an address or a list of addresses, and fetches its layout. `undefined`
 * means the URL in `KVORUM_URL`, or else 127.0.0.1:45678. If the URL has a namespace, the result is a view of that
 * namespace, and closing the view closes the connection.
 *
 * @returns A ready client. Call `close` when done, or declare it with `await using`.
 * @throws A `KvorumError`: `bad-request` for an invalid address or option, `unavailable` if no server answers within
 *   `timeoutMs` or TLS fails, `unauthenticated` if the servers refuse the credentials, `unsupported-version` if no seed
 *   speaks a compatible protocol version, `cancelled` if `signal` is aborted.
 */
export function connect(servers: Servers | undefined, options?: Omit<ConnectOptions, 'servers'>): Promise<Client>;
/**
 * Connects to a cluster and fetches its layout.
 *
 * @returns A ready client. Call `close` when done, or declare it with `await using`.
 * @throws A `KvorumError`: `bad-request` for an invalid option, `unavailable` if no server answers within `timeoutMs`
 *   or TLS fails, `unauthenticated` if the servers refuse the credentials, `unsupported-version` if no seed speaks a
 *   compatible protocol version, `cancelled` if `signal` is aborted.
 */
export function connect(options?: ConnectOptions): Promise<Client>;
export async function connect(...args: unknown[]): Promise<Client> {
  return await readyClient(argumentsOf('connect', args));
}

/** Like {@link connect}, but the client keeps the process alive only while it has work. */
export async function connectAllowingExit(url: string, options: ConnectOptions): Promise<Client> {
  return await readyClient({ ...argumentsOf('connect', [url, options]), keepAlive: new KeepAlive() });
}

async function readyClient(given: Arguments): Promise<Client> {
  const client = newClient(given);
  try {
    await client.ready({ signal: given.options.signal });
    return client;
  } catch (error) {
    await client.close();
    throw callError(error, 'connect');
  }
}

/**
 * Creates a client of the cluster at a connection URL, an address or a list of addresses, as {@link connect} does.
 *
 * @returns A client that connects on its first operation. Call `close` when done.
 * @throws A `KvorumError` with the code `bad-request` for an invalid address or option.
 */
export function createClient(servers: Servers | undefined, options?: Omit<ConnectOptions, 'servers'>): Client;
/**
 * Like {@link connect}, but returns at once; the first operation connects.
 *
 * @throws A `KvorumError` with the code `bad-request` for an invalid option.
 */
export function createClient(options?: ConnectOptions): Client;
export function createClient(...args: unknown[]): Client {
  return newClient(argumentsOf('createClient', args));
}

/**
 * Like {@link createClient}, but connects through `dialer`, for a host that runs in the same process as the servers.
 *
 * @internal
 */
export function createClientOver(
  dialer: Dialer,
  servers: readonly Address[],
  options: Pick<ConnectOptions, 'timeoutMs' | 'after'> = {},
  timings?: Partial<ClientTimings>,
): Client {
  const transport = dialerTransport(dialer);
  return new NetworkClient(wholeScope(new ClientContext({ servers, transport, timings, ...settingsOf(options) })));
}

/** Like {@link createClient}, but leaves the namespace of the target's URL to the caller. */
export function createRootClient(target: Target, options: Omit<ConnectOptions, 'servers'>): Client {
  return rootClientOf(target, { method: 'createClient', servers: undefined, options, extra: undefined });
}

const NAME_VARIABLE = 'KVORUM_CLIENT_NAME';
const CONNECT_OPTIONS = {
  servers: true,
  name: true,
  timeoutMs: true,
  localPort: true,
  giveUpRefusedMs: true,
  signal: true,
  after: true,
  tls: true,
  token: true,
  tokenFile: true,
} as const;

interface Arguments {
  readonly method: 'connect' | 'createClient';
  readonly servers: unknown;
  readonly options: ConnectOptions;
  readonly extra: unknown;
  readonly keepAlive?: KeepAlive;
}

function argumentsOf(method: Arguments['method'], args: readonly unknown[]): Arguments {
  // `list.map(connect)` also passes an index and the list.
  const isMapped = typeof args[1] === 'number' && Array.isArray(args[2]);
  const [first, second, third] = isMapped ? [args[0]] : args;
  if (typeof first === 'object' && first !== null && !Array.isArray(first) && !(first instanceof URL)) {
    const extra = typeof second === 'string' ? { servers: second } : second;
    return { method, servers: (first as ConnectOptions).servers, options: first, extra };
  }
  const options = checkOptions<ConnectOptions>(typeof second === 'function' ? {} : (second ?? {}));
  const listOf = (servers: unknown): string => [servers].flat().join();
  if (first !== undefined && options.servers !== undefined && listOf(first) !== listOf(options.servers))
    throw badRequest(`${method}() got addresses both as its first argument and as servers; give one`);
  const isOmitted = first === undefined || first === '';
  return { method, servers: isOmitted ? options.servers : first, options, extra: third };
}

function newClient(given: Arguments): Client {
  const target = resolveTarget(given.servers, process.env);
  if (target.directory !== undefined) {
    const origin = target.source === 'variable' ? URL_VARIABLE : 'its argument';
    throw badRequest(
      `${given.method}() cannot open the directory that ${origin} names; pass the directory to open() from kvorum/local, ` +
        'or name a server as kvorum://HOST:PORT',
    );
  }
  const client = rootClientOf(target, given);
  return target.url?.namespace === undefined ? client : client.owningNamespace(target.url.namespace);
}

function rootClientOf(target: Target, given: Arguments): NetworkClient {
  const { method, options, extra, keepAlive } = given;
  refuseUnknownOptions(method, options, CONNECT_OPTIONS, extra);
  const credentials = resolveCredentials(options, target, process.env);
  const transport = webSocketTransport({
    credentials,
    localPort: checkLocalPort(options.localPort),
    name: nameOf(options),
    keepAlive,
  });
  return new NetworkClient(
    wholeScope(
      new ClientContext({
        servers: target.seeds.map(({ address }) => address),
        transport,
        failureNotes: variableNotes(target, options, process.env),
        ...settingsOf(options, target.url?.timeoutMs),
      }),
    ),
  );
}

export function nameOf({ name = process.env[NAME_VARIABLE] ?? '' }: ConnectOptions): string {
  if (typeof name !== 'string') throw badArgument('name must be a string', name);
  return toClientName(name);
}

export function settingsOf(
  options: ConnectOptions,
  defaultTimeoutMs = DEFAULT_TIMEOUT_MS,
): Pick<ContextOptions, 'timeoutMs' | 'after' | 'giveUpRefusedMs'> {
  const timeoutMs = checkTimeout(options.timeoutMs ?? defaultTimeoutMs);
  const after = options.after === undefined ? undefined : parseToken(options.after);
  return { timeoutMs, after, giveUpRefusedMs: checkTimeout(options.giveUpRefusedMs ?? timeoutMs) };
}
