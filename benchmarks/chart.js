/**
 * Draws the README's chart from the tables of docs/benchmarks.md, so that both show the same figures. It measures
 * nothing.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { benchmark, outputFile } from './lib/flags.js';
import { writeRatioChart } from './lib/ratio-chart.js';

const docs = path.join(import.meta.dirname, '../docs');
const flags = benchmark('chart', 'Draws the comparison with etcd, from docs/benchmarks.md.')
  .option('--out <file>', 'instead of docs/figures/performance.svg', outputFile)
  .parse()
  .opts();
const sections = readFileSync(path.join(docs, 'benchmarks.md'), 'utf8').split(/^## /m);

const isLatency = ({ label }) => /\bms\b/.test(label);
const coordination = rowsOf('Coordination');
const http = rowsOf('HTTP');

// Where etcd was loaded in two ways, the one that favours etcd counts.
const rateRatio = (row) => Math.min(...row.figures('Kvorum ÷ etcd'));
const latencyRatio = (row) => 1 / Math.max(...row.figures('Kvorum ÷ etcd'));

writeRatioChart(flags.out ?? path.join(docs, 'figures/performance.svg'), {
  'Throughput: Kvorum ÷ etcd': [
    ...rowsOf('Puts and gets').map((row) => [row.label, rateRatio(row)]),
    ...rowsOf('Transactions').map((row) => [`Transactions: ${row.label.toLowerCase()}`, rateRatio(row)]),
    ...coordination.filter((row) => !isLatency(row)).map((row) => [row.label, rateRatio(row)]),
    ...http.map((row) => [`HTTP ${row.label}`, row.figures('Ratio')[0]]),
  ],
  'Latency: etcd ÷ Kvorum': [
    ...coordination.filter(isLatency).map((row) => [row.label.replace(' ms', ''), latencyRatio(row)]),
    ...http.map((row) => [`HTTP ${row.label}, p99`, row.figures('etcd p99')[0] / row.figures('Kvorum p99')[0]]),
  ],
  'CPU time at light load: etcd ÷ Kvorum': rowsOf('Light load')
    .filter((row) => row.has('etcd CPU'))
    .map((row) => [row.label, row.figures('etcd CPU')[0] / row.figures('Later')[0]]),
});

/**
 * Returns the rows of a section's last table. `figures` gives a row's numbers in the columns whose titles begin with
 * `title`, and `has` says whether one of those cells is filled.
 */
function rowsOf(heading) {
  const section = sections.find((text) => text.split(/\r?\n/, 1)[0] === heading);
  const table = section?.match(/^(?:\|.*\r?\n)+/gm)?.at(-1);
  if (table === undefined) throw new Error(`docs/benchmarks.md needs a table under "${heading}"`);
  const cellsOf = (line) => line.split(/\s*\|\s*/).slice(1, -1);
  const [head, , ...rows] = table.trim().split('\n').map(cellsOf);
  return rows.map((cells) => ({
    label: cells[0],
    has: (title) => cells.some((cell, column) => cell !== '' && head[column].startsWith(title)),
    figures(title) {
      const chosen = cells.filter((_, column) => head[column].startsWith(title));
      const figures = chosen.map((cell) => Number.parseFloat(cell.replaceAll(',', '')));
      if (figures.length > 0 && figures.every((figure) => figure > 0)) return figures;
      throw new Error(`"${cells[0]}" under "${heading}" in docs/benchmarks.md needs a figure for "${title}"`);
    },
  }));
}
