/** Puts the timers and clocks of this process on the time of a simulated world, until the end of the test. */
import { syncBuiltinESMExports } from 'node:module';
import timers, { setImmediate as nextTurn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { SystemClock, SystemRandom } from '@kvorum/client';
import { onTestFinished, vi } from 'vitest';
import type { World } from '../../../../simulations/src/world/world.ts';
import { setV8Flags } from '../../../server/src/adapters/process/v8-flags.ts';

const WAIT_MS_MAX = 300_000;

const SETTLING_TURNS = 8;

/** Lets all deferred work run, of which the wait for a thread has run an unknown part. */
async function settle(): Promise<void> {
  for (let turn = 0; turn < SETTLING_TURNS; turn += 1) await nextTurn();
}

export class VirtualTime {
  readonly #world: World;
  /** The pending replies of worker threads. Virtual time waits for them, so a slow machine changes no count. */
  readonly #answers = new Set<Promise<() => void>>();

  constructor(world: World) {
    this.#world = world;
    vi.useFakeTimers({
      now: world.clockOf(0).wallMs(),
      toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date', 'performance'],
    });
    const { prototype } = SystemClock;
    const { monotonicMs, wallMs, setTimer } = prototype;
    prototype.monotonicMs = () => world.nowMs;
    prototype.wallMs = () => Date.now();
    prototype.setTimer = (delayMs, callback) => {
      const event = world.schedule.after(Math.max(1, delayMs) * 1000, callback);
      return () => event.cancel();
    };
    const random = world.random.stream('gateways');
    const draws = vi.spyOn(SystemRandom.prototype, 'nextUint32').mockImplementation(() => random.nextUint32());
    const delays = vi
      .spyOn(timers, 'setTimeout')
      .mockImplementation((delayMs, value) => new Promise((resolve) => setTimeout(resolve, delayMs, value)));
    syncBuiltinESMExports();
    onTestFinished(() => {
      delays.mockRestore();
      draws.mockRestore();
      Object.assign(prototype, { monotonicMs, wallMs, setTimer });
      vi.useRealTimers();
      syncBuiltinESMExports();
    });
  }

  /** Starts a gateway's thread, which answers each message with one of its own. */
  startThread(program: string): Worker {
    setV8Flags();
    const worker = new Worker(program, { eval: true, execArgv: [] });
    const post = worker.postMessage.bind(worker);
    const emit = worker.emit.bind(worker);
    let onAnswer: ((deliver: () => void) => void) | undefined;
    worker.on('exit', () => onAnswer?.(() => undefined));
    // An answer arrives at a moment of real time, so `pass` delivers it.
    worker.emit = (event, ...values) => {
      if (event !== 'message') return emit(event, ...values);
      onAnswer?.(() => emit(event, ...values));
      return true;
    };
    worker.postMessage = (message) => {
      this.#answers.add(new Promise((resolve) => (onAnswer = resolve)));
      post(message);
    };
    return worker;
  }

  /** Advances the time by `stepMs` in each turn of the event loop. */
  async pass(durationMs: number, stepMs = 1): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += stepMs) {
      this.#world.runFor(stepMs);
      vi.advanceTimersByTime(stepMs);
      await nextTurn();
      for (const answer of this.#answers) {
        const deliver = await answer;
        this.#answers.delete(answer);
        await settle();
        deliver();
        await settle();
      }
    }
  }

  /** Advances the time until the promise settles. */
  async until<T>(pending: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([pending]).then(() => (isSettled = true));
    for (let passedMs = 0; !isSettled; passedMs += 1) {
      if (passedMs === WAIT_MS_MAX) throw new Error(`still pending after ${WAIT_MS_MAX} ms of virtual time`);
      await this.pass(1);
    }
    return pending;
  }
}
