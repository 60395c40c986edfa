/**
 * Parses the URL of a Redis server as redis-cli, ioredis, node-redis, redis-py and Celery write it. Stateless.
 *
 * Invariant: no error quotes the URL, since any part of a malformed one may belong to a password.
 */
import { unescape } from 'node:querystring';
import { UsageError } from '../../text/words.ts';
import { SENTINEL_REMEDY } from './source-url.ts';

export type Endpoint = { readonly host: string; readonly port: number } | { readonly path: string };

export interface RedisUrl {
  /** The URL without its login and options. */
  readonly shown: string;
  readonly endpoint: Endpoint;
  readonly family: number | undefined;
  readonly usesTls: boolean;
  readonly user: string;
  readonly password: string;
  /** Whether `user` stood alone before the "@", and so may be a password. */
  readonly isLoneWord: boolean;
  readonly database: number | undefined;
  readonly options: URLSearchParams;
  /** The names of the options that have no effect, as far as they are safe to show. */
  readonly ignored: readonly string[];
}

const DEFAULT_PORT = '6379';
const DATABASE_OPTIONS = ['db', 'virtual_host', 'database'];
const TLS_OPTION = /^ssl_(?:cert_reqs|check_hostname|ca_certs|ca_data|ca_path|certfile|keyfile|password)$/;
const USED_OPTIONS = [...DATABASE_OPTIONS, 'username', 'password', 'host', 'port', 'path', 'family', 'tls', 'ssl'];
/** An option whose value may hold an "@". */
const TEXT_OPTION = /[?&](?:[\w.]*(?:password|passphrase|name|prefix)|path|ssl_\w+)=/i;
const MALFORMED = 'the URL must be redis://HOST[:PORT][/DATABASE], the same with rediss:// for TLS, or unix:///PATH';

export function parseRedisUrl(text: string): RedisUrl {
  if (/[;,](?:redis|valkey)s?:\/\//i.test(text))
    throw new UsageError('the URL lists several servers; name only one, from which the import finds all shards');
  const { scheme, login, address, place, options } = split(text);
  const names = [...new Set(options.keys())];
  if (names.some((name) => /^sentinel(?:s|MasterId)\b/.test(name))) throw new UsageError(SENTINEL_REMEDY);
  const usesTls = /^(?:redis|valkey)s:/i.test(scheme) || isOn(options.get('tls') ?? options.get('ssl'));
  if (!usesTls && names.some((name) => TLS_OPTION.test(name)))
    throw new UsageError('the URL has ssl_ options, but its scheme means no TLS; use rediss://, or remove them');
  const family = options.get('family');
  if (family && !/^(?:0|(?:IPv)?[46])$/i.test(family)) throw new UsageError('the option family must be 0, 4 or 6');
  const [user = '', ...passwordParts] = login.split(':');
  const password = unescape(passwordParts.join(':')) || (options.get('password') ?? '');
  // What follows a password may be its rest, after an "&" that was not encoded.
  const secretAt = names.findIndex((name) => /pass/i.test(name));
  const safeNames = secretAt < 0 ? names : names.slice(0, secretAt + 1);
  return {
    shown: scheme + address,
    endpoint: endpointOf(place, options),
    family: family ? Number(family.at(-1)) : undefined,
    usesTls,
    user: unescape(user) || (options.get('username') ?? ''),
    password,
    isLoneWord: user !== '' && passwordParts.length === 0 && password === '',
    database: databaseOf(place, options),
    options,
    ignored: safeNames.filter((name) => options.get(name) && !USED_OPTIONS.includes(name) && !TLS_OPTION.test(name)),
  };
}

/** Reads a Boolean option as redis-py does. */
export function isOn(value: string | null): boolean {
  return !/^(?:|0|f|false|n|no)$/i.test(value ?? '');
}

/** What stands between the login and the options. */
type Place = Partial<Record<'host' | 'port' | 'database' | 'path', string>>;

/** The login ends at the last "@" outside an option or a socket's path, because people do not encode passwords. */
function split(text: string) {
  const [scheme = ''] = /^[\w+-]+:(?:\/\/)?/.exec(text) ?? [];
  const body = text.slice(scheme.length);
  const isSocket = /unix|socket/i.test(scheme);
  const [beforeOption = ''] = body.split(TEXT_OPTION, 1);
  for (const head of [beforeOption, body]) {
    const loginEnd = head.lastIndexOf(isSocket && /^\/|@\//.test(head) ? '@/' : '@');
    const [address = '', ...query] = body.slice(loginEnd + 1).split('?');
    const place = isSocket ? parseSocket(address) : parseHost(address);
    if (place === undefined) continue;
    const login = body.slice(0, Math.max(loginEnd, 0));
    return { scheme, login, address, place, options: new URLSearchParams(query.join('?')) };
  }
  throw new UsageError(MALFORMED);
}

function parseSocket(address: string): Place | undefined {
  const path = /^(?:localhost)?(\/[^&]+)$/.exec(address)?.[1];
  return path === undefined ? undefined : { path: unescape(path) };
}

function parseHost(address: string): Place | undefined {
  if (/^\/\D/.test(address)) return parseSocket(address);
  const text = `redis://${address.startsWith(':') ? 'localhost' : ''}${address}`;
  if (/[@&=,;]/.test(address) || !URL.canParse(text)) return undefined;
  const { hostname, port, pathname, hash } = new URL(text);
  if (!/^\/*\d*\/?$/.test(pathname + hash)) return undefined;
  return { host: hostname.replaceAll(/[[\]]/g, ''), port, database: pathname.replaceAll('/', '') };
}

function endpointOf(place: Place, options: URLSearchParams): Endpoint {
  const given = (name: keyof Place) => [place[name], options.get(name)].find(Boolean);
  const path = given('path');
  if (path) return { path };
  const port = given('port') ?? DEFAULT_PORT;
  if (!/^\d+$/.test(port) || Number(port) > 65_535) throw new UsageError(MALFORMED);
  return { host: given('host') ?? 'localhost', port: Number(port) };
}

/** Libraries disagree on whether the path or an option wins, so they must not differ. */
function databaseOf({ database = '' }: Place, options: URLSearchParams): number | undefined {
  const given = [database, ...DATABASE_OPTIONS.flatMap((name) => options.getAll(name))];
  const texts = given.map((text) => text.replace(/^\//, '')).filter((text) => text !== '');
  if (texts.some((text) => !/^\d+$/.test(text))) throw new UsageError('the database in the URL must be a number');
  const [first, second] = new Set(texts.map(Number));
  if (second !== undefined) throw new UsageError(`the URL names the databases ${first} and ${second}; keep only one`);
  return first;
}
