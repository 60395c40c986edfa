/**
 * `--redis-failover`: closes the Redis port while the node reaches no quorum. The port stops listening, because only a
 * refused connection makes a client try the next address of a DNS name.
 *
 * State: the consecutive checks without a quorum. It counts checks and not time, so that a process that was paused gets
 * to hear its peers first.
 */
import type { Logger } from '@kvorum/common';

export interface ClosablePort {
  reachesQuorum(): boolean;
  /** Stops listening, and ends all connections. */
  close(): void;
  reopen(): Promise<void>;
}

const CHECK_MS = 1000;
/** The evidence of a quorum lasts about 2 s, so the port closes about 10 s after the last contact. */
const FAILED_CHECKS_MAX = 8;

export class RedisFailover {
  readonly #port: ClosablePort;
  readonly #logger: Logger;
  readonly #timer = setInterval(() => this.#check(), CHECK_MS).unref();
  #failedChecks = 0;
  #state: 'open' | 'closed' | 'opening' | 'stopped' = 'open';

  constructor(port: ClosablePort, logger: Logger) {
    this.#port = port;
    this.#logger = logger;
  }

  /** Reopens the port if the quorum is back. */
  update(): void {
    if (this.#state !== 'closed' || !this.#port.reachesQuorum()) return;
    this.#state = 'opening';
    this.#failedChecks = 0;
    this.#port.reopen().then(
      () => {
        if (this.#state === 'opening') this.#state = 'open';
        this.#logger.info('this node reaches a quorum, and has reopened its Redis port', { event: 'redis.reopened' });
      },
      (error: Error) => {
        if (this.#state === 'opening') this.#state = 'closed';
        this.#logger.warn(`cannot reopen the Redis port: ${error.message}; retrying`, { event: 'redis.unusable' });
      },
    );
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#state = 'stopped';
  }

  #check(): void {
    if (this.#state !== 'open') return this.update();
    this.#failedChecks = this.#port.reachesQuorum() ? 0 : this.#failedChecks + 1;
    if (this.#failedChecks < FAILED_CHECKS_MAX) return;
    this.#state = 'closed';
    this.#port.close();
    this.#logger.warn('this node reaches no quorum, and has closed its Redis port until it does (--redis-failover)', {
      event: 'redis.closed',
    });
  }
}
