/**
 * One client reads many keys at once, so that its gets are sent in batches. It reads them repeatedly, so that the nodes
 * cache them.
 */
import type { Call, ClientCore, Done, Freshness, OperationResult } from '@kvorum/client/core';
import type { Served } from '@kvorum/common';
import { decodeUtf8, defaultLimits, encodeUtf8, KvorumError } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';

const PARTITIONS = 3;
const COUNTERS = 90;
const TIMEOUT_MS = 10_000;
/** The levels that guarantee read-your-writes. */
const levels: readonly (Freshness | undefined)[] = [
  undefined,
  { level: 'linearizable', ageMsMax: 0 },
  { level: 'sequential' },
  { level: 'causal' },
  { level: 'session' },
];

export const manyReaders: Scenario = {
  name: 'many-readers',
  summary:
    '90 concurrent gets share three replies; each sees the latest write despite truncated replies and leader crashes',
  nodes: 3,
  partitions: PARTITIONS,
  seconds: 6,
  limits: (random) => ({ ...defaultLimits, readBytesPerReplyMax: random.int(20, 200), flushBytes: 1 }),
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    const counters = new Counters(run, world.client().core);
    counters.addToSome(0);
    counters.readAll();
    counters.awaitAnswers();
    run.expect(counters.replies.size === PARTITIONS, `${COUNTERS} gets at once had ${counters.replies.size} replies`);

    run.startLoad();
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs;) {
      counters.addToSome(0.3);
      world.runFor(random.int(0, 300));
      // When a member is paused, the client also asks another one.
      if (random.chance(0.1)) nemesis.pause(random.pick(world.up), random.int(30, 150));
      const level = levels[random.int(0, levels.length - 1)];
      const calls = counters.readAll(level);
      // Every server refuses this get of an empty key.
      if (random.chance(0.2))
        counters.core.submit({ type: 'get', key: new Uint8Array() }, TIMEOUT_MS, () => undefined, level);
      counters.core.cancel(random.pick(calls));
      world.runFor(random.int(0, 1));
      counters.core.cancel(random.pick(calls));
      const crashed = random.chance(0.1) ? run.leaderOf(random.int(1, PARTITIONS)) : undefined;
      if (crashed !== undefined) nemesis.crash(crashed);
      counters.awaitAnswers();
      if (crashed !== undefined) world.start(crashed);
    }
    run.heal();
    run.finish({ okShareMin: 0.3, okRateMin: 0.8 });
  },
};

/** Counters that only one client writes, so that each read has exactly one correct result. */
class Counters {
  readonly core: ClientCore;
  readonly replies = new Set<Served>();
  readonly #run: Run;
  readonly #all = Array.from({ length: COUNTERS }, (_, place) => ({ name: `read-${place}`, sum: 0 }));
  #awaited = 0;

  constructor(run: Run, core: ClientCore) {
    this.#run = run;
    this.core = core;
  }

  /** Adds to the first counter, and to each other one with the probability `share`. */
  addToSome(share: number): void {
    const { random } = this.#run;
    for (const counter of this.#all.filter((_, place) => place === 0 || random.chance(share))) {
      const delta = random.int(1, 1000);
      const done = this.#then(() => (counter.sum += delta));
      this.core.submit({ type: 'add', key: encodeUtf8(counter.name), delta: BigInt(delta) }, TIMEOUT_MS, done);
    }
    this.awaitAnswers();
  }

  readAll(level?: Freshness): Call[] {
    return this.#all.map(({ name, sum }) => {
      const done = this.#then((reply) => {
        this.replies.add(reply.served);
        const read = reply.type === 'value' && reply.found !== undefined ? Number(decodeUtf8(reply.found.value)) : 0;
        this.#run.expect(read === sum, `sum ${name} is read as ${read} after additions of ${sum}`);
      });
      return this.core.submit({ type: 'get', key: encodeUtf8(name) }, TIMEOUT_MS, done, level);
    });
  }

  awaitAnswers(): void {
    const haveCome = (): boolean => this.#awaited === 0;
    this.#run.expect(this.#run.world.runUntil(haveCome, 2 * TIMEOUT_MS), 'a caller never had its answer');
  }

  #then(take: (reply: OperationResult) => void): Done {
    this.#awaited += 1;
    return (outcome) => {
      this.#awaited -= 1;
      if (!(outcome instanceof KvorumError)) take(outcome);
      else this.#run.expect(outcome.code === 'cancelled', `a caller was not served: ${outcome.message}`);
    };
  }
}
