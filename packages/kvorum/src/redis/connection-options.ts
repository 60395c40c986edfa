/** The public type of the options for ioredis. It names no type of that package, which is no dependency. */

/**
 * The result of {@link redisOptions}, which fits ioredis's `RedisOptions` and BullMQ's `ConnectionOptions`. A directory
 * has a host and a port. A cluster has sentinels, and further settings for them.
 */
export type RedisConnectionOptions = {
  host?: string;
  port?: number;
  name?: string;
  sentinels?: { host: string; port: number }[];
  password?: string;
  autoResendUnfulfilledCommands: boolean;
  /** Returns the delay before a reconnection, in milliseconds, and renews the port and the password. */
  retryStrategy: (attempt: number) => number;
};
