/**
 * Chooses the HTTP proxy for a URL, by the variables of AWS's command line.
 * Invariant: no message quotes a variable, because a proxy's URL may hold a password.
 */
import { BlockList, isIP } from 'node:net';
import { KvorumError } from '@kvorum/common';
import type { Environment } from '../../text/style.ts';

/** Loopback and link-local addresses, which would mean another machine to a proxy. */
const ALWAYS_DIRECT = ['localhost', '127.0.0.0/8', '::1', '169.254.0.0/16', 'fe80::/10'];

/** Returns undefined for a direct connection. */
export function proxyFor(url: URL, env: Environment): URL | undefined {
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const value = proxyVariable(env, name);
  const exceptions = [...ALWAYS_DIRECT, ...proxyVariable(env, 'NO_PROXY').split(/[\s,]+/)];
  if (value === '' || exceptions.some((exception) => covers(exception.toLowerCase(), url))) return undefined;
  const proxy = value.includes('://') ? value : `http://${value}`;
  if (!isProxyUrl(proxy))
    throw new KvorumError(
      'bad-request',
      `${name} must be a URL such as http://HOST:PORT; percent-encode the user and password in it`,
    );
  return new URL(proxy);
}

/** A raw "/", "\", "?" or "#" ends the host early, so that a part of the user or password would be dialed. */
function isProxyUrl(text: string): boolean {
  try {
    const { protocol, username, password, pathname, search, hash } = new URL(text);
    // The agents decode these, and would throw on a raw "%".
    decodeURIComponent(`${username}:${password}`);
    return ['http:', 'https:'].includes(protocol) && !`${pathname}${search}${hash}`.includes('@');
  } catch {
    return false;
  }
}

/** The lower-case name takes precedence, even if its value is empty. */
function proxyVariable(env: Environment, name: string): string {
  return (env[name.toLowerCase()] ?? env[name] ?? '').trim();
}

/** An entry of NO_PROXY is "*", a subnet, or an address or domain with an optional port. */
function covers(exception: string, url: URL): boolean {
  if (exception === '*') return true;
  const port = url.port || (url.protocol === 'https:' ? '443' : '80');
  const hasPort = isIP(exception) === 0 && exception.endsWith(`:${port}`);
  const pattern = withoutBrackets(hasPort ? exception.slice(0, exception.lastIndexOf(':')) : exception);
  const host = withoutBrackets(url.hostname);
  if (isIP(host) !== 0) return isInSubnet(host, pattern);
  const domain = pattern.replace(/^\*?\./, '');
  return domain !== '' && (host === domain || host.endsWith(`.${domain}`));
}

/** `subnet` is in CIDR notation, or is one address. Any other text contains no address. */
function isInSubnet(address: string, subnet: string): boolean {
  const [network = '', length] = subnet.split('/');
  const bitsMax = isIP(network) === 4 ? 32 : 128;
  const bits = length === undefined ? bitsMax : Number.parseInt(length, 10);
  if (isIP(network) === 0 || !(bits >= 0 && bits <= bitsMax)) return false;
  const list = new BlockList();
  list.addSubnet(network, bits, familyOf(network));
  return list.check(address, familyOf(address));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}
