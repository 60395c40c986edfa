/**
 * The connection to the source of an import. It never reconnects, because a cursor means nothing after a restart or a
 * failover.
 *
 * State: the selected database, the socket's error, and the timer that keeps the connection in use.
 */
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';
import { KvorumError } from '@kvorum/common';
import type { Call } from '@kvorum/redis/internal';
import { fromBytes, Refusal, toBytes } from '@kvorum/redis/internal';
import { Redis } from 'ioredis';
import type { RedisUrl } from './parse-url.ts';

/**
 * The longest time that the connection stays idle, as while a large collection is written. Hosted servers close idle
 * connections, after 1 s at the earliest.
 */
const IDLE_MS_MAX = 500;

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** An error reply, with the URL of the server that gave it. */
export class ServerRefusal extends Refusal {
  readonly server: string;

  constructor(server: string, reply: string) {
    super(reply);
    this.server = server;
  }
}

export class Connection {
  /** The server's URL, without secrets. */
  readonly shown: string;
  readonly #usesTls: boolean;
  readonly #redis: Redis;
  #database = 0;
  #selected: Promise<unknown> | undefined;
  #fault: Error | undefined;
  #keepAlive: NodeJS.Timeout | undefined;

  constructor({ shown, endpoint, family = 0 }: RedisUrl, tls: ConnectionOptions | undefined, timeoutMs: number) {
    this.shown = shown;
    this.#usesTls = tls !== undefined;
    const servername = 'host' in endpoint && !isIP(endpoint.host) ? endpoint.host : '';
    this.#redis = new Redis({
      ...endpoint,
      family,
      tls: tls && { ...tls, servername },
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
    await this.#redis.connect().catch(this.#fail);
    // Unlike PING, SCAN needs no further right. The next call reports a broken connection.
    this.#keepAlive = setInterval(() => void this.#redis.scan(0, 'COUNT', 1).catch(() => undefined), IDLE_MS_MAX);
  }

  async logIn({ user, password }: Login): Promise<void> {
    if (user === '' && password === '') return;
    await this.#redis.call('auth', user === '' ? [password] : [user, password]).catch((error: Error) => {
      if (error.name !== 'ReplyError') this.#fail(error);
      if (/without any password configured|no password is set/.test(error.message))
        throw new KvorumError('forbidden', `${this.shown} has no password; give none, or name its user too`);
      // The reply may quote the password.
      throw new ServerRefusal(this.shown, 'WRONGPASS the user or the password is not accepted');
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
        this.#database = database;
        const selected = this.#redis.select(database);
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
    if (error.name === 'ReplyError') throw new ServerRefusal(this.shown, error.message);
    const { message, code = '' } = (this.#fault ?? error) as NodeJS.ErrnoException;
    // The message of an OpenSSL error is mostly a position in its source.
    const cause = (/SSL routines:\w*:([^:]+)/.exec(message)?.[1] ?? (message || code)).replace(/\.?\s*$/, '');
    throw new KvorumError('unavailable', `cannot read ${this.shown}: ${cause}${this.#remedyFor(code)}`);
  };

  #remedyFor(code: string): string {
    if (!this.#usesTls) return code === 'ECONNRESET' ? '; if it needs TLS, use rediss://' : '';
    if (/SELF_SIGNED|UNABLE_TO/.test(code))
      return '; name its CA file in NODE_EXTRA_CA_CERTS, or add ?ssl_ca_certs=FILE';
    if (code.includes('ALTNAME')) return '; use a name of its certificate, or add ?ssl_check_hostname=false';
    if (/ALERT|ECONNRESET|EPIPE|^$/.test(code))
      return '; if it needs a client certificate, add ?ssl_certfile=FILE&ssl_keyfile=FILE';
    return '';
  }
}

function unlessSelectIsMissing(error: Error): void {
  if (!/^(?:ERR|NOPERM) /.test(error.message)) throw error;
}

function decode(reply: unknown): unknown {
  return Array.isArray(reply) ? reply.map(decode) : reply instanceof Uint8Array ? fromBytes(reply) : reply;
}
