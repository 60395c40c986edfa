/** The first write after a freeze, in which the connections died silently and the sessions expired. */
import type { Clock, Dialer } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import { ManualClock } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { ClientCore, defaultClientTimings } from '../../src/core/index.ts';
import { layout, ModelCluster } from './model-cluster.ts';

const FREEZE_MS = 11 * 60_000;
/** Less than the timeout of one attempt, so the client has no time to try a dead connection. */
const TIMEOUT_MS = 500;

class World {
  readonly timers = new ManualClock();
  readonly cluster = new ModelCluster(this.timers, []);
  readonly ahead = { monotonic: 0, wall: 0 };
  readonly #core: ClientCore;
  #freezes = 0;

  constructor() {
    const { timers, ahead } = this;
    const clock: Clock = {
      monotonicMs: () => timers.monotonicMs() + ahead.monotonic,
      wallMs: () => timers.wallMs() + ahead.wall,
      setTimer: (delayMs, callback) => timers.setTimer(delayMs, callback),
      defer: (callback) => timers.defer(callback),
    };
    const dialer: Dialer = {
      dial: (address, handlers) => {
        const freezes = this.#freezes;
        const isAlive = (): boolean => freezes === this.#freezes;
        const connection = this.cluster.dial(address, {
          ...handlers,
          onFrame: (frame) => void (isAlive() && handlers.onFrame(frame)),
        });
        return { ...connection, send: (frame) => void (isAlive() && connection.send(frame)) };
      },
    };
    const ports = { clock, dialer, random: { nextUint32: () => 0 }, timings: defaultClientTimings };
    this.#core = new ClientCore(ports, [{ host: 'a', port: 1 }]);
  }

  /** The returned array receives the outcome. */
  put(value: string, timeoutMs = TIMEOUT_MS): unknown[] {
    const outcomes: unknown[] = [];
    const command = { type: 'put', key: encodeUtf8('k'), value: encodeUtf8(value) } as const;
    this.#core.submit(command, timeoutMs, (outcome) => outcomes.push(outcome));
    return outcomes;
  }

  freeze(clocks: readonly ('monotonic' | 'wall')[]): void {
    this.#freezes += 1;
    for (const clock of clocks) this.ahead[clock] += FREEZE_MS;
    for (const { id } of layout.groups) this.cluster.group(id).sessions.clear();
  }

  get writes(): number {
    return layout.groups.flatMap(({ id }) => this.cluster.group(id).writes).length;
  }
}

function worldAfterOneWrite(): World {
  const world = new World();
  world.put('first');
  world.timers.advance(100);
  return world;
}

it.each([[['monotonic', 'wall']], [['monotonic']], [['wall']]] as const)(
  'a write succeeds after a freeze in which the clocks %j advanced',
  (clocks) => {
    const world = worldAfterOneWrite();
    world.freeze(clocks);
    const outcomes = world.put('second');
    world.timers.advance(TIMEOUT_MS);
    expect(outcomes).toMatchObject([{ type: 'result' }]);
    expect(world.writes).toBe(2);
  },
);

it.each(['monotonic', 'wall'] as const)('does not repeat a write that was in flight (%s clock)', (clock) => {
  const world = worldAfterOneWrite();
  const interrupted = world.put('executed, but its reply is lost', 5000);
  world.timers.settle();
  world.freeze([clock]);
  const next = world.put('next', 5000);
  world.timers.advance(5000);
  expect([interrupted, next]).toMatchObject([[{ outcome: 'unknown' }], [{ type: 'result' }]]);
  expect(world.writes).toBe(3);
});

it('keeps the session of a write in flight when only the wall clock is set forward', () => {
  const world = worldAfterOneWrite();
  const inFlight = world.put('second');
  world.timers.settle();
  world.ahead.wall += FREEZE_MS;
  const next = world.put('third');
  world.timers.advance(TIMEOUT_MS);
  expect([inFlight, next]).toMatchObject([[{ type: 'result' }], [{ type: 'result' }]]);
  expect(world.writes).toBe(3);
});
