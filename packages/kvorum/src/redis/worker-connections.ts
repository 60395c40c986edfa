/**
 * Lets the connections of workers wait through any outage, and resend a command whose reply was lost. BullMQ would
 * otherwise record a finished job as failed.
 *
 * 1. A connection with `maxRetriesPerRequest: null` is a worker's.
 * 2. BullMQ's `Worker` creates two connections in a row. It reports jobs on the first, but gives that setting, and a
 *    name, only to the second. So the second identifies the first.
 *
 * State: the options of the latest connection.
 */
import { isUtf8 } from 'node:buffer';

/** A connection's own copy of the options, which ioredis reads again at each reconnection. */
export interface RetryOptions {
  readonly connectionName?: string | null;
  maxRetriesPerRequest?: number | null;
  autoResendUnfulfilledCommands: boolean;
}

export const WORKER_OPTIONS = { maxRetriesPerRequest: null, autoResendUnfulfilledCommands: true };

/** The prefix, the queue's name in base64, and perhaps the worker's name. */
const WORKER_NAME = /:((?:[\w+/]{4})*[\w+/]{2}[\w+/=]{2})(?::w:|$)/;

let latest: RetryOptions | undefined;

/** To be called for each new connection, in the order of their creation. */
export function adaptToWorker(options: RetryOptions): void {
  const previous = latest;
  latest = options;
  // The duplicate of a worker's connection resends already, and may follow any other connection.
  if (options.maxRetriesPerRequest !== null || options.autoResendUnfulfilledCommands) return;
  Object.assign(options, WORKER_OPTIONS);
  if (previous !== undefined && isWorkerName(options.connectionName ?? '')) Object.assign(previous, WORKER_OPTIONS);
}

function isWorkerName(name: string): boolean {
  const queue = WORKER_NAME.exec(name)?.[1];
  return queue !== undefined && isUtf8(Buffer.from(queue, 'base64'));
}
