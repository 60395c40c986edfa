/** A line chart, as SVG. */
import { writeFileSync } from 'node:fs';
import { mean } from './statistics.js';
import { show } from './table.js';

const COLORS = [
  ...['#4c3fb1', '#d9480f', '#2b8a3e', '#1971c2', '#a61e4d', '#b58900'],
  ...['#0b7285', '#8792a0', '#7a5230', '#111827', '#e599f7', '#74b816'],
];
const [LEFT, RIGHT, TITLE_HEIGHT, AXIS_HEIGHT] = [70, 590, 40, 50];
const [LETTER_WIDTH, LINE_HEIGHT] = [7.2, 20];
const TICKS_MAX = 6;

/**
 * `lines` maps a name to points `[x, y]`. The values of x are evenly spaced, each point is a dot, and a line goes
 * through the means of the points that share an x.
 */
export function writeChart(file, { title, lines, axis }) {
  const names = Object.keys(lines);
  const xs = [...new Set(Object.values(lines).flatMap((points) => points.map(([x]) => x)))].sort((a, b) => a - b);
  const left = (x) => Math.round(LEFT + (RIGHT - LEFT) * ((xs.indexOf(x) + 0.2) / (xs.length - 0.6)));
  const bottom = TITLE_HEIGHT + Math.max(330, LINE_HEIGHT * names.length);
  const drawn = drawPlot(title, lines, { left, top: TITLE_HEIGHT, bottom });
  const labels = xs.map((x) => text(left(x), bottom + 20, show(x), 'middle'));
  const width = RIGHT + 30 + LETTER_WIDTH * Math.max(...names.map((name) => name.length));
  const height = bottom + AXIS_HEIGHT;
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="system-ui, sans-serif" font-size="13">
<rect width="${width}" height="${height}" fill="#fff"/>
${[...drawn, ...labels].join('\n')}
${text((LEFT + RIGHT) / 2, height - 10, axis, 'middle')}
</svg>
`;
  writeFileSync(file, svg);
}

function drawPlot(title, lines, { left, top, bottom }) {
  const most = Math.max(1, ...Object.values(lines).flatMap((points) => points.map(([, y]) => y))) * 1.08;
  const down = (y) => Math.round(bottom - ((bottom - top) * y) / most);
  const grid = ticks(most).map(
    (y) => `<path d="M${LEFT} ${down(y)}H${RIGHT}" stroke="#dde2e7"/>${text(LEFT - 8, down(y) + 4, show(y), 'end')}`,
  );
  const drawn = Object.entries(lines).map(([name, points], index) => {
    const color = COLORS[index % COLORS.length];
    const meanAt = (at) => mean(points.filter(([x]) => x === at).map(([, y]) => y));
    const path = [...new Set(points.map(([x]) => x))].sort((a, b) => a - b).map((x) => `${left(x)},${down(meanAt(x))}`);
    const dots = points.map(([x, y]) => `<circle cx="${left(x)}" cy="${down(y)}" r="3" fill="${color}"/>`);
    const legend = text(RIGHT + 15, top + 12 + index * LINE_HEIGHT, name, 'start', color);
    return `<polyline points="${path.join(' ')}" fill="none" stroke="${color}" stroke-width="2"/>${dots.join('')}${legend}`;
  });
  return [text(LEFT, top - 10, title), ...grid, ...drawn];
}

/** Round values from 0 to `most`. */
function ticks(most) {
  const power = 10 ** Math.floor(Math.log10(most));
  const step = [power / 5, power / 2, power, 2 * power].find((each) => most / each < TICKS_MAX);
  return Array.from({ length: Math.floor(most / step) + 1 }, (_, index) => index * step);
}

function text(x, y, words, anchor = 'start', fill = '#1d2733') {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}" fill="${fill}">${words}</text>`;
}
