/**
 * The connection to the source of an import. It never reconnects, because a cursor means nothing after a restart or a failover.
 *
 * State: the selected database, the socket's error, and the timer that keeps the connection in use.
 */
import { isIP } from 'node:net';
import { KvorumError } from '@kvorum/common';
import type { Call } from '@kvorum/redis/internal';
import { fromBytes, Refusal, toBytes } from '@kvorum/redis/internal';
import { Redis } from 'ioredis';
import type { RedisUrl } from '../../arguments/redis-url.ts';

/**
 * The longest time that the connection stays idle, as while a large collection is written. Hosted servers close idle connections,
 * after 1 s at the earliest.
 */
const IDLE_MS_MAX = 500;

export class Connection {
  readonly #url: RedisUrl;
  readonly #redis: Redis;
  #database = 0;
  #selected: Promise<unknown> | undefined;
  #fault: Error | undefined;
  #keepAlive: NodeJS.Timeout | undefined;

  constructor(url: RedisUrl, timeoutMs: number) {
    const { host, port, usesTls } = (this.#url = url);
    this.#redis = new Redis({
      host,
      port,
      tls: usesTls ? { servername: isIP(host) ? '' : host } : undefined,
      protocol: 2,
      lazyConnect: true,
      enableReadyCheck: false,
      disableClientInfo: true,
      retryStrategy: null,
      connectTimeout: timeoutMs,
      socketTimeout: timeoutMs,
      disconnectTimeout: 0,
    }).on('error', (error: Error) => (this.#fault ??= error));
  }

  async open(): Promise<void> {
    const { user, password } = this.#url;
    await this.#redis.connect().catch(this.#fail);
    // Unlike PING, SCAN needs no further right. The next call reports a broken connection.
    this.#keepAlive = setInterval(() => void this.#redis.scan(0, 'COUNT', 1).catch(() => undefined), IDLE_MS_MAX);
    if (user === '' && password === '') return;
    await this.#redis.call('auth', user === '' ? [password] : [user, password]).catch((error: Error) => {
      if (error.name !== 'ReplyError') this.#fail(error);
      // The reply may quote the password.
      throw new Refusal('WRONGPASS the user or the password is not accepted');
    });
  }

  in(database: number): Call {
    return async <Reply>(command: string, ...words: (string | number)[]) => {
      this.#keepAlive?.refresh();
      const { stream } = this.#redis;
      if (!stream.writableCorked) {
        stream.cork();
        setImmediate(() => stream.uncork());
      }
      if (database !== this.#database) {
        const selected = this.#redis.select((this.#database = database));
        // A server that refuses this has never left database 0.
        this.#selected = database === 0 ? selected.catch(unlessSelectIsMissing) : selected;
      }
      const reply = this.#redis.callBuffer(command, words.map(String).map(toBytes));
      return decode((await Promise.all([this.#selected, reply]).catch(this.#fail))[1]) as Reply;
    };
  }

  readonly close = (): void => {
    clearInterval(this.#keepAlive);
    this.#redis.disconnect();
  };

  readonly #fail = (error: Error): never => {
    if (error.name === 'ReplyError') throw new Refusal(error.message);
    const { message, code = '' } = (this.#fault ?? error) as NodeJS.ErrnoException;
    const needsCa = /SELF_SIGNED|UNABLE_TO/.test(code) ? '; name its CA file in NODE_EXTRA_CA_CERTS' : '';
    const needsTls = code === 'ECONNRESET' && !this.#url.usesTls ? '; if it needs TLS, use rediss://' : '';
    const cause = (message || code).replace(/\.?\s*$/, '');
    throw new KvorumError('unavailable', `cannot read ${this.#url.shown}: ${cause}${needsCa}${needsTls}`);
  };
}

function unlessSelectIsMissing(error: Error): void {
  if (!/^(?:ERR|NOPERM) /.test(error.message)) throw error;
}

function decode(reply: unknown): unknown {
  return Array.isArray(reply) ? reply.map(decode) : reply instanceof Uint8Array ? fromBytes(reply) : reply;
}
