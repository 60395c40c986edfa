/**
 * Connects to the servers that an import reads: the one in the URL, and every other primary of its Redis Cluster.
 *
 * State: the connections, and the cluster's primaries as they were at the start.
 */
import { isIPv6 } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { KvorumError } from '@kvorum/common';
import { unlessRefused } from '@kvorum/redis/internal';
import type { Login } from './connection.ts';
import { Connection } from './connection.ts';
import { chooseLogin, PASSWORD_VARIABLE } from './login.ts';
import type { RedisUrl } from './parse-url.ts';
import { ServerInfo } from './server-info.ts';

interface Options {
  readonly url: RedisUrl;
  readonly tls: ConnectionOptions | undefined;
  readonly oneShard: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

type Primary = Awaited<ReturnType<typeof primariesOf>>[number];

export class Servers {
  readonly warnings: string[] = [];
  readonly omissions: string[] = [];
  /** Undefined unless the source is a Redis Cluster. The total is null if the cluster does not tell it. */
  shards: { readonly copied: number; readonly total: number | null } | undefined;
  readonly #options: Options;
  readonly #connections: Connection[] = [];
  /** The connection to each primary by its id. Empty unless all shards are copied. */
  readonly #primaries = new Map<string, Connection>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Returns a connection to each server whose keys are to be copied. */
  async open(): Promise<Connection[]> {
    const { url, oneShard } = this.#options;
    const login = await chooseLogin(url, () => this.#connect(url));
    if (url.password !== '' || login.user !== url.user)
      this.warnings.push(`a shell or npx may reveal a password in the URL; set ${PASSWORD_VARIABLE} instead`);
    if (url.ignored.length > 0)
      this.warnings.push(`an import ignores these options of the URL: ${url.ignored.join(', ')}`);
    const seed = await this.#connect(url);
    await seed.logIn(login).catch(async (error: unknown) => {
      // A Sentinel seldom has the password of its primary.
      (await ServerInfo.of(seed).catch(() => undefined))?.refuseSentinel();
      throw error;
    });
    const info = await ServerInfo.of(seed);
    info.refuseSentinel();
    const isCluster = info.isCluster ?? (await primariesOf(seed).catch(unlessRefused)) !== undefined;
    if (!isCluster) return [seed];
    return oneShard ? this.#openOneShard(seed) : this.#openAllShards(seed, login);
  }

  /** Fails if keys may be on their way to a primary that the import does not read. */
  async refuseResharding(): Promise<void> {
    // Only a node itself reports its migrations.
    for (const connection of this.#primaries.values())
      if ((await primariesOf(connection)).some(({ id, isMigrating }) => isMigrating || !this.#primaries.has(id)))
        throw new KvorumError(
          'unavailable',
          `${connection.shown} reports a resharding or failover; wait until "redis-cli --cluster check" passes`,
        );
  }

  readonly close = (): void => {
    for (const connection of this.#connections) connection.close();
  };

  async #openOneShard(seed: Connection): Promise<Connection[]> {
    // Without this, a replica redirects every read.
    await seed.in(0)('readonly').catch(unlessRefused);
    const primaries = await primariesOf(seed).catch(unlessRefused);
    if (primaries?.some(({ isMigrating }) => isMigrating))
      this.omissions.push('a slot of this shard is being moved, so keys may be missing; import again afterwards');
    this.shards = { copied: 1, total: primaries?.length ?? null };
    return [seed];
  }

  async #openAllShards(seed: Connection, login: Login): Promise<Connection[]> {
    const primaries = await primariesOf(seed);
    if (primaries.length === 0)
      throw new KvorumError('unavailable', `${seed.shown} knows no shards; name a node that has joined the cluster`);
    for (const primary of primaries)
      this.#primaries.set(primary.id, primary.isSelf ? seed : await this.#openPrimary(primary, login));
    await this.refuseResharding();
    this.shards = { copied: primaries.length, total: primaries.length };
    return [...this.#primaries.values()];
  }

  async #openPrimary({ id, ip, hostname, port }: Primary, login: Login): Promise<Connection> {
    const { url } = this.#options;
    const host = url.usesTls && hostname !== '' ? hostname : ip;
    if (host === '' || !(port > 0))
      throw new KvorumError(
        'unavailable',
        `${url.shown} has no address for the primary ${id}; import each shard with --one-shard`,
      );
    const shown = `${url.usesTls ? 'rediss' : 'redis'}://${isIPv6(host) ? `[${host}]` : host}:${port}`;
    const connection = await this.#connect({ ...url, shown, endpoint: { host, port } });
    await connection.logIn(login);
    return connection;
  }

  async #connect(url: RedisUrl): Promise<Connection> {
    const { tls, timeoutMs, signal } = this.#options;
    signal.throwIfAborted();
    const connection = new Connection(url, tls, timeoutMs);
    this.#connections.push(connection);
    await connection.open();
    return connection;
  }
}

export function shardsText({ copied, total }: NonNullable<Servers['shards']>): string {
  return `${copied} of ${total ?? 'an unknown number of'} shards`;
}

/** The primaries that have slots. A line is: id ip:port@bus,hostname flags primary ping pong epoch link slots... */
async function primariesOf(connection: Connection) {
  const lines = (await connection.in(0)<string>('cluster', 'nodes')).split('\n');
  return lines.flatMap((line) => {
    const [id = '', address = '', flags = '', ...rest] = line.trim().split(' ');
    const slots = rest.slice(5);
    if (!flags.includes('master') || slots.length === 0) return [];
    const [, ip = '', port, hostname = ''] = /^([^@,]*):(\d+)(?:@\d+)?(?:,([^,]*))?/.exec(address) ?? [];
    const isMigrating = slots.some((slot) => slot.startsWith('['));
    return [{ id, ip, port: Number(port), hostname, isSelf: flags.includes('myself'), isMigrating }];
  });
}
