/**
 * Identifiers shared by every package.
 */

/**
 * A node's stable number, assigned when it joins and kept in its data directory. Ids are sparse, so never use one as an
 * array index.
 */
export type NodeId = number;

/** A replication group's number. Group 0 holds the layout; groups 1..P hold the partitions. */
export type GroupId = number;

/** The group whose replicated state is the layout itself. */
export const METADATA_GROUP: GroupId = 0;

/** Where a node listens. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

/**
 * The address that the layout stores for the node of an opened directory, which has no port. Nothing listens there, and
 * people see {@link EMBEDDED_NAME} instead.
 */
export const EMBEDDED_ADDRESS: Address = { host: '127.255.255.254', port: 1 };
/** No host can have this name. */
export const EMBEDDED_NAME = '(embedded)';

/** "host:port", with brackets around an IPv6 host; "(embedded)" for the node of an opened directory. */
export function formatAddress(address: Address): string {
  const isEmbedded = address.port === EMBEDDED_ADDRESS.port && address.host === EMBEDDED_ADDRESS.host;
  return isEmbedded ? EMBEDDED_NAME : authorityOf(address);
}

/** The address as a part of a URL. */
export function authorityOf({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Compares addresses as text. Two names of one machine count as different. */
export function isSameAddress(a: Address, b: Address): boolean {
  return formatAddress(a) === formatAddress(b);
}

/** Whether the host is a wildcard address, which a server can listen on but a client cannot connect to. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** Whether only this machine reaches the host. No name counts but `localhost`, because DNS may change. */
export function isLoopback(host: string): boolean {
  return /^(?:localhost|::1|(?:::ffff:)?127(?:\.\d{1,3}){3})$/i.test(host);
}

/**
 * Whether the text is a DNS name, a container name or an IP address. It rejects characters that would change the
 * meaning of a URL.
 */
export function isHost(host: string): boolean {
  return /^[0-9A-Za-z._-]{1,253}$/.test(host) || (host.includes(':') && /^[0-9A-Fa-f:.]{2,45}$/.test(host));
}

/** Parses what `formatAddress` writes. Returns undefined when the text is not an address with a port of 1 to 65535. */
export function parseAddress(text: string): Address | undefined {
  if (text === EMBEDDED_NAME) return EMBEDDED_ADDRESS;
  const match = /^(?:\[([0-9A-Fa-f:.]+)\]|([^\s:/[\]]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !isHost(host) || port < 1 || port > 65535) return undefined;
  return { host, port };
}

/** Returns a node's display name, such as "n3". */
export function nodeName(node: NodeId): string {
  return `n${node}`;
}

export function nodeNames(nodes: readonly NodeId[], separator = ', '): string {
  return nodes.map(nodeName).join(separator);
}
