/**
 * Reads and writes connection URLs: `kvorum[s]://[TOKEN@]HOST[:PORT][,HOST...][/NAMESPACE][?ca=FILE&timeout=DURATION]`.
 * The class `URL` cannot parse them, because it takes only one port. Stateless.
 *
 * Invariant: no error quotes a part of the URL, because any part of a malformed one may be its token.
 */
import type { Address } from '@kvorum/common';
import { defaultLimits, formatAddress, readDuration, showDuration } from '@kvorum/common';
import { badRequest } from './arguments.ts';
import { lacksSeparator } from './key-scope.ts';
import { hideTokens, isTokenSyntax } from './secret.ts';
import { parseHost } from './seeds.ts';

export interface ConnectionUrl {
  readonly isTls: boolean;
  readonly token?: string | undefined;
  readonly addresses: readonly Address[];
  /** The prefix of all keys, with its separator. */
  readonly namespace?: string | undefined;
  readonly caFile?: string | undefined;
  readonly timeoutMs?: number | undefined;
}

/** Throws the error of a URL. Its argument gives the cause and the remedy. */
type Refuse = (problem: string) => never;

/** Also matches a URL that lacks a slash or a quote. Without a slash or a token, "kvorum:45678" is an address. */
const START = /^\s*["']?\s*kvorums?:(?:\/|[^,@]*@)/i;
const PARTS = /^kvorum(?<tls>s?):\/\/(?:(?<login>[^/?]*)@)?(?<hosts>[^/?]*)\/?(?<path>[^?]*)\??(?<query>.*)$/is;
const FORM = 'kvorum://HOST[:PORT][,HOST...][/NAMESPACE], or kvorums://TOKEN@HOST... for TLS';
const PARAMETERS = ['ca', 'timeout'];
/** These begin a second URL, a parameter or an unexpanded variable, which must not become part of every key. */
const RESERVED_IN_PATH = /[\s,;&$"]/;

/** Whether the value is a string or a `URL` with the scheme kvorum or kvorums. The rest of it may be malformed. */
export function isConnectionUrl(value: unknown): boolean {
  return (typeof value === 'string' || value instanceof URL) && START.test(String(value));
}

/**
 * @param name - The name of the URL in errors.
 * @throws `bad-request` if the URL is malformed.
 */
export function parseConnectionUrl(given: string, name = 'the URL'): ConnectionUrl {
  const refuse: Refuse = (problem) => {
    throw badRequest(`${name} ${problem}`);
  };
  const text = unwrap(given);
  if (/\p{Cc}/u.test(text)) refuse('contains a line break or another control character; write it on one line');
  if (text.includes('#')) refuse('contains "#"; remove the comment, or write the character as %23');
  const parts = PARTS.exec(text)?.groups ?? refuse(`is malformed; write ${FORM}`);
  const { tls, login, hosts = '', path = '', query = '' } = parts;
  const isTls = tls !== '';
  if (isTls && login === undefined && path.includes('@'))
    refuse('has "@" after a slash; write a slash in the token as %2F, and "@" in the namespace as %40');
  const url = {
    isTls,
    token: login === undefined ? undefined : readToken(login, refuse),
    addresses: readHosts(hosts, refuse),
    namespace: path === '' ? undefined : readNamespace(path, refuse),
    ...readQuery(query, refuse),
  };
  if (!isTls && url.token !== undefined)
    refuse('has a token, but kvorum:// means plaintext; write kvorums:// for TLS, or remove the token');
  if (!isTls && url.caFile !== undefined)
    refuse('names a CA file, but kvorum:// means plaintext; write kvorums:// for TLS, or remove the parameter ca');
  return url;
}

/** The inverse of `parseConnectionUrl`. A namespace that ends in a letter or a digit gets its "/". */
export function formatConnectionUrl({ isTls, token, addresses, namespace, caFile, timeoutMs }: ConnectionUrl): string {
  const login = token === undefined ? '' : `${encodeURIComponent(token)}@`;
  const path = namespace === undefined ? '' : `/${encode(withSeparator(namespace))}`;
  const parameters: string[] = [];
  if (caFile !== undefined) parameters.push(`ca=${encode(caFile)}`);
  if (timeoutMs !== undefined) parameters.push(`timeout=${showDuration(timeoutMs)}`);
  const query = parameters.length === 0 ? '' : `?${parameters.join('&')}`;
  return `${isTls ? 'kvorums' : 'kvorum'}://${login}${addresses.map(formatAddress).join(',')}${path}${query}`;
}

/** A mounted secret ends with a line break, and `docker run --env-file` keeps the quotes around a value. */
function unwrap(text: string): string {
  return text
    .trim()
    .replace(/^(["'])(.*)\1$/s, '$2')
    .trim();
}

function readToken(login: string, refuse: Refuse): string {
  if (login === '') refuse('has an empty token; write the token before "@", or remove "@"');
  if (login.includes(':')) refuse('has a user name or a password; write only the token, as in kvorums://TOKEN@HOST');
  const token = decode(login) ?? '';
  if (!isTokenSyntax(token)) refuse('has no valid token before "@"; a token is one word that begins with kvorum_');
  return token;
}

function readHosts(hosts: string, refuse: Refuse): Address[] {
  if (hosts === '') refuse(`names no host; write ${FORM}`);
  if (hideTokens(hosts) !== hosts) refuse('has a token in the place of a host; write kvorums://TOKEN@HOST');
  const remedy = 'write HOST, HOST:PORT or [IPV6]:PORT with a port from 1 to 65535, and commas between the hosts';
  return hosts
    .split(',')
    .map((host, index) => parseHost(host.trim()) ?? refuse(`has an invalid host at position ${index + 1}; ${remedy}`));
}

function readNamespace(path: string, refuse: Refuse): string {
  const namespace = decode(path) ?? refuse('has a namespace that is not percent-encoded UTF-8; write "%" as %25');
  if (hideTokens(namespace) !== namespace) refuse('has a token in its namespace; write kvorums://TOKEN@HOST/NAMESPACE');
  if (RESERVED_IN_PATH.test(path)) {
    const remedy =
      'list all hosts before the namespace, begin the parameters with "?", or percent-encode the character';
    refuse(`has a blank or one of , ; & $ " in its namespace; ${remedy}`);
  }
  const prefix = withSeparator(namespace);
  const bytesMax = defaultLimits.keyBytesMax - 1;
  if (Buffer.byteLength(prefix) > bytesMax) refuse(`has a namespace of more than ${bytesMax} bytes; shorten it`);
  return prefix;
}

/** Keeps the namespace "shop" apart from the keys of "shop2". */
function withSeparator(namespace: string): string {
  return lacksSeparator(namespace) ? `${namespace}/` : namespace;
}

function readQuery(query: string, refuse: Refuse): Pick<ConnectionUrl, 'caFile' | 'timeoutMs'> {
  const parameters = new URLSearchParams(query);
  for (const name of parameters.keys()) {
    if (!PARAMETERS.includes(name))
      refuse('has an unknown parameter; it takes ca=FILE and timeout=DURATION, and a token before the hosts');
    if (parameters.getAll(name).length > 1) refuse(`has the parameter ${name} twice; remove one`);
  }
  const caFile = parameters.get('ca') ?? undefined;
  if (caFile === '') refuse('has an empty parameter ca; write ca=FILE, or remove it');
  const timeout = parameters.get('timeout');
  if (timeout === null) return { caFile };
  const timeoutMs = readDuration(timeout, 'ms') ?? 0;
  if (timeoutMs < 1) refuse('has an invalid timeout; write a duration from 1ms, such as timeout=10s');
  return { caFile, timeoutMs: Math.min(Math.round(timeoutMs), Number.MAX_SAFE_INTEGER) };
}

function decode(text: string): string | undefined {
  try {
    return decodeURIComponent(text);
  } catch {
    return undefined;
  }
}

/** Keeps "/" and ":" readable, and encodes the characters that a shell interprets. */
function encode(text: string): string {
  return encodeURIComponent(text)
    .replaceAll(/[!'()*]/g, (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%2F', '/')
    .replaceAll('%3A', ':');
}
