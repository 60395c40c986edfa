/**
 * The results of the lab as one page with charts, which needs nothing else.
 */
import type { Results } from './results.ts';
import type { Table } from './tables.ts';

interface Bar {
  readonly label: string;
  /** How long it is, beside the others. */
  readonly amount: number;
  readonly text: string;
}

interface Chart {
  readonly title: string;
  readonly bars: readonly Bar[];
}

export function pageOf(results: Results, tables: readonly Table[], command: string): string {
  const charts = chartsOf(results);
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Kvorum: protocols side by side</title>
<style>
:root { color-scheme: light dark; --bar: #2a6f97; --still: #b3382c; --line: #8886; }
body { font: 15px/1.45 system-ui, sans-serif; margin: 2rem auto; max-width: 78rem; padding: 0 1rem; }
h1 { font-size: 1.5rem; } h2 { font-size: 1.15rem; margin-top: 2.2rem; } p { max-width: 60rem; }
.charts { display: grid; gap: 1.5rem; grid-template-columns: repeat(auto-fit, minmax(22rem, 1fr)); }
figure { margin: 0; } figcaption { font-weight: 600; margin-bottom: .4rem; }
.bar { align-items: center; display: grid; gap: .5rem; grid-template-columns: 13rem 1fr 6rem; }
.bar i { background: var(--bar); border-radius: 2px; display: block; height: .8rem; min-width: 1px; }
.bar.still i { background: var(--still); }
.table { overflow-x: auto; }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; }
th, td { border-bottom: 1px solid var(--line); padding: .2rem .7rem; text-align: left; white-space: nowrap; }
.right { text-align: right; }
</style>
<h1>Protocols side by side</h1>
<p><code>${escapeHtml(command)}</code></p>
<div class="charts">
${charts.map(chartHtml).join('\n')}
</div>
${tables.map(tableHtml).join('\n')}
</html>
`;
}

function chartsOf({ loads, outages }: Results): Chart[] {
  const sizes = [...new Set(loads.map((load) => `${load.nodes} nodes, ${load.conflicts} % conflicts`))];
  const shares = [...new Set(loads.map(({ conflicts }) => conflicts))];
  const faults = [...new Set(outages.map(({ fault }) => fault))];
  return [
    ...shares.map((conflicts) => ({
      title: `Operations a second, ${conflicts} % conflicts`,
      bars: loads
        .filter((load) => load.conflicts === conflicts)
        .map(({ protocol, nodes, perSecond }) => ({
          label: `${protocol}, ${nodes} nodes`,
          amount: perSecond,
          text: perSecond.toFixed(0),
        })),
    })),
    ...sizes.map((size) => ({
      title: `Median latency, ${size}`,
      bars: loads
        .filter((load) => `${load.nodes} nodes, ${load.conflicts} % conflicts` === size)
        .map(({ protocol, p50Ms }) => ({ label: protocol, amount: p50Ms, text: `${p50Ms.toFixed(0)} ms` })),
    })),
    ...faults.map((fault) => ({
      title: `Without an acknowledged write: ${fault}`,
      bars: outages
        .filter((outage) => outage.fault === fault)
        .map(({ protocol, longestMs, standsStill }) => ({
          label: protocol,
          amount: longestMs,
          text: standsStill ? 'no progress' : `${longestMs.toFixed(0)} ms`,
        })),
    })),
  ];
}

function chartHtml({ title, bars }: Chart): string {
  const most = Math.max(...bars.map(({ amount }) => amount));
  const rows = bars.map(({ label, amount, text }) => {
    const kind = text === 'no progress' ? 'bar still' : 'bar';
    const width = ((100 * amount) / most).toFixed(1);
    return `<div class="${kind}"><span>${escapeHtml(label)}</span><i style="width:${width}%"></i><span>${text}</span></div>`;
  });
  return `<figure><figcaption>${escapeHtml(title)}</figcaption>\n${rows.join('\n')}\n</figure>`;
}

function tableHtml({ title, note, rows, alignments }: Table): string {
  const [head = [], ...body] = rows;
  const cells = (row: readonly string[], tag: string): string =>
    row
      .map((text, i) => `<${tag}${alignments[i] === 'right' ? ' class="right"' : ''}>${escapeHtml(text)}</${tag}>`)
      .join('');
  return `<h2>${escapeHtml(title)}</h2>
<p>${escapeHtml(note)}</p>
<div class="table"><table>
<tr>${cells(head, 'th')}</tr>
${body.map((row) => `<tr>${cells(row, 'td')}</tr>`).join('\n')}
</table></div>`;
}

export function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
