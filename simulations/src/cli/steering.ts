/**
 * A coverage-guided search. It keeps the runs that reached rare states, replays one up to about that time, and
 * continues with different faults, different timing, or both. Fuzzers work this way (M. Zalewski, "Technical whitepaper
 * for afl-fuzz"); for simulated time, see W. Wilson's talks on branching at rare states.
 *
 * Coverage is what `Reached` records. Invariant: every run can be repeated from its seed and its branches.
 */
import type { RunOptions } from '../run/run.ts';
import type { Branch } from '../world/random-stream.ts';
import { RandomStream, randomParts } from '../world/random-stream.ts';
import type { Batch } from './plan.ts';
import { plannedTasks } from './plan.ts';
import type { Outcome, Task } from './task.ts';

/**
 * The fraction of runs that use a fresh seed, because a search that only branches from known runs explores too little.
 */
const FRESH_RATE = 0.3;
/** A new run aims at the rarest of this many randomly chosen coverage items. */
const CHOICES = 6;
/** The number of runs that are kept for each coverage item. They are the latest ones to reach it. */
const HOLDERS_MAX = 4;
/** A branch starts up to this long before or after the time at which its parent run reached the item. */
const BEFORE_MS_MAX = 1000;
const AFTER_MS_MAX = 500;

interface Holder {
  readonly options: RunOptions;
  readonly atMs: number;
}

/** A coverage item of a scenario: how many runs reached it, and the latest of them. */
interface Find {
  runs: number;
  readonly holders: Holder[];
}

export class Steering {
  readonly #batches: readonly Batch[];
  readonly #random: RandomStream;
  readonly #finds = new Map<string, Map<string, Find>>();

  constructor(batches: readonly Batch[]) {
    this.#batches = batches;
    this.#random = new RandomStream(batches[0]?.firstSeed ?? 0, 'steering');
  }

  /** Yields as many tasks as were planned. Some are unchanged, and the others branch from the runs known by then. */
  *tasks(repeatPercent: number): Generator<Task> {
    for (const task of plannedTasks(this.#batches, { repeatPercent, detailed: false })) {
      const options = this.#random.chance(FRESH_RATE) ? undefined : this.#near(task.scenario);
      yield { ...task, reached: true, options: options ?? task.options };
    }
  }

  learn({ scenario, options }: Task, { reached }: Outcome): void {
    const finds = this.#findsOf(scenario);
    for (const [name, atMs] of Object.entries(reached)) {
      const find = finds.get(name) ?? { runs: 0, holders: [] };
      finds.set(name, find);
      find.runs += 1;
      find.holders.push({ options, atMs });
      if (find.holders.length > HOLDERS_MAX) find.holders.shift();
    }
  }

  /** The options of a run that branches from one that reached a rare item. Undefined if no item is known yet. */
  #near(scenario: string): RunOptions | undefined {
    const finds = [...this.#findsOf(scenario).values()];
    if (finds.length === 0) return undefined;
    const looked = Array.from({ length: CHOICES }, () => this.#random.pick(finds));
    const rarest = looked.reduce((best, find) => (find.runs < best.runs ? find : best));
    const { options, atMs } = this.#random.pick(rarest.holders);
    const partsMs = Math.max(1, Math.round(atMs) + this.#random.int(-BEFORE_MS_MAX, AFTER_MS_MAX));
    const branch: Branch = { atMs: partsMs, seed: this.#random.nextUint32(), part: this.#random.pick(randomParts) };
    const before = (options.branches ?? []).filter((earlier) => earlier.atMs < partsMs);
    return { ...options, branches: [...before, branch] };
  }

  #findsOf(scenario: string): Map<string, Find> {
    const known = this.#finds.get(scenario) ?? new Map<string, Find>();
    this.#finds.set(scenario, known);
    return known;
  }
}
