/**
 * Runs asynchronous code, such as a gateway or the library, on the schedule of a simulated world. Until `stop`, it
 * replaces the timers, the clocks and the randomness of this process.
 *
 * Invariants: all promises and ticks that an event causes run before the next event, so the seed determines the run.
 * Code that `enter` has started in a simulated process stays in it: its timers wait during a pause, and end with a
 * crash.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { promiseHooks } from 'node:v8';
import { SystemRandom } from '@kvorum/client';
import type { Fence } from '../../simulations/src/world/process.ts';
import { SHORTEST_TURN_US } from '../../simulations/src/world/process.ts';
import type { RandomStream } from '../../simulations/src/world/random-stream.ts';
import type { World } from '../../simulations/src/world/world.ts';
import { realTimers } from '../../packages/client/src/adapters/system-clock.ts';

const WAIT_MS_MAX = 300_000;

const nextRealTurn = timers.setImmediate;

/** What gateways and clients use of a `Timeout` of Node.js. */
class VirtualTimer {
  readonly #schedule: (fire: () => void) => void;
  readonly #callback: () => void;
  #starts = 0;
  #isClosed = false;

  constructor(schedule: (fire: () => void) => void, callback: () => void) {
    this.#schedule = schedule;
    this.#callback = callback;
    this.refresh();
  }

  refresh(): void {
    this.#starts += 1;
    const start = this.#starts;
    this.#schedule(() => {
      if (start === this.#starts && !this.#isClosed) this.#callback();
    });
  }

  close(): void {
    this.#isClosed = true;
  }

  unref(): this {
    return this;
  }
}

export class VirtualTime {
  readonly #world: World;
  /** The simulated process of the running code. The test's own code has none. */
  readonly #process = new AsyncLocalStorage<Fence | undefined>();
  /** The times of the callbacks that are scheduled. */
  readonly #takenUs = new Set<number>();
  /** The work in real time for which virtual time waits. */
  readonly #awaited: Promise<() => void>[] = [];
  readonly #restorers: (() => void)[] = [];
  /** Whether promises or ticks may be waiting to run. Most events are those of nodes, which use neither. */
  #hasWork = false;

  constructor(world: World, random: RandomStream) {
    this.#world = world;
    this.#replaceTimers();
    const clock = world.clockOf(0);
    const wallOffsetMs = clock.wallMs() - world.nowMs;
    this.#replace(performance, { now: () => world.nowMs });
    this.#replace(Date, {
      now: () => Math.floor(this.#process.getStore()?.clock().wallMs() ?? wallOffsetMs + world.nowMs),
    });
    this.#replace(SystemRandom.prototype, { nextUint32: () => random.nextUint32() });
    this.#replace(crypto, {
      randomBytes: (length: number) => Buffer.from(Array.from({ length }, () => random.int(0, 255))),
    });
    syncBuiltinESMExports();
    this.#restorers.push(promiseHooks.onSettled(() => (this.#hasWork = true)) as () => void);
  }

  stop(): void {
    for (const restore of this.#restorers.splice(0)) restore();
    syncBuiltinESMExports();
    this.#process.disable();
  }

  /** Runs the callback in a simulated process, or else in the test's own. */
  enter(process: Fence | undefined, callback: () => void): void {
    const run = (): void => {
      this.#hasWork = true;
      this.#process.run(process, callback);
    };
    if (process === undefined) run();
    else process.enter(run);
  }

  /** Like `enter`, after a delay. Callbacks with equal delays keep their order, as timers and sockets do. */
  later(process: Fence | undefined, delayUs: number, callback: () => void): void {
    const { schedule } = this.#world;
    let atUs = schedule.nowUs + Math.round(delayUs);
    while (this.#takenUs.has(atUs)) atUs += 1;
    this.#takenUs.add(atUs);
    schedule.after(atUs - schedule.nowUs, () => {
      this.#takenUs.delete(atUs);
      this.enter(process, callback);
    });
  }

  /** Stops virtual time until the work is done, and then calls its result. So a slow machine changes nothing. */
  waitFor(work: Promise<() => void>): void {
    this.#awaited.push(work);
  }

  async pass(durationMs: number): Promise<void> {
    await this.#run(() => false, durationMs);
  }

  /** Advances the time until the promise settles. */
  async until<T>(pending: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([pending]).then(() => (isSettled = true));
    await this.#run(() => isSettled, WAIT_MS_MAX);
    if (!isSettled) throw new Error(`still pending after ${WAIT_MS_MAX} ms of virtual time`);
    return pending;
  }

  async #run(isDone: () => boolean, limitMs: number): Promise<void> {
    const { schedule } = this.#world;
    let isOver = false;
    const limit = schedule.after(limitMs * 1000, () => (isOver = true));
    await this.#finishWork();
    while (!isOver && !isDone()) {
      schedule.step();
      if (this.#hasWork) await this.#finishWork();
    }
    limit.cancel();
  }

  async #finishWork(): Promise<void> {
    await nextRealTurn();
    for (const work of this.#awaited.splice(0)) (await work)();
    this.#hasWork = false;
  }

  #replaceTimers(): void {
    type Callback = (...values: unknown[]) => void;
    const start = (delayUs: number, callback: () => void): VirtualTimer => {
      const process = this.#process.getStore();
      return new VirtualTimer((fire) => this.later(process, delayUs, fire), callback);
    };
    // As in Node.js, a delay that is too short or not a number becomes 1 ms.
    const usOf = (delayMs = 1): number => 1000 * (delayMs >= 1 ? delayMs : 1);
    const setTimeout = (callback: Callback, delayMs?: number, ...values: unknown[]) =>
      start(usOf(delayMs), () => callback(...values));
    const setImmediate = (callback: Callback, ...values: unknown[]) =>
      start(SHORTEST_TURN_US, () => callback(...values));
    const setInterval = (callback: Callback, delayMs?: number) => {
      const timer: VirtualTimer = start(usOf(delayMs), () => {
        timer.refresh();
        callback();
      });
      return timer;
    };
    const clear = (timer?: { close(): unknown } | null) => void timer?.close();
    this.#replace(globalThis, { setTimeout, setImmediate, setInterval, clearTimeout: clear, clearInterval: clear });
    this.#replace(realTimers, { setTimeout, setImmediate });
    this.#replace(timers, {
      setTimeout: (delayMs: number, value: unknown) => new Promise((resolve) => setTimeout(resolve, delayMs, value)),
      setImmediate: () => new Promise((resolve) => setImmediate(resolve)),
    });
  }

  #replace(owner: object, members: Record<string, unknown>): void {
    for (const [name, value] of Object.entries(members)) {
      const original = Object.getOwnPropertyDescriptor(owner, name);
      Object.defineProperty(owner, name, { value, configurable: true, writable: true });
      this.#restorers.push(() =>
        original === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, original),
      );
    }
  }
}
