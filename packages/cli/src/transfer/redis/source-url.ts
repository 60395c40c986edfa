/** Tells whether the argument of `import` names a file or a Redis server. Stateless. */
import { stat } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
import { isRedisUrl, resemblesAddress } from '../../arguments/redis-url.ts';
import { UsageError } from '../../text/words.ts';

/** The process's own streams, which may be sockets too. */
const OWN_STREAM = /^\/(?:dev\/(?:stdin|fd\/)|proc\/\w+\/fd\/)/;

export const SENTINEL_REMEDY =
  'a Sentinel holds no data; import its primary as redis://HOST:PORT, which "SENTINEL get-master-addr-by-name NAME" tells';

/** Returns the server's URL, or undefined for a file. A file that exists is never taken for a mistyped address. */
export async function sourceUrl(name: string): Promise<string | undefined> {
  if (isRedisUrl(name)) return name;
  if (name === '-' || OWN_STREAM.test(name)) return undefined;
  const file = await stat(name).catch(() => undefined);
  if (file !== undefined && !file.isSocket()) return undefined;
  const [path = ''] = name.split('?');
  const socket = await stat(path).catch(() => undefined);
  if (socket?.isSocket()) return `unix://${pathToFileURL(path).pathname}${name.slice(path.length)}`;
  if (/^[\w+-]*sentinels?:\//i.test(name)) throw new UsageError(SENTINEL_REMEDY);
  if (!resemblesAddress(name)) return undefined;
  // Any other name may hold a password.
  const address = /^[\w.-]+(?::\d{1,5})?(?:\/\d+)?$/.test(name) ? name : undefined;
  throw new UsageError(
    `cannot read ${address ?? 'the source'}: there is no such file or directory; a Redis server needs its scheme: ` +
      `redis://${address ?? 'HOST:PORT'}, rediss://... for TLS, or unix:///PATH for a socket`,
  );
}
