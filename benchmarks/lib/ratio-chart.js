/** Bar charts of ratios, as SVG. Bars start at 1 on a logarithmic axis, so a loss is as long as an equal gain. */
import { writeFileSync } from 'node:fs';

const [WIDTH, MARGIN, LEFT, RIGHT] = [840, 20, 430, 790];
const [ROW_HEIGHT, BAR_HEIGHT, TITLE_HEIGHT] = [20, 12, 40];

const STYLE = `svg { color: #1f2328 } text { fill: currentColor } path { stroke: currentColor }
.page { fill: #fff } .gain { fill: #2f7fd8 } .loss { fill: #dd6b20 }
@media (prefers-color-scheme: dark) { svg { color: #e6edf3 } .page { fill: #0d1117 } }`;

/**
 * Draws panels above each other, on one scale. `panels` maps a title to bars `[label, ratio]`; a ratio above 1 is a
 * gain.
 */
export function writeRatioChart(file, panels) {
  const powers = Object.values(panels).flatMap((bars) => bars.map(([, ratio]) => Math.log2(ratio)));
  const [low, high] = [Math.floor(Math.min(-1, ...powers)), Math.ceil(Math.max(1, ...powers))];
  const xOf = (ratio) => Math.round(LEFT + ((RIGHT - LEFT) * (Math.log2(ratio) - low)) / (high - low));
  const ticks = Array.from({ length: high - low + 1 }, (_, index) => 2 ** (low + index));
  let bottom = 0;
  const drawn = Object.entries(panels).flatMap(([title, bars]) => {
    const top = bottom + TITLE_HEIGHT;
    bottom = top + ROW_HEIGHT * bars.length;
    return [
      `<g font-weight="600" font-size="15">${text(MARGIN, top - 8, title)}</g>`,
      ...ticks.map((tick) => `<path d="M${xOf(tick)} ${top}V${bottom}" opacity="${tick === 1 ? 0.8 : 0.12}"/>`),
      ...bars.map((bar, index) => drawBar(bar, top + ROW_HEIGHT * (index + 0.5), xOf)),
    ];
  });
  const height = bottom + TITLE_HEIGHT;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="system-ui, sans-serif" font-size="13">
<style>${STYLE}</style>
<rect class="page" width="${WIDTH}" height="${height}" rx="8"/>
${text(xOf(1) - 8, TITLE_HEIGHT - 8, '← Kvorum loses', 'end')}${text(xOf(1) + 8, TITLE_HEIGHT - 8, 'Kvorum wins →')}
${drawn.join('\n')}
${ticks.map((tick) => text(xOf(tick), bottom + ROW_HEIGHT, `${tick}×`, 'middle')).join('\n')}
</svg>
`;
  writeFileSync(file, svg);
}

function drawBar([label, ratio], y, xOf) {
  const [from, to] = [xOf(Math.min(1, ratio)), xOf(Math.max(1, ratio))];
  const bar = `<rect class="${ratio < 1 ? 'loss' : 'gain'}" x="${from}" y="${y - BAR_HEIGHT / 2}" width="${to - from}" height="${BAR_HEIGHT}"/>`;
  return text(MARGIN, y + 4, label[0].toUpperCase() + label.slice(1)) + bar + text(to + 6, y + 4, ratio.toFixed(2));
}

function text(x, y, words, anchor = 'start') {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}
