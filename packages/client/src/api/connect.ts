/**
 * Creates clients: validates the options and constructs the network client.
 */
import type { Address, Dialer, GroupId, KvorumError } from '@kvorum/common';
import { toClientName } from '@kvorum/common/internal';
import type { Seen } from '../core/index.ts';
import type { BackupRecordUpdate } from './backup-record.ts';
import type { ClientTimings } from '../core/index.ts';
import {
  badRequest,
  checkLocalPort,
  checkOptions,
  checkSeeds,
  checkTimeout,
  DEFAULT_TIMEOUT_MS,
  parseSeed,
} from './options/arguments.ts';
import { callError } from './calls/call-error.ts';
import type { CallOptions, Client, ConnectOptions, Servers } from './client.ts';
import type { NodeScrub, ScrubRequest } from './cluster/scrub.ts';
import type { ClientsRequest, NodeClients } from './cluster/survey-clients.ts';
import { ClientContext } from './context.ts';
import { resolveCredentials } from './credentials.ts';
import type { RangeOptions, ScanResult } from './key-value.ts';
import { NetworkClient } from './network-client.ts';
import type { Risk } from './options/risky-options.ts';
import { isDefaultAddress } from './options/risky-options.ts';
import { parseToken } from './options/session-token.ts';
import type { OpenTransport } from './connections/transport.ts';
import { dialerTransport, webSocketTransport } from './connections/transport.ts';
import { refuseRiskyOptions } from './options/unknown-options.ts';

/**
 * Connects to the cluster at an address, a URL, or a list of them, and fetches its layout.
 *
 * @returns A ready client. Call `close` when done, or declare it with `await using`.
 * @throws A `KvorumError`: `bad-request` for an invalid address or option, `unavailable` if no server answers within
 *   `timeoutMs` or TLS fails, `unauthenticated` if the servers refuse the credentials, `unsupported-version` if no seed
 *   speaks a compatible protocol version, `cancelled` if `signal` is aborted.
 */
export function connect(servers: Servers, options?: Omit<ConnectOptions, 'servers'>): Promise<Client>;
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
  const given = argumentsOf('connect', args);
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
 * Creates a client of the cluster at an address, a URL, or a list of them.
 *
 * @returns A client that connects on its first operation. Call `close` when done.
 * @throws A `KvorumError` with the code `bad-request` for an invalid address or option.
 */
export function createClient(servers: Servers, options?: Omit<ConnectOptions, 'servers'>): Client;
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
  return clientOf(servers, dialerTransport(dialer), options, timings);
}

/**
 * Resolves once `client`, a result of `createClientOver`, has seen at least as much of `groups` as the session `after`
 * has.
 *
 * @internal
 */
export function catchUpWith(
  client: Client,
  after: Seen,
  groups: readonly GroupId[],
  options: CallOptions,
): Promise<void> {
  return (client as NetworkClient).catchUp(after, groups, options);
}

/** @internal */
export function accessTokenOf(client: Client): string | undefined {
  return (client as NetworkClient).accessToken();
}

/** Like `scan`, with the hidden keys that an export needs. */
export function scanWholeOf(client: Client, options: RangeOptions): AsyncIterableIterator<ScanResult> {
  return (client as NetworkClient).scanWhole(options);
}

/** Lists or disconnects the clients of the cluster's nodes. */
export function clientsOf(client: Client, request: ClientsRequest, options: CallOptions): Promise<NodeClients[]> {
  return (client as NetworkClient).surveyClients(request, options);
}

/** Makes the cluster's nodes verify their files. */
export function scrubNodesOf(client: Client, request: ScrubRequest, options: CallOptions): Promise<NodeScrub[]> {
  return (client as NetworkClient).scrubNodes(request, options);
}

/** Updates the cluster's backup record. Resolves with the error if that fails. */
export function recordBackup(client: Client, update: BackupRecordUpdate): Promise<KvorumError | undefined> {
  return (client as NetworkClient).recordBackup(update);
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
}

function argumentsOf(method: Arguments['method'], args: readonly unknown[]): Arguments {
  // `list.map(connect)` also passes an index and the list.
  const isMapped = typeof args[1] === 'number' && Array.isArray(args[2]);
  const [first, second, third] = isMapped ? [args[0]] : args;
  if (typeof first === 'object' && first !== null && !Array.isArray(first) && !(first instanceof URL)) {
    const extra = typeof second === 'string' ? { servers: second } : second;
    return { method, servers: (first as ConnectOptions).servers, options: first, extra };
  }
  const options = checkOptions<ConnectOptions>(
    typeof second === 'function' || isDefaultAddress(second) ? {} : (second ?? {}),
  );
  const listOf = (servers: unknown): string => [servers].flat().join();
  if (first !== undefined && options.servers !== undefined && listOf(first) !== listOf(options.servers))
    throw badRequest(`${method}() got addresses both as its first argument and as servers; give one`);
  // Up to 0.3 an address in this place was ignored, which was right for any spelling of the default.
  const isLooseDefault = !(first instanceof URL) && isDefaultAddress(first) && parseSeed(String(first)) === undefined;
  return { method, servers: first === undefined || isLooseDefault ? options.servers : first, options, extra: third };
}

function newClient({ method, servers: given, options, extra }: Arguments): Client {
  const seeds = checkSeeds(given);
  const schemes = new Set(seeds.flatMap(({ scheme }) => scheme ?? []));
  const credentials = resolveCredentials(options, schemes, process.env);
  const risks: Risk[] = ['address', 'keyspace', 'dryClient'];
  if (credentials === undefined) risks.push('tls');
  if (credentials?.().token === undefined) risks.push('credential');
  refuseRiskyOptions(method, options, CONNECT_OPTIONS, { risks, extra, beside: { servers: given } });
  const transport = webSocketTransport({
    credentials,
    localPort: checkLocalPort(options.localPort),
    name: nameOf(options),
  });
  const servers = seeds.map(({ address }) => address);
  return clientOf(servers, transport, options);
}

function nameOf(options: ConnectOptions): string {
  // Releases before 0.4 ignored `name`, so no value may be refused.
  return toClientName(typeof options.name === 'string' ? options.name : (process.env[NAME_VARIABLE] ?? ''));
}

function clientOf(
  servers: readonly Address[],
  transport: OpenTransport,
  options: ConnectOptions,
  timings?: Partial<ClientTimings>,
): Client {
  const timeoutMs = checkTimeout(options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  const after = options.after === undefined ? undefined : parseToken(options.after);
  const giveUpRefusedMs = checkTimeout(options.giveUpRefusedMs ?? timeoutMs);
  return new NetworkClient(new ClientContext({ servers, transport, timeoutMs, giveUpRefusedMs, after, timings }));
}
