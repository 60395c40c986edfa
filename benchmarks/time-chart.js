/** Several measurements over one time axis, as SVG. */
import { COLORS, text, ticks } from './line-chart.js';

const [WIDTH, LEFT, RIGHT] = [760, 70, 640];
const [PANEL_HEIGHT, PLOT_HEIGHT, AXIS_HEIGHT, LINE_HEIGHT] = [160, 120, 50, 18];
const GRID_LINES_MAX = 5;

/**
 * `panels`: each has a `title` and `lines`, which maps a name to its points `[seconds, value]`. `shaded`: an interval `[from, to]` of seconds.
 */
export function timeChart({ panels, shaded: [from, to], caption }) {
  const pointsOf = ({ lines }) => [...lines.values()].flat();
  const seconds = Math.max(...panels.flatMap(pointsOf).map(([time]) => time));
  const x = (time) => round(LEFT + ((RIGHT - LEFT) * time) / seconds);
  const drawn = panels.flatMap((panel, index) => {
    const bottom = (index + 1) * PANEL_HEIGHT;
    const top = bottom - PLOT_HEIGHT;
    const most = Math.max(1, ...pointsOf(panel).map(([, value]) => value)) * 1.08;
    const y = (value) => round(bottom - (PLOT_HEIGHT * value) / most);
    const grid = ticks(most).filter((_, place, all) => place % Math.ceil(all.length / GRID_LINES_MAX) === 0);
    return [
      `<rect x="${x(from)}" y="${top}" width="${round(x(to) - x(from))}" height="${PLOT_HEIGHT}" fill="#f1f3f5"/>`,
      text([LEFT, top - 10], panel.title),
      ...grid.map(
        (value) =>
          `<path d="M${LEFT} ${y(value)}H${RIGHT}" stroke="#dde2e7"/>` +
          text([LEFT - 8, y(value) + 4], value.toLocaleString('en'), 'end', '#5f6d7c'),
      ),
      ...[...panel.lines].map(([name, points], place) => {
        const path = points.map(([time, value]) => `${x(time)},${y(value)}`).join(' ');
        return (
          `<polyline points="${path}" fill="none" stroke="${COLORS[place]}" stroke-width="1.5"/>` +
          text([RIGHT + 15, top + 12 + place * LINE_HEIGHT], name, 'start', COLORS[place])
        );
      }),
    ];
  });
  const axis = panels.length * PANEL_HEIGHT;
  const height = axis + AXIS_HEIGHT;
  const times = ticks(seconds).map((time) => text([x(time), axis + 20], `${time}`, 'middle'));
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="system-ui, sans-serif" font-size="13">
<rect width="${WIDTH}" height="${height}" fill="#fff"/>
${[...drawn, ...times].join('\n')}
${text([(LEFT + RIGHT) / 2, height - 10], caption, 'middle')}
</svg>
`;
}

function round(coordinate) {
  return Math.round(coordinate * 10) / 10;
}
