/** How the lab presents its results: in the terminal, as Markdown and as charts. */
import { expect, it } from 'vitest';
import { chartGroupsOf } from '../../src/lab/charts.ts';
import { labCommand, readLabFlags } from '../../src/lab/flags.ts';
import { pageOf } from '../../src/lab/page.ts';
import type { Results } from '../../src/lab/results.ts';
import { markdownText, terminalText } from '../../src/lab/table-text.ts';
import { tablesOf } from '../../src/lab/tables.ts';

const flags = readLabFlags(labCommand(), ['--protocols', 'raft,abd', '--faults', 'leader killed,chained']);
const level = 'linearizable';

function outage(protocol: string, fault: string, longestMs: number): Results['outages'][number] {
  return { protocol, fault, longestMs, standsStill: longestMs > 5000, elections: protocol === 'raft' ? 1 : 0, level };
}

function load(conflicts: number, perSecond: number, p99Ms: number): Results['loads'][number] {
  const perOperation = { messagesPerOperation: 4, busiestPerOperation: 4, attemptsPerOperation: 1 };
  const latencies = { p50Ms: 40, p99Ms, maxMs: p99Ms };
  return { protocol: 'raft', nodes: 3, conflicts, operations: 100, perSecond, ...latencies, ...perOperation, level };
}

const results: Results = {
  costs: [],
  loads: [load(0, 92, 80), load(50, 46, Infinity)],
  outages: [
    outage('raft', 'leader killed', 400),
    outage('abd', 'leader killed', 20),
    outage('raft', 'chained', 10_000),
    outage('abd', 'chained', 20),
  ],
};

/** The widths of the bars in a section of the page, in percent. */
function widths(section: string): number[] {
  const [html = ''] = new RegExp(`<section id="${section}">.*?</section>`, 's').exec(pageOf(results, flags, '')) ?? [];
  return [...html.matchAll(/width:([^%]*)%/g)].map(([, width]) => Number(width));
}

it('draws the charts of one quantity on one scale, which a run without progress does not stretch', () => {
  expect(chartGroupsOf(results, flags)[0]?.ticks).toEqual([0, 100, 200, 300, 400]);
  expect(widths('write-outage')).toEqual([100, 5, 100, 5]);
  expect(widths('throughput')).toEqual([92, 46]);
});

it('draws a latency that is unknown as off the scale', () => {
  expect(widths('latency')).toEqual([100, 50, 100, 50]);
  expect(pageOf(results, flags, '')).toContain('40 / no reply');
});

it('gives outages in milliseconds, and explains each fault', () => {
  const tables = tablesOf(results, flags);
  const lines = terminalText(flags.protocols, tables);
  expect(lines).toContain('raft         400 ms (1)  no progress (1)');
  const explanation = '5 nodes. The leader loses power and stays down.';
  expect(lines).toContain(`  leader killed: ${explanation}`);
  expect(markdownText(tables)).toContain(`- **leader killed:** ${explanation}`);
  expect(pageOf(results, flags, '')).toContain(`Write outage after the leader is killed</b> <span>${explanation}`);
});
