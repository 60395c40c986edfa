/** The combined coverage of many runs: how many of them reached each mark, and each pair of state and message. */
import { textTable } from '@kvorum/common/internal';
import { several } from './figures.ts';
import type { Outcome } from './task.ts';

/** An item is listed as rare if fewer than this percentage of the runs reach it. */
const RARE_PERCENT = 2;
const MARK = /^mark /;
const COMBINATION = /^(.+), (\w+ log): (.+) of (its leader|another)$/;

const terms: Readonly<Record<string, string>> = {
  leads: 'leader',
  follows: 'follower',
  'sees no leader': 'leaderless replica',
  'open log': 'uncommitted entries',
  'trimmed log': 'a compacted log',
  'decided log': 'a fully committed log',
  another: 'another node',
};

export class Reach {
  readonly #runs = new Map<string, number>();
  #all = 0;

  add({ reached }: Outcome): void {
    this.#all += 1;
    for (const name of Object.keys(reached)) this.#runs.set(name, (this.#runs.get(name) ?? 0) + 1);
  }

  /** The totals of the coverage, and the rare items with their numbers of runs. */
  text(): string[] {
    const marks = [...this.#runs.keys()].filter((name) => MARK.test(name)).length;
    const rare = [...this.#runs]
      .filter(([, runs]) => runs * 100 < this.#all * RARE_PERCENT)
      .sort(([, a], [, b]) => a - b);
    return [
      '',
      `coverage: ${several(marks, 'coverage mark')} hit, ${several(this.#runs.size - marks, 'combination')} of replica state and received message`,
      ...(rare.length === 0 ? [] : [`reached by fewer than ${RARE_PERCENT} % of the runs:`]),
      ...textTable(
        rare.map(([name, runs]) => [labelOf(name), `${several(runs, 'run')}`]),
        ['left', 'right'],
      ).map((line) => `  ${line}`),
    ];
  }
}

/** Spells out a name of `Reached`, such as `follows, open log: accept of its leader`. */
function labelOf(name: string): string {
  const [, role = '', log = '', message, sender = ''] = COMBINATION.exec(name) ?? [];
  if (message === undefined) return name.replace(MARK, 'coverage mark ');
  const term = (word: string): string => terms[word] ?? word;
  return `${term(role)} with ${term(log)} receives "${message}" from ${term(sender)}`;
}
