/**
 * Protects the server from requests that a foreign web page makes through a user's browser. Listening on loopback is no
 * protection: any page may open a WebSocket to any address, and DNS rebinding can make the page's origin point to this
 * server.
 *
 * So the `Host` header must name this server: an IP literal, which cannot be rebound, `localhost`, or a configured
 * name. A request with side effects (an upgrade, or any method but GET and HEAD) that has an `Origin` header must come
 * from a page of this server, served directly or through a proxy. Clients other than browsers send no `Origin`.
 */
import { isIP, isIPv4, isIPv6 } from 'node:net';

/** The parts of a request that the check uses. */
export interface Asked {
  readonly method: string;
  /** The request target, as it was sent. */
  readonly target: string;
  /** The values of all `Host` headers and all `Origin` headers. */
  readonly hosts: readonly string[];
  readonly origins: readonly string[];
  readonly upgrade: boolean;
  /** True for HTTP/1.0, which no browser speaks. */
  readonly isHostOptional?: boolean;
  /** The `Sec-Fetch-Site` header. Browsers send it only over TLS and to loopback. */
  readonly fetchSite?: string | undefined;
  /** Whether the request has `X-Requested-With`, as the dashboard's have. */
  readonly hasCustomHeader?: boolean;
}

export interface Refusal {
  readonly status: 400 | 401 | 403 | 404 | 417 | 421 | 426 | 502 | 503;
  readonly reason: string;
  readonly code?: 'busy';
}

/** The accepted host names. Lookups are in lower case. */
export type HostNames = Pick<ReadonlySet<string>, 'has'>;

interface Host {
  /** In canonical form. */
  readonly name: string;
  readonly port: string | undefined;
}

/** Matches a name or a bracketed IPv6 address, with an optional port and nothing else. */
const HOST = /^(\[[0-9A-Fa-f:.]{2,45}\]|[0-9A-Za-z._-]{1,253}\.?)(?::(\d{1,5}))?$/;

/** Returns why the request is refused, or undefined if it is allowed. @internal */
export function refusalByOrigin(asked: Asked, names: HostNames): Refusal | undefined {
  // A target with a host of its own would overrule the header that is checked here (RFC 9112, 3.2.2).
  if (!asked.target.startsWith('/'))
    return { status: 400, reason: 'the request target must be a path, such as /status' };
  const [header, ...more] = asked.hosts;
  if (header === undefined) {
    if (asked.isHostOptional === true) return refusalOfPage(asked, undefined, names);
    return { status: 400, reason: 'the request has no Host header, which HTTP/1.1 requires; add one' };
  }
  if (more.length > 0) return { status: 400, reason: 'the request has more than one Host header' };
  const host = parseHost(header);
  if (host === undefined) return { status: 400, reason: 'the Host header is not HOST or HOST:PORT' };
  if (!isAccepted(host, names)) {
    return {
      status: 421,
      reason: `this server does not accept the host name ${host.name}; to allow it, start the server with --allowed-host ${host.name}`,
    };
  }
  return refusalOfPage(asked, host, names);
}

function refusalOfPage(asked: Asked, host: Host | undefined, names: HostNames): Refusal | undefined {
  const { method, upgrade, origins } = asked;
  if (origins.length === 0 || (!upgrade && (method === 'GET' || method === 'HEAD'))) return undefined;
  const page = parseHost(/^https?:\/\/(.*)$/.exec(origins.join())?.[1] ?? '');
  // A proxy that rewrites Host hides a rebound name, which then shows only in Origin.
  const isNamed = page !== undefined && isAccepted(page, names);
  if (isNamed && isSameOrigin(asked, page, host, names)) return undefined;
  const remedy = isNamed ? 'let it forward the Host header unchanged' : 'pass its name to --allowed-host';
  return {
    status: 403,
    reason: `cross-origin requests are not allowed; if the page comes from this server through a proxy, ${remedy}`,
  };
}

/** Whether the browser sent the request to the origin of its page. A proxy may have changed Host since. */
function isSameOrigin(asked: Asked, page: Host, host: Host | undefined, names: HostNames): boolean {
  if (asked.fetchSite !== undefined) return asked.fetchSite === 'same-origin';
  if (page.name === host?.name && page.port === host.port) return true;
  // A page of another origin can send a custom header, PUT or DELETE only after a CORS preflight, which this server
  // never grants.
  if (asked.hasCustomHeader === true) return true;
  const isOtherPort = page.name === host?.name && host.port !== undefined;
  return (asked.method === 'PUT' || asked.method === 'DELETE') && names.has(page.name) && !isOtherPort;
}

function parseHost(text: string): Host | undefined {
  const [, name, port] = HOST.exec(text) ?? [];
  return name === undefined || Number(port) > 65535 ? undefined : { name: canonical(name), port };
}

/**
 * Converts to lower case, and removes the final dot of a fully qualified name. An IP address keeps the dot, which makes
 * it invalid.
 */
function canonical(name: string): string {
  return (name.endsWith('.') && !isIPv4(name.slice(0, -1)) ? name.slice(0, -1) : name).toLowerCase();
}

function isAccepted({ name }: Host, names: HostNames): boolean {
  const isAddress = name.startsWith('[') ? isIPv6(name.slice(1, -1)) : isIPv4(name);
  return isAddress || name === 'localhost' || names.has(name);
}

/** Returns the server's names in the canonical form that the check compares. IP addresses are left out. */
export function hostNames(names: readonly string[]): ReadonlySet<string> {
  return new Set(names.filter((name) => isIP(name) === 0).map(canonical));
}
