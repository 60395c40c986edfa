/** The summary of many runs, for the terminal. */
import { textTable } from '@kvorum/common/internal';
import { countDescriptions } from './count-labels.ts';
import { faultDescriptions } from './fault-descriptions.ts';
import { count, duration, several, speed } from './figures.ts';
import { formatRanges } from './number-ranges.ts';
import type { ScenarioTally, Tally } from './tally.ts';
import { extremeRows, failedSeeds, marksNeverHit, totalOf } from './tally.ts';
import { wrap } from './wrap.ts';

export interface SummarySettings {
  /** The number of runs that were requested. */
  readonly wanted: number;
  readonly wallMs: number;
  readonly processes: number;
}

export function summaryText(tally: Tally, { wanted, wallMs, processes }: SummarySettings): string[] {
  const total = totalOf(tally);
  const places = processes > 1 ? ` on ${processes} processes` : '';
  const stopped = total.runs < wanted ? `stopped after ${count(total.runs)} of ${several(wanted, 'run')}, ` : '';
  return [
    '',
    ...scenarioTable(tally),
    ...section('worst case of each measurement, in simulated time', extremesTable(tally)),
    ...section('faults injected', pairs(tally.faults, faultDescriptions)),
    ...section('events counted', pairs(tally.counts, countDescriptions)),
    ...section('coverage marks: rare branches of the code, and how often each ran', markLines(tally)),
    ...section('failed seeds', failedLines(tally)),
    '',
    ...(total.repeated === 0
      ? []
      : [
          `determinism check: ${several(total.repeated, 'run')} repeated, ${count(total.repeatedAlike)} with the same trace hash`,
        ]),
    `${stopped}${verdict(total)}; took ${duration(wallMs)}${places}, ${speed(total.simulatedMs, wallMs)} real time`,
  ];
}

function verdict({ runs, passed }: Pick<ScenarioTally, 'runs' | 'passed'>): string {
  if (runs === 0) return 'nothing ran';
  if (passed < runs) return `${several(runs - passed, 'run')} of ${count(runs)} failed`;
  return runs === 1 ? 'the run passed' : `all ${several(runs, 'run')} passed`;
}

function scenarioTable(tally: Tally): string[] {
  const head = ['scenario', 'runs passed', 'operations checked', 'inconclusive', 'faults', 'simulated time', 'speedup'];
  const row = (name: string, sums: Omit<ScenarioTally, 'failures' | 'extremes'>): string[] => [
    name,
    `${count(sums.passed)} of ${count(sums.runs)}`,
    count(sums.operations),
    count(sums.unknownVerdicts),
    count(sums.faults),
    `${count(sums.simulatedMs / 1000)} s`,
    speed(sums.simulatedMs, sums.tookMs),
  ];
  const rows = Object.entries(tally.scenarios).map(([name, sums]) => row(name, sums));
  if (rows.length > 1) rows.push(row('all', totalOf(tally)));
  return textTable([head, ...rows], ['left', 'right', 'right', 'right', 'right', 'right', 'right']);
}

function extremesTable(tally: Tally): string[] {
  const rows = extremeRows(tally).map(([scenario, name, value, seed]) => [scenario, name, value, `seed ${seed}`]);
  return textTable(rows, ['left', 'left', 'right', 'left']);
}

function markLines(tally: Tally): string[] {
  const never = marksNeverHit(tally);
  const hit = Object.fromEntries(Object.entries(tally.marks).filter(([, hits]) => hits > 0));
  return never.length === 0 ? pairs(hit) : [...pairs(hit), ...wrap(`never hit: ${never.join(', ')}`, '  ')];
}

function failedLines(tally: Tally): string[] {
  return Object.entries(tally.scenarios)
    .map(([name, sums]) => ({ name, seeds: failedSeeds(sums) }))
    .filter(({ seeds }) => seeds.length > 0)
    .map(({ name, seeds }) => `${name}: ${formatRanges(seeds)}`);
}

/** Formats a table that is sorted by name. A row has the name, its value, and its description if there is one. */
function pairs(
  values: Readonly<Record<string, number>>,
  descriptions: Readonly<Record<string, string>> = {},
): string[] {
  const rows = Object.entries(values)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, value]) => [name, count(value), descriptions[name] ?? '']);
  return textTable(rows, ['left', 'right', 'left']);
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  ${line}`)];
}
