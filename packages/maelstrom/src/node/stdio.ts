/**
 * Runs a node on standard input and output, as the harness expects. Every error is only logged to standard error,
 * because a node that exits early invalidates the whole run.
 */
import { Console } from 'node:console';
import { randomBytes } from 'node:crypto';
import type { Clock } from '@kvorum/common';
import { Lines } from './lines.ts';
import { MaelstromNode } from './maelstrom-node.ts';

/**
 * The interval at which the process checks whether it was paused. Input that is read right after a pause may have
 * waited as long as the pause.
 */
const WATCH_MS = 250;
/** The longest wait at exit for the output to be flushed, in case the reader has stopped reading. */
const LAST_WORDS_MS_MAX = 10_000;

export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  setTimer: (delayMs, callback) => {
    // Node.js 22 prints a warning for a negative delay.
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
  defer: (callback) => void setImmediate(callback),
};

/** `setUp` gives the node its handlers. */
export function runOnStdio(setUp: (node: MaelstromNode) => void): void {
  const log = (text: string): void => void process.stderr.write(`${text}\n`);
  const write = process.stdout.write.bind(process.stdout);
  const node = new MaelstromNode({
    clock: systemClock,
    random: { nextUint32: () => randomBytes(4).readUInt32BE() },
    write: (line) => write(`${line}\n`),
    log,
  });
  // Redirect all other output to standard error, because one stray line on standard output makes the harness stop
  // reading.
  globalThis.console = new Console(process.stderr);
  process.stdout.write = process.stderr.write.bind(process.stderr);
  process.on('uncaughtException', (error) => log(`the node goes on after ${error.stack ?? String(error)}`));
  // An error on standard output means that the harness has closed it, so the run is over.
  process.stdout.on('error', () => process.exit());
  process.stderr.on('error', () => undefined);
  setUp(node);
  const stoodStillMs = watchStandstill();
  const lines = new Lines(
    (line) => node.receive(line, stoodStillMs()),
    () => log('a line is ignored: it is longer than any message can be'),
  );
  process.stdin.setEncoding('utf8');
  process.stdin.on('data', (text: string) => lines.add(text));
  process.stdin.on('end', () => {
    lines.end();
    node.whenIdle(() => {
      // Writes to a pipe can be asynchronous, so exit only after they have completed.
      write('', () => process.exit());
      systemClock.setTimer(LAST_WORDS_MS_MAX, () => process.exit());
    });
  });
}

/** Returns a function that tells for how long the process has just been paused. */
function watchStandstill(): () => number {
  let [lookedMs, stoodMs] = [performance.now(), 0];
  setInterval(() => {
    stoodMs = Math.max(0, performance.now() - lookedMs - 2 * WATCH_MS);
    lookedMs = performance.now();
  }, WATCH_MS).unref();
  // After a pause, input may be read before the timer fires.
  return () => Math.max(stoodMs, performance.now() - lookedMs - 2 * WATCH_MS, 0);
}
