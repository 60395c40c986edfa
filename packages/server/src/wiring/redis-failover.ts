/**
 * `--redis-failover`: closes the Redis port while the node reaches no quorum. The port stops listening, because only a
 * refused connection makes a client try the next address of a DNS name.
 *
 * State: that of the port, and a timer that runs only while the port is open without a quorum. The timer starts when
 * the node notices the loss, so that a process that was paused gets to hear its peers first.
 */
import type { Logger } from '@kvorum/common';

export interface ClosablePort {
  reachesQuorum(): boolean;
  /** Stops listening, and ends all connections. */
  close(): void;
  reopen(): Promise<void>;
}

/** The evidence of a quorum lasts about 2 s, so the port closes about 10 s after the last contact. */
const CLOSE_AFTER_MS = 8000;

export class RedisFailover {
  readonly #port: ClosablePort;
  readonly #logger: Logger;
  #timer: NodeJS.Timeout | undefined;
  #state: 'open' | 'closed' | 'opening' | 'stopped' = 'open';

  constructor(port: ClosablePort, logger: Logger) {
    this.#port = port;
    this.#logger = logger;
    this.update();
  }

  /** The port's owner calls this whenever the node may have lost or regained its quorum. */
  update(): void {
    if (this.#port.reachesQuorum()) {
      this.#cancelTimer();
      if (this.#state === 'closed') this.#reopen();
    } else if (this.#state === 'open' && this.#timer === undefined) {
      this.#timer = setTimeout(() => this.#close(), CLOSE_AFTER_MS);
      this.#timer.unref();
    }
  }

  stop(): void {
    this.#cancelTimer();
    this.#state = 'stopped';
  }

  #cancelTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  /** After a failure, the next update tries again. */
  #reopen(): void {
    this.#state = 'opening';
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

  #close(): void {
    this.#state = 'closed';
    this.#port.close();
    this.#logger.warn('this node reaches no quorum, and has closed its Redis port until it does (--redis-failover)', {
      event: 'redis.closed',
    });
  }
}
