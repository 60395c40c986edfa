/** The results of the lab as one self-contained page with charts. */
import { count } from '../cli/figures.ts';
import type { Definition } from '../cli/wrap.ts';
import type { Bar, Chart, ChartGroup } from './charts.ts';
import { chartGroupsOf } from './charts.ts';
import type { LabFlags } from './flags.ts';
import { PAGE_STYLE } from './page-style.ts';
import { protocolLegend } from './protocol-descriptions.ts';
import type { Results } from './results.ts';
import type { Table } from './tables.ts';
import { tablesOf } from './tables.ts';

export function pageOf(results: Results, flags: LabFlags, command: string): string {
  const sections = [
    { title: 'Protocols', html: legendHtml(protocolLegend(flags.protocols)) },
    ...chartGroupsOf(results, flags).map((group) => ({ title: group.title, html: groupHtml(group) })),
    { title: 'All measurements', html: tablesOf(results, flags).map(tableHtml).join('\n') },
  ].map((section) => ({ ...section, id: section.title.toLowerCase().replaceAll(' ', '-') }));
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>Kvorum lab: replication protocols compared</title>
<style>${PAGE_STYLE}</style>
<header>
<h1>Replication protocols compared</h1>
<p>Every protocol runs on the same simulated network, with the same clients and faults. All times are simulated.
To repeat the experiment: <code>${escapeHtml(command)}</code></p>
<nav>${sections.map(({ id, title }) => `<a href="#${id}">${title}</a>`).join('')}</nav>
</header>
<main>
${sections.map(({ id, title, html }) => `<section id="${id}"><h2>${title}</h2>\n${html}\n</section>`).join('\n')}
</main>
</html>
`;
}

function groupHtml(group: ChartGroup): string {
  const { note, ticks, charts } = group;
  return `<p>${escapeHtml(note)}${charts.length > 1 ? ' These charts share one scale.' : ''}</p>
<div class="charts" style="--intervals:${ticks.length - 1}">
${charts.map((chart) => chartHtml(chart, group)).join('\n')}
</div>`;
}

function chartHtml({ title, description, bars }: Chart, { ticks, unit }: ChartGroup): string {
  const explanation = description === undefined ? '' : ` <span>${escapeHtml(description)}</span>`;
  const marks = ticks.map((tick) => `<span>${count(tick)}</span>`).join('');
  return `<figure><figcaption><b>${escapeHtml(title)}</b>${explanation}</figcaption>
${bars.map((bar) => barHtml(bar, Math.max(...ticks))).join('\n')}
<div class="row axis" aria-hidden="true"><span class="ticks">${marks}</span><span class="value">${unit}</span></div>
</figure>`;
}

function barHtml({ label, value, tail, text }: Bar, axisEnd: number): string {
  const width = (end: number): string =>
    `style="width:${(Number.isFinite(end) ? (100 * end) / axisEnd : 100).toFixed(1)}%"`;
  const extension = tail === undefined ? '' : `<i class="tail" ${width(tail)}></i>`;
  return (
    `<div class="${Number.isFinite(value) ? 'row' : 'row off-scale'}"><span class="label">${escapeHtml(label)}</span>` +
    `<span class="track">${extension}<i ${width(value)}></i></span><span class="value">${escapeHtml(text)}</span></div>`
  );
}

function tableHtml({ title, note, rows, alignments, legend }: Table): string {
  const [head = [], ...body] = rows;
  const cells = (row: readonly string[], tag: string): string =>
    row
      .map((text, i) => `<${tag}${alignments[i] === 'right' ? ' class="right"' : ''}>${escapeHtml(text)}</${tag}>`)
      .join('');
  return `<h3>${escapeHtml(title)}</h3>
<p>${escapeHtml(note)}</p>
${legendHtml(legend)}
<div class="table" tabindex="0" role="region" aria-label="${escapeHtml(title)}"><table>
<tr>${cells(head, 'th')}</tr>
${body.map((row) => `<tr>${cells(row, 'td')}</tr>`).join('\n')}
</table></div>`;
}

function legendHtml(legend: readonly Definition[]): string {
  return `<dl>${legend.map(([term, meaning]) => `<dt>${escapeHtml(term)}</dt><dd>${escapeHtml(meaning)}</dd>`).join('\n')}</dl>`;
}

function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
