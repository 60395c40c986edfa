/**
 * What the flags and the variables say about the connection to a cluster. A flag overrides the same setting of a URL,
 * and the URL overrides the variables of the CA and the token.
 */
import path from 'node:path';
import { DEFAULT_TIMEOUT_MS, hideTokens } from '@kvorum/client';
import type { ConnectionUrl, Target } from '@kvorum/client/internal';
import { formatConnectionUrl, resolveTarget, URL_VARIABLE } from '@kvorum/client/internal';
import { formatAddress } from '@kvorum/common';
import { quoteForShell } from '../text/shell-quoting.ts';
import type { SecurityFlags, SecurityOptions } from './security-flags.ts';
import { securityOptions } from './security-flags.ts';

export interface ConnectionFlags extends SecurityFlags {
  readonly server?: string[];
  readonly timeout?: number;
}

export interface Connection {
  readonly target: Target;
  /** The target's addresses as HOST:PORT. */
  readonly servers: readonly string[];
  readonly timeoutMs: number;
  readonly security: SecurityOptions;
  /** The absolute path of the CA file in use. */
  readonly caFile: string | undefined;
  readonly isTls: boolean;
  /** The same connection as flags that are quoted for a shell. They hold in another directory. */
  readonly shellWords: readonly string[];
}

const URL_IN_SHELL = process.platform === 'win32' ? `"%${URL_VARIABLE}%"` : `"$${URL_VARIABLE}"`;

/** Throws `bad-request` for a malformed address or URL. */
export function connectionOf(flags: ConnectionFlags): Connection {
  const target = resolveTarget(flags.server, process.env);
  const { source, url, seeds, directory } = target;
  const servers = seeds.map(({ address }) => formatAddress(address));
  const files = filesOf(flags, target);
  const fileWords = Object.entries({
    '--ca-file': files.caFile,
    '--token-file': files.tokenFile,
    '--security-dir': files.securityDir,
  }).flatMap(([flag, file]) => (file === undefined ? [] : [flag, quoteForShell(file)]));
  const serverWord =
    url === undefined ? quoteForShell(directory ?? (flags.server ?? servers).join(',')) : urlWord(flags, url, source);
  return {
    target,
    servers,
    timeoutMs: flags.timeout ?? url?.timeoutMs ?? DEFAULT_TIMEOUT_MS,
    security: securityOptions(flags),
    caFile: files.caFile ?? (files.securityDir && path.join(files.securityDir, 'ca.crt')),
    isTls: url?.isTls ?? (fileWords.length > 0 || seeds.some(({ scheme }) => scheme === 'wss')),
    shellWords: ['-s', serverWord, ...fileWords],
  };
}

/** Replaces the arguments in process lists if they contain a token. */
export function hideTokenFromProcessList(program: string, argv: readonly string[]): void {
  if (argv.some((argument) => hideTokens(argument) !== argument)) process.title = program;
}

/** The absolute paths of the credentials that the library will use. */
function filesOf({ caFile, tokenFile, securityDir }: SecurityFlags, { url }: Target) {
  const absolute = (file: string | undefined): string | undefined => (file ? path.resolve(file) : undefined);
  const hasDefaults = securityDir === undefined && url?.isTls !== false;
  const defaultCaFile = hasDefaults ? (url?.caFile ?? process.env['KVORUM_CA_FILE']) : undefined;
  const defaultTokenFile = hasDefaults && url?.token === undefined ? process.env['KVORUM_TOKEN_FILE'] : undefined;
  return {
    caFile: absolute(caFile ?? defaultCaFile),
    tokenFile: absolute(tokenFile ?? defaultTokenFile),
    securityDir: absolute(securityDir),
  };
}

/** A token that the flags do not override stays in its variable, or else must be hidden by the printing caller. */
function urlWord({ tokenFile, securityDir }: SecurityFlags, url: ConnectionUrl, source: Target['source']): string {
  const token = (tokenFile ?? securityDir) === undefined ? url.token : undefined;
  if (token !== undefined && source === 'variable') return URL_IN_SHELL;
  return quoteForShell(formatConnectionUrl({ ...url, token, caFile: undefined }));
}
