/** One client with many concurrent callers, whose commands are sent in batches. Each must get its own outcome. */
import type { ClientCore } from '@kvorum/client/core';
import type { Clock } from '@kvorum/common';
import { encodeUtf8, KvorumError } from '@kvorum/common';
import type { Run, Scenario } from '../run/run.ts';
import { calmNetwork } from '../world/network.ts';

const CALLERS = 60;
const COUNTERS_EACH = 6;
const TIMEOUT_MS = 5000;
const CALM_MS = 200;
/** The fraction of commands that are cancelled, and the fraction that are sent together with an invalid command. */
const CANCELLED_SHARE = 0.02;
const SPOILT_SHARE = 0.02;

export const manyCallers: Scenario = {
  name: 'many-callers',
  summary:
    "60 concurrent callers share one client's batches; each add is applied once while others are cancelled or rejected",
  nodes: 3,
  partitions: 6,
  seconds: 2,
  run(run) {
    const { world, nemesis, random } = run;
    run.form();
    run.awaitLeadersAtHome();
    const { core, clock } = world.client();
    const callers = Array.from({ length: CALLERS }, (_, place) => new Caller(run, core, clock, `caller-${place}`));
    const added = (): number => callers.reduce((sum, caller) => sum + caller.added, 0);
    for (const caller of callers) caller.add();
    world.runFor(CALM_MS);

    run.startLoad();
    for (const caller of callers) caller.mood = 'unruly';
    nemesis.noise({ ...calmNetwork, clientReset: 0.02, clientDuplication: 0.05 });
    for (const endMs = world.nowMs + run.durationMs; world.nowMs < endMs;) {
      const leader = run.leaderOf(random.int(1, world.options.partitions));
      nemesis.crash(leader);
      world.runFor(random.int(100, 500));
      world.start(leader);
      world.runFor(random.int(500, 1000));
    }
    run.heal();
    for (const caller of callers) caller.mood = 'tired';
    const haveEnded = (): boolean => callers.every(({ mood }) => mood === 'gone');
    run.expect(world.runUntil(haveEnded, 2 * TIMEOUT_MS), 'a caller never had its answer');
    run.count('additions', added());
    run.finish({ okShareMin: 0.3, okRateMin: 0.8 });
  },
};

interface Counter {
  readonly name: string;
  added: number;
  /** The number of additions with an unknown outcome. */
  unknown: number;
}

/** Adds to one of its own counters, and repeats that as soon as it has the reply. */
class Caller {
  mood: 'calm' | 'unruly' | 'tired' | 'gone' = 'calm';
  added = 0;
  readonly #run: Run;
  readonly #core: ClientCore;
  readonly #clock: Clock;
  readonly #counters: readonly Counter[];

  constructor(run: Run, core: ClientCore, clock: Clock, name: string) {
    this.#run = run;
    this.#core = core;
    this.#clock = clock;
    this.#counters = Array.from({ length: COUNTERS_EACH }, (_, place) => ({
      name: `${name}-${place}`,
      added: 0,
      unknown: 0,
    }));
  }

  add(): void {
    const { random } = this.#run;
    const counter = random.pick(this.#counters);
    const call = this.#core.submit({ type: 'add', key: encodeUtf8(counter.name), delta: 1n }, TIMEOUT_MS, (outcome) => {
      if (outcome instanceof KvorumError) this.#onError(counter, outcome);
      else
        this.#onSum(
          counter,
          outcome.type === 'result' && outcome.result.type === 'added' ? Number(outcome.result.value) : NaN,
        );
      if (this.mood === 'tired') this.mood = 'gone';
      else this.add();
    });
    if (this.mood !== 'unruly') return;
    if (random.chance(CANCELLED_SHARE)) this.#clock.setTimer(random.int(0, 3), () => this.#core.cancel(call));
    if (random.chance(SPOILT_SHARE))
      this.#core.submit({ type: 'delete', key: new Uint8Array() }, TIMEOUT_MS, () => undefined);
  }

  #onError(counter: Counter, { code, outcome, retryable }: KvorumError): void {
    if (outcome === 'unknown') counter.unknown += 1;
    this.#run.expect(retryable, `${counter.name} is told ${code}, which is about another command`);
  }

  #onSum(counter: Counter, sum: number): void {
    this.added += 1;
    counter.added += 1;
    const complaint = `sum ${counter.name} is ${sum} after ${counter.added} additions and ${counter.unknown} of unknown outcome`;
    this.#run.expect(sum >= counter.added && sum <= counter.added + counter.unknown, complaint);
  }
}
