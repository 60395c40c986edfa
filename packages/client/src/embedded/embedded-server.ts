/**
 * One opener's view of a directory's server: it holds the server from `acquire` to `release`, and attaches again
 * whenever the server dies.
 *
 * State: the latest reference. Invariants: at most one attach is in flight, and `release` waits for it; a restart never
 * creates a store in place of one that was removed.
 */
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { retryIfHeld } from '../adapters/held-files.ts';
import { KvorumError } from '@kvorum/common';
import type { ReferenceOptions, RedisLogin, Request } from '@kvorum/common/internal';
import { SocketRefused } from '../adapters/dial-trouble.ts';
import { backgroundClock } from '../adapters/system-clock.ts';
import { attach } from './attach.ts';
import type { Directory } from './directory.ts';
import { holdsStore, realPathOf } from './directory.ts';
import { ask } from './endpoint.ts';
import { Reference } from './reference.ts';
import { RedisAccess } from './redis-access.ts';

/** The pause after a restart has failed, as on a full disk. */
const RESTART_PAUSE_MS = 5000;

export class EmbeddedServer {
  /** Whether `redisUrl` names database 1. The opener reads this from the store. */
  usesDatabase1 = false;
  readonly #directory: Directory;
  #redis: RedisAccess | undefined;
  /** With `redis`, the application has `redisUrl`, which cannot follow a change of the port. */
  readonly #options: ReferenceOptions;
  #servingRedis: Promise<RedisAccess> | undefined;
  /** Has no links once the server is held. A deployment may remove a link, and a restart must still find the store. */
  #realPath: string;
  #reference: Reference | undefined;
  #attaching: Promise<void> | undefined;
  #cancelRestart: (() => void) | undefined;
  #released: Promise<void> | undefined;
  /** The latest warning of this outage, which is not repeated. */
  #warning: string | undefined;

  constructor(directory: Directory, options: ReferenceOptions) {
    this.#directory = directory;
    this.#realPath = directory.path;
    this.#options = options;
    this.#redis = options.redis ? this.#newRedisAccess() : undefined;
  }

  get redisUrl(): string | undefined {
    return this.#redis && this.#redis.url + (this.usesDatabase1 ? '/1' : '');
  }

  get isFinalized(): boolean {
    return this.#reference?.grant.isFinalized === true;
  }

  async acquire(): Promise<void> {
    try {
      this.#attaching = this.#attach().then((reference) => this.#keep(reference));
      await this.#attaching;
    } catch (error) {
      await this.release();
      throw error;
    }
  }

  /** Opens the Redis port, also after each restart. Resolves with a function that returns the current login. */
  async serveRedis(): Promise<() => RedisLogin> {
    this.#servingRedis ??= this.#openRedisPort().finally(() => (this.#servingRedis = undefined));
    const redis = await this.#servingRedis;
    return () => redis.login;
  }

  async #openRedisPort(): Promise<RedisAccess> {
    this.#redis ??= this.#newRedisAccess();
    await this.#attaching;
    // A server opens its Redis port when it grants a reference, and keeps the port after that reference's release.
    const reference = await Reference.take(this.#realPath, { redis: true });
    if (!(reference instanceof Reference) || reference.grant.redis === undefined)
      throw new KvorumError('unavailable', this.#describe(this.#warning ?? 'does not answer; try again'));
    await this.#redis.follow(reference.grant.redis).finally(() => reference.release());
    return this.#redis;
  }

  #newRedisAccess(): RedisAccess {
    return new RedisAccess((request) => this.#connect(request, true));
  }

  /** Opens a connection for the client. Rejects with the cause while the server is down. */
  async connectClient(allowsExit: boolean): Promise<Socket> {
    const socket = await this.#connect({ type: 'client' }, allowsExit);
    if (socket === undefined) throw new SocketRefused(this.#describe(this.#warning ?? 'does not answer'));
    return socket;
  }

  /** Opens a connection to the server that is held. Resolves with undefined while that server is down. */
  async #connect(request: Request, allowsExit: boolean): Promise<Socket | undefined> {
    if (this.#reference === undefined) return undefined;
    return (await ask(this.#reference.endpoint, request, { allowsExit }))?.socket;
  }

  /** Resolves once the server has ended, or serves only others. Never rejects. */
  release(): Promise<void> {
    this.#cancelRestart?.();
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    await Promise.allSettled([this.#attaching]);
    await this.#reference?.release();
    this.#redis?.close();
    if (!this.#directory.isTemporary) return;
    // The server removes the directory too, unless it was killed.
    await retryIfHeld(() => rm(this.#directory.path, { recursive: true, force: true })).catch(() => undefined);
  }

  async #attach(): Promise<Reference> {
    const directory = { ...this.#directory, path: this.#realPath };
    const options = { ...this.#options, redis: this.#redis !== undefined };
    try {
      return await attach(directory, options);
    } catch (error) {
      if (directory.user === undefined || directory.mayRunAsRoot !== true) throw error;
      return attach({ ...directory, user: undefined }, options);
    }
  }

  async #keep(reference: Reference): Promise<void> {
    const { redis } = reference.grant;
    try {
      if (redis !== undefined) await this.#redis?.follow(redis);
    } catch (error) {
      await reference.release();
      throw error;
    }
    this.#reference = reference;
    this.#realPath = realPathOf(this.#realPath);
    this.#warning = undefined;
    void reference.closed.then(() => this.#restart(reference.grant.clusterId));
  }

  #restart(clusterId: string): void {
    if (this.#released !== undefined) return;
    this.#attaching = this.#attachAgain(clusterId).catch(({ message }: Error) => {
      this.#warn(`has stopped, and cannot be started again yet: ${message}`);
      if (this.#released !== undefined) return;
      this.#cancelRestart = backgroundClock.setTimer(RESTART_PAUSE_MS, () => this.#restart(clusterId));
    });
  }

  async #attachAgain(clusterId: string): Promise<void> {
    const gone =
      'has stopped, because its data was removed or replaced; close this client, and open the directory again';
    if (!holdsStore(this.#realPath)) return this.#warn(gone);
    const reference = await this.#attach();
    if (reference.grant.clusterId !== clusterId) {
      await reference.release();
      return this.#warn(gone);
    }
    const formerUrl = this.redisUrl;
    await this.#keep(reference);
    // The URL has a password, which must not reach a log.
    if (this.#options.redis && this.redisUrl !== formerUrl)
      this.#warn('was restarted, but another program has its Redis port; connect Redis clients to the new redisUrl');
  }

  #warn(what: string): void {
    if (what === this.#warning) return;
    this.#warning = what;
    process.emitWarning(this.#describe(what), { type: 'KvorumWarning', code: 'KVORUM_EMBEDDED_SERVER' });
  }

  #describe(what: string): string {
    return `the server of ${this.#directory.path} ${what}`;
  }
}
