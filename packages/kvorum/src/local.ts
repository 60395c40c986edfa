/**
 * A durable one-node Kvorum in a directory, which an application starts and stops by itself. Start with {@link open}.
 * {@link redisOptions} connects ioredis and BullMQ to a directory or a cluster.
 *
 * @module kvorum/local
 */
export type { OpenedClient, OpenLocation, OpenOptions } from './open/open.ts';
export { open } from './open/open.ts';
export type { RedisConnectionOptions } from './redis/connection-options.ts';
export type { RedisUse } from './redis/redis-options.ts';
export { redisOptions } from './redis/redis-options.ts';
