/** The URL of a Redis server. Its password ends at the last "@", because people paste passwords without encoding them. */
import { unescape } from 'node:querystring';
import { UsageError } from '../text/words.ts';

export function isRedisUrl(text: string): boolean {
  return /^(?:redis|valkey)s?:\/\//i.test(text);
}

export function hideRedisPassword(line: string): string {
  return line.replaceAll(/((?:redis|valkey)s?:\/+[^\s:/[]*:).+@/gi, '$1***@');
}

export function parseRedisUrl(text: string) {
  const [, scheme = '', user = '', password = '', rest] =
    /^(\w+:\/\/)(?:([^:]*)(?::(.*))?@)?([^@]*)$/s.exec(text) ?? [];
  const shown = scheme + rest;
  const url = URL.canParse(shown) ? new URL(shown) : undefined;
  if (!url?.hostname || !/^\/?\d*$/.test(url.pathname + url.search + url.hash))
    throw new UsageError('the URL must be redis://[USER@]HOST[:PORT][/DATABASE], or the same with rediss:// for TLS');
  return {
    shown,
    host: url.hostname.replaceAll(/[[\]]/g, ''),
    port: Number(url.port || 6379),
    usesTls: /^(?:redis|valkey)s/i.test(scheme),
    user: unescape(user),
    password: unescape(password),
    database: url.pathname.length > 1 ? Number(url.pathname.slice(1)) : undefined,
  };
}

export type RedisUrl = ReturnType<typeof parseRedisUrl>;
