/**
 * Runs a node on standard input and output, as the harness starts it. Whatever goes wrong is a line on standard error:
 * a node that ends before the run does spoils the whole run.
 */
import { Console } from 'node:console';
import { randomBytes } from 'node:crypto';
import type { Clock } from '@kvorum/common';
import { Lines } from './lines.ts';
import { MaelstromNode } from './maelstrom-node.ts';

/** How often it is looked whether this process stood still: what is read right after that may have waited as long. */
const WATCH_MS = 250;
/** Who reads no more is not waited for any longer. */
const LAST_WORDS_MS_MAX = 10_000;

export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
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
  // Standard output is the protocol's: one word of anybody else there, and the harness goes deaf.
  globalThis.console = new Console(process.stderr);
  process.stdout.write = process.stderr.write.bind(process.stderr);
  process.on('uncaughtException', (error) => log(`the node goes on after ${error.stack ?? String(error)}`));
  // Nobody listens any more: the run is over.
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
      // To a pipe everything is written later.
      write('', () => process.exit());
      systemClock.setTimer(LAST_WORDS_MS_MAX, () => process.exit());
    });
  });
}

/** For how long the process stood still in the last moment. */
function watchStandstill(): () => number {
  let [lookedMs, stoodMs] = [performance.now(), 0];
  setInterval(() => {
    stoodMs = Math.max(0, performance.now() - lookedMs - 2 * WATCH_MS);
    lookedMs = performance.now();
  }, WATCH_MS).unref();
  // Lines may be read before the timer has its turn.
  return () => Math.max(stoodMs, performance.now() - lookedMs - 2 * WATCH_MS, 0);
}
