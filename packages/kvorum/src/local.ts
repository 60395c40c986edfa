/**
 * A durable one-node Kvorum in a directory, which an application starts and stops by itself. Start with {@link open}.
 *
 * @module kvorum/local
 */
export type { OpenedClient, OpenLocation, OpenOptions } from './open/open.ts';
export { open } from './open/open.ts';
