/** Finds the application's ioredis, which is no dependency of this package. */
import type { Socket } from 'node:net';
import { KvorumError } from '@kvorum/client';

/** The part of ioredis that opens a connection's sockets. */
export interface Connector {
  /** The error that ioredis reports for a socket that `connect` returns closed. */
  firstError?: Error;
  connect(onEvent: unknown): Promise<Socket>;
}

export interface Ioredis {
  readonly SentinelConnector: new (options: object) => Connector;
}

/** Earlier versions neither resend nor reject a command whose reply was lost. */
const TOO_OLD = /^(?:[0-5]|6\.0)\./;

/** Returns undefined if the package is missing, as beside a bundle. Throws `unsupported` if it is too old. */
export function installedIoredis(): Ioredis | undefined {
  let require: NodeJS.Require;
  let version: string;
  try {
    // Not imported, because a bundler would then demand ioredis of every application.
    require = process.getBuiltinModule('node:module').createRequire(import.meta.url);
    ({ version } = require('ioredis/package.json') as { version: string });
  } catch {
    return undefined;
  }
  if (!TOO_OLD.test(version)) return require('ioredis') as Ioredis;
  throw new KvorumError(
    'unsupported',
    `ioredis ${version} never settles a command whose reply was lost; install ioredis 6.1 or later`,
  );
}
