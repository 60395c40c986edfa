/**
 * Decides where a client connects: to the servers that the caller names, or else to those of `KVORUM_URL`, or else to
 * the default address. Stateless.
 *
 * Invariant: a URL applies as a whole or not at all, so its token goes only to its own hosts.
 */
import { badRequest } from './arguments.ts';
import type { ConnectionUrl } from './connection-url.ts';
import { isConnectionUrl, parseConnectionUrl } from './connection-url.ts';
import type { Seed } from './seeds.ts';
import { checkSeeds, DEFAULT_SERVER } from './seeds.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export const URL_VARIABLE = 'KVORUM_URL';

export interface Target {
  readonly source: 'caller' | 'variable' | 'default';
  readonly seeds: readonly Seed[];
  readonly url?: ConnectionUrl;
}

/** Throws `bad-request` for a malformed address or URL. */
export function resolveTarget(servers: unknown, environment: Environment): Target {
  if (servers !== undefined) return namedTarget(servers);
  const variable = environment[URL_VARIABLE] ?? '';
  // Programs of earlier releases may keep an address of another form in this variable, and read it themselves.
  if (!isConnectionUrl(variable)) return { source: 'default', seeds: checkSeeds(DEFAULT_SERVER) };
  return urlTarget('variable', parseConnectionUrl(variable, URL_VARIABLE));
}

/** The name of the target's URL in errors. */
export function urlNameOf({ source }: Target): string {
  return source === 'variable' ? URL_VARIABLE : 'the URL';
}

function namedTarget(servers: unknown): Target {
  const names: unknown[] = [servers].flat();
  if (names.length === 1 && isConnectionUrl(names[0])) return urlTarget('caller', parseConnectionUrl(String(names[0])));
  const parts = names.flatMap((name) => (typeof name === 'string' ? name.split(',') : [name]));
  if (parts.some(isConnectionUrl))
    throw badRequest('a URL cannot be combined with other servers; list all hosts in it, as in kvorum://HOST1,HOST2');
  return { source: 'caller', seeds: checkSeeds(servers) };
}

function urlTarget(source: Target['source'], url: ConnectionUrl): Target {
  return { source, seeds: url.addresses.map((address) => ({ address, scheme: undefined })), url };
}
