/**
 * Parses the addresses of seeds, which are the servers that a client contacts first. Stateless.
 */
import type { Address } from '@kvorum/common';
import { parseAddress } from '@kvorum/common';
import { badArgument, badRequest } from './arguments.ts';
import { hideTokens } from './secret.ts';

const DEFAULT_PORT = 45678;
/** The default of the `servers` option. */
export const DEFAULT_SERVER = '127.0.0.1:45678';

/** A name, an IPv4 address or a bracketed IPv6 address. A lone number is more likely a port, and "-x" a flag. */
const HOST_ALONE = /^(?!\d+$)(?:\w[^:]*|\[.*\])$/;

export type Scheme = 'ws' | 'wss';

export interface Seed {
  readonly address: Address;
  readonly scheme: Scheme | undefined;
}

/**
 * Parses "HOST:PORT", alone or after ws://, wss://, http:// or https://. A node serves them all on one port. @internal
 */
export function parseSeed(text: string): Seed | undefined {
  const [, scheme, rest = text] = /^(wss?|https?):\/\/(.*?)\/?$/i.exec(text) ?? [];
  const address = parseAddress(rest);
  return address && { address, scheme: scheme?.toLowerCase().replace('http', 'ws') as Scheme | undefined };
}

/** Parses "HOST:PORT", or "HOST" for the default port. A token is no host: it must not reach a name server. */
export function parseHost(text: string): Address | undefined {
  if (hideTokens(text) !== text) return undefined;
  return parseAddress(HOST_ALONE.test(text) ? `${text}:${DEFAULT_PORT}` : text);
}

/** Parses an array of addresses, or one comma-separated string. */
export function checkSeeds(servers: unknown): Seed[] {
  const names: unknown[] = Array.isArray(servers) ? servers : [servers];
  const texts = names.flatMap((name) => {
    if (name instanceof URL) return textOfUrl(name);
    if (typeof name === 'string') return name.split(',').map((part) => part.trim());
    throw badArgument('a server must be a "HOST:PORT" string or a URL', name);
  });
  if (texts.length === 0) throw badRequest('servers is empty; give at least one "HOST:PORT"');
  return texts.map(checkSeed);
}

/** After a scheme the port is required, because `URL` gives those schemes other default ports. */
function checkSeed(text: string): Seed {
  const seed = parseSeed(text);
  if (seed !== undefined) return seed;
  const address = parseHost(text);
  if (address !== undefined) return { address, scheme: undefined };
  if (/^rediss?:/i.test(text))
    throw badRequest(`a Redis URL is only for Redis clients; write HOST:PORT of the node, like ${DEFAULT_SERVER}`);
  const remedy = `write HOST:PORT, like ${DEFAULT_SERVER}, or wss://HOST:PORT for TLS`;
  const limits = /@|\?|#|[^/:]\/./.test(text)
    ? '; an address has no credentials, path or query, unless it is a URL such as kvorums://TOKEN@HOST/NAMESPACE'
    : '';
  const shown = hideTokens(text)
    .replace(/^(\w+:\/\/)?.*(?<!\[hidden\])@/s, '$1...@')
    .replace(/\?.*/s, '?...');
  throw badRequest(`"${shown}" is not an address; ${remedy}${limits}`);
}

/** Returns a URL as text, with the default port of its scheme, which `href` omits. */
function textOfUrl({ href, origin, port, protocol }: URL): string {
  if (port !== '' || href !== `${origin}/`) return href;
  return `${origin}:${protocol === 'wss:' || protocol === 'https:' ? 443 : 80}`;
}
