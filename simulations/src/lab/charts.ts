/**
 * The results of the lab as bar charts. All charts of one quantity share a scale, so that bars can be compared between
 * them.
 */
import { count, several } from '../cli/figures.ts';
import type { LabFlags } from './flags.ts';
import { faultNamed } from './outages.ts';
import type { Results } from './results.ts';
import { faultDescription, latencyText, loadConditions, outageConditions, outageText } from './tables.ts';

export interface Bar {
  readonly label: string;
  /** Not finite if the result is off the scale: no progress, or no reply. */
  readonly value: number;
  /** Where a lighter extension of the bar ends. */
  readonly tail?: number;
  readonly text: string;
}

export interface Chart {
  readonly title: string;
  readonly description?: string;
  readonly bars: readonly Bar[];
}

export interface ChartGroup {
  readonly title: string;
  readonly note: string;
  readonly unit: string;
  /** The marks of the common axis, evenly spaced from 0 to its end. */
  readonly ticks: readonly number[];
  readonly charts: readonly Chart[];
}

type Load = Results['loads'][number];

const INTERVALS_MAX = 5;

export function chartGroupsOf({ loads, outages }: Results, flags: LabFlags): ChartGroup[] {
  const groups = [
    {
      title: 'Write outage',
      note: `${outageConditions(flags)} Shorter is better.`,
      unit: 'ms',
      charts: flags.faults.map((fault) => ({
        title: faultNamed(fault).caption,
        description: faultDescription(fault, flags),
        bars: outages
          .filter((outage) => outage.fault === fault)
          .map((outage) => ({
            label: outage.protocol,
            value: outage.standsStill ? Infinity : outage.longestMs,
            text: outageText(outage),
          })),
      })),
    },
    {
      title: 'Throughput',
      note: `${loadConditions(flags)} Conflicts are operations on one key that all clients use. Longer is better.`,
      unit: 'ops/s',
      charts: loadCharts(loads, ({ perSecond }) => ({ value: perSecond, text: `${count(perSecond)} ops/s` })),
    },
    {
      title: 'Latency',
      note: 'As clients see it, under the same load. The solid bar and the first number are the median; the faint bar and the second number are the 99th percentile. Shorter is better.',
      unit: 'ms',
      charts: loadCharts(loads, ({ p50Ms, p99Ms }) => ({
        value: p50Ms,
        tail: p99Ms,
        text: Number.isFinite(p50Ms) ? `${count(p50Ms)} / ${latencyText(p99Ms)}` : latencyText(p50Ms),
      })),
    },
  ];
  return groups.filter(({ charts }) => charts.length > 0).map((group) => ({ ...group, ticks: ticksOf(group.charts) }));
}

/** One chart for each cluster size and share of conflicts. */
function loadCharts(loads: readonly Load[], barOf: (load: Load) => Omit<Bar, 'label'>): Chart[] {
  const titleOf = ({ nodes, conflicts }: Load): string => `${several(nodes, 'node')}, ${conflicts} % conflicts`;
  return [...new Set(loads.map(titleOf))].map((title) => ({
    title,
    bars: loads.filter((load) => titleOf(load) === title).map((load) => ({ label: load.protocol, ...barOf(load) })),
  }));
}

/** Steps of 1, 2 or 5 times a power of ten, up to the first that covers every bar on the scale. */
function ticksOf(charts: readonly Chart[]): number[] {
  const values = charts.flatMap(({ bars }) => bars.flatMap(({ value, tail = value }) => [value, tail]));
  const largest = Math.max(INTERVALS_MAX, ...values.filter(Number.isFinite));
  const power = 10 ** Math.floor(Math.log10(largest / INTERVALS_MAX));
  const step = power * ([1, 2, 5].find((factor) => factor * power * INTERVALS_MAX >= largest) ?? 10);
  return Array.from({ length: Math.ceil(largest / step) + 1 }, (_, i) => i * step);
}
