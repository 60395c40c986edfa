/**
 * Timers that the fake timers of a test framework do not affect. A client that set a timer on a fake clock would wait
 * for it forever.
 *
 * The functions of `node:timers` are captured when this module loads. Sinon, Vitest and `node:test` replace those too,
 * so if they are already fake, substitutes use the timers that Node.js keeps for itself.
 */
import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import timers from 'node:timers';
import { scheduler } from 'node:timers/promises';
import type { MessagePort } from 'node:worker_threads';
import { MessageChannel } from 'node:worker_threads';

export interface RealTimer {
  /** Stops the timer from keeping the process alive. */
  unref(): unknown;
  close(): unknown;
}

const { setImmediate, setTimeout } = timers;

export const realTimers: {
  setTimeout(callback: () => void, delayMs: number): RealTimer;
  setImmediate(callback: () => void): unknown;
} = {
  setTimeout: isFake(setTimeout) ? socketTimeout : setTimeout,
  setImmediate: isFake(setImmediate) ? (callback) => scheduler.yield().then(callback) : setImmediate,
};

const LoadedDate = Date;

/** A fake date that a test advances would look like a freeze of the process. */
export const realWallMs: () => number = !('clock' in LoadedDate || 'isMock' in LoadedDate)
  ? () => LoadedDate.now()
  : () => Math.floor(performance.timeOrigin + performance.now());

/** The fakes of Sinon, Vitest and Jest refer to their clock; those of `node:test` are bound methods. */
function isFake(timer: { readonly name: string }): boolean {
  return 'clock' in timer || timer.name.startsWith('bound ');
}

/**
 * The substitute timers that must keep the process alive. A socket's timeout does not do that, so an open message port
 * does it for them.
 */
const referenced = new Set<Socket>();
let port: MessagePort | undefined;

/** A substitute timer, built on the idle timeout of a socket that never connects. */
function socketTimeout(callback: () => void, delayMs: number): RealTimer {
  const socket = new Socket();
  const unref = (): void => {
    referenced.delete(socket);
    if (referenced.size === 0) port?.unref();
  };
  referenced.add(socket);
  (port ??= new MessageChannel().port1).ref();
  socket.setTimeout(Math.max(1, delayMs), () => {
    unref();
    callback();
  });
  const close = (): void => {
    unref();
    socket.setTimeout(0);
  };
  return { unref, close };
}
