/**
 * The names of clients, what a node records about each connection, and the request that lists or disconnects them.
 */
import type { Reader, Writer } from '../encoding/codec.ts';
import type { Holder } from '../structures/holdings.ts';

/** The header that carries a client's name, as UTF-8 that may be percent-encoded. @internal */
export const CLIENT_NAME_HEADER = 'kvorum-client-name';
const CLIENT_NAME_LENGTH_MAX = 128;

/** The names of Kvorum's own clients. With an admin's rights, they get into a node that is full. @internal */
export const ownClientNames = {
  admin: 'kvorum-admin',
  dashboard: 'kvorum-dashboard',
  node: 'kvorum-node',
  gateway: 'kvorum-gateway',
} as const;

/** Cuts a text to a valid name, with spaces for its control characters. @internal */
export function toClientName(text: string): string {
  return text.slice(0, CLIENT_NAME_LENGTH_MAX).replaceAll(/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, ' ');
}

/** @internal */
export function clientNameProblem(name: string): string | undefined {
  return name === toClientName(name)
    ? undefined
    : `must be text of at most ${CLIENT_NAME_LENGTH_MAX} characters, without control characters`;
}

/** @internal */
export type SharedResource = 'connections' | 'watches' | 'bytes' | 'reads';

/** The resource usage of one connection. The component that serves the connection keeps it up to date. @internal */
export interface ClientAccount {
  readonly holder: Holder;
  /** The requests since the connection opened. Each operation of a batch counts as one. */
  requests: number;
  watches: number;
  /** Requests and replies in memory, apart from those in the socket's own buffer. */
  heldBytes: number;
  /** Functions that each return further bytes in memory, such as those in the watch of an event stream. */
  meters?: Set<() => number> | undefined;
  /**
   * Reports bytes that were buffered, however briefly. One turn of the event loop can move more bytes than the node's
   * memory budget allows.
   */
  onTraffic(bytes: number): void;
  /**
   * Reports that the node has run out of the resource, and has refused it to this client or reassigned it to another.
   */
  onRefused(resource: SharedResource): void;
}

/** Creates an account that does not appear in the list of clients. @internal */
export function unlistedAccount(
  holder: Holder,
  onRefused: ClientAccount['onRefused'] = () => undefined,
): ClientAccount {
  return { holder, requests: 0, watches: 0, heldBytes: 0, onTraffic: () => undefined, onRefused };
}

/**
 * Selects client connections. Each field that is present must match exactly. The empty string matches a client without
 * a token or a name.
 */
export interface ClientFilter {
  readonly token?: string | undefined;
  readonly address?: string | undefined;
  readonly name?: string | undefined;
}

const FILTER_FIELDS = ['token', 'address', 'name'] as const;

export function writeClientFilter(writer: Writer, filter: ClientFilter): void {
  for (const field of FILTER_FIELDS) {
    const text = filter[field];
    writer.bool(text !== undefined);
    if (text !== undefined) writer.text(text);
  }
}

export function readClientFilter(reader: Reader): ClientFilter {
  const filter: Record<string, string> = {};
  for (const field of FILTER_FIELDS) if (reader.bool()) filter[field] = reader.text(3 * CLIENT_NAME_LENGTH_MAX);
  return filter;
}

/** The connections to one node that have the same token, address, name and protocol. @internal */
export interface ClientGroup {
  /** The token's name, "(node)" for a node certificate, or empty. */
  readonly token: string;
  readonly address: string;
  /** The proxy or relay that reported `address`, or empty. */
  readonly via: string;
  readonly name: string;
  /**
   * How the clients connect. A `relay` connection is forwarded to another node. A `gateway` connection carries the HTTP
   * and Redis requests that another node has received.
   */
  readonly protocol: 'websocket' | 'http' | 'redis' | 'relay' | 'gateway';
  /** The number of open connections. A group stays listed with 0 for a few seconds after its last one has closed. */
  readonly connections: number;
  /** The age of the oldest connection. */
  readonly ageMs: number;
  readonly requestsPerSecond: number;
  readonly receivedBytesPerSecond: number;
  readonly sentBytesPerSecond: number;
  readonly watches: number;
  readonly bufferedBytes: number;
}

/** The reply to a `clients` request, as JSON. @internal */
export interface ClientList {
  /** The matching groups, the busiest first. */
  readonly groups: readonly ClientGroup[];
  /** The number of connections in all matching groups, including the groups that were cut from `groups`. */
  readonly connections: number;
}

/** Sorts by load. A connection, a request per second, ten watches and 16 KiB weigh the same. @internal */
export function busiestFirst(a: ClientGroup, b: ClientGroup): number {
  return loadOf(b) - loadOf(a);
}

function loadOf(group: ClientGroup): number {
  const bytes = group.bufferedBytes + group.receivedBytesPerSecond + group.sentBytesPerSecond;
  return group.connections + group.requestsPerSecond + group.watches / 10 + bytes / 16_384;
}
