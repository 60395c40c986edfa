/**
 * Decides where a client connects: to the servers that the caller names, or else to those of `KVORUM_URL`, or else to
 * the default address. The caller and the variable may also name a directory. Stateless.
 *
 * Invariant: a URL applies as a whole or not at all, so its token goes only to its own hosts.
 */
import path from 'node:path';
import { EMBEDDED_ADDRESS } from '@kvorum/common/internal';
import { badRequest } from './arguments.ts';
import type { ConnectionUrl } from './connection-url.ts';
import { isConnectionUrl, parseConnectionUrl } from './connection-url.ts';
import { beginsLikePath, isFileUrl, looksLikeAddress, pathOfFileUrl } from './directory-path.ts';
import type { Seed } from './seeds.ts';
import { checkSeeds, DEFAULT_SERVER } from './seeds.ts';

export type Environment = Readonly<Record<string, string | undefined>>;

export const URL_VARIABLE = 'KVORUM_URL';

export interface Target {
  readonly source: 'caller' | 'variable' | 'default';
  readonly seeds: readonly Seed[];
  readonly url?: ConnectionUrl;
  /** The absolute path of a directory that `open` has made. */
  readonly directory?: string;
}

/** Throws `bad-request` for a malformed address or URL. */
export function resolveTarget(servers: unknown, environment: Environment): Target {
  if (servers !== undefined) return namedTarget(servers);
  const variable = environment[URL_VARIABLE] ?? '';
  if (variable.trim() === '') return { source: 'default', seeds: checkSeeds(DEFAULT_SERVER) };
  if (isConnectionUrl(variable)) return urlTarget('variable', parseConnectionUrl(variable, URL_VARIABLE));
  // Programs pass this variable to `open`, for which a single name is a directory too.
  if (namesDirectory(variable)) return directoryTarget('variable', variable);
  throw badRequest(
    `${URL_VARIABLE} holds neither a connection URL nor a directory; write kvorum://HOST:PORT, or kvorums:// for TLS`,
  );
}

/** The name of the target's URL in errors. */
export function urlNameOf({ source }: Target): string {
  return source === 'variable' ? URL_VARIABLE : 'the URL';
}

function namedTarget(servers: unknown): Target {
  const names: unknown[] = [servers].flat();
  if (names.length === 1 && isConnectionUrl(names[0])) return urlTarget('caller', parseConnectionUrl(String(names[0])));
  const directory = names.find((name) => typeof name === 'string' && beginsLikePath(name) && namesDirectory(name));
  if (directory !== undefined && names.length > 1)
    throw badRequest('a directory cannot be combined with other servers; name only one of them');
  if (typeof directory === 'string') return directoryTarget('caller', directory);
  const parts = names.flatMap((name) => (typeof name === 'string' ? name.split(',') : [name]));
  if (parts.some(isConnectionUrl))
    throw badRequest('a URL cannot be combined with other servers; list all hosts in it, as in kvorum://HOST1,HOST2');
  return { source: 'caller', seeds: checkSeeds(servers) };
}

function namesDirectory(text: string): boolean {
  return isFileUrl(text) || !looksLikeAddress(text);
}

function directoryTarget(source: Target['source'], text: string): Target {
  const directory = isFileUrl(text) ? pathOfFileUrl(text) : text;
  if (directory === undefined) throw badRequest('the file: URL names no absolute path; write file:///PATH');
  return { source, seeds: [{ address: EMBEDDED_ADDRESS, scheme: undefined }], directory: path.resolve(directory) };
}

function urlTarget(source: Target['source'], url: ConnectionUrl): Target {
  return { source, seeds: url.addresses.map((address) => ({ address, scheme: undefined })), url };
}
