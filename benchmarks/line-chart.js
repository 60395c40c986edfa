/** A picture of figures, as SVG. */
export const COLORS = [
  ...['#4c3fb1', '#d9480f', '#2b8a3e', '#1971c2', '#a61e4d', '#b58900'],
  ...['#0b7285', '#8792a0', '#7a5230', '#111827', '#e599f7', '#74b816'],
];
const [PLOT_END, HEIGHT, LEFT, BOTTOM] = [590, 420, 70, 50];
/** About how wide a letter is, and how high a line. */
const [LETTER, LINE] = [7.2, 20];

/**
 * `lines`: by name, their points, of which several may have the same x; a line goes through the means. The values of x are at the same distance
 * from each other, whatever they are.
 */
export function lineChart({ x: xName, y: yName, lines }) {
  const points = [...lines.values()].flat();
  const values = [...new Set(points.map(({ x }) => x))].sort((a, b) => a - b);
  const most = Math.max(...points.map(({ y }) => y)) * 1.08;
  const right = PLOT_END;
  const width = right + 30 + LETTER * Math.max(...[...lines.keys()].map((name) => name.length));
  const height = Math.max(HEIGHT, 60 + LINE * lines.size);
  const x = (value) => LEFT + 20 + ((right - LEFT - 40) * values.indexOf(value)) / Math.max(1, values.length - 1);
  const y = (value) => HEIGHT - BOTTOM - ((HEIGHT - BOTTOM - 30) * value) / most;
  const grid = ticks(most).map(
    (value) =>
      `<path d="M${LEFT} ${y(value)}H${right}" stroke="#dde2e7"/>` +
      text([LEFT - 8, y(value) + 4], value.toLocaleString('en'), 'end', '#5f6d7c'),
  );
  const drawn = [...lines].map(([name, own], place) => {
    const color = COLORS[place % COLORS.length];
    const means = values
      .map((value) => [value, own.filter((point) => point.x === value).map((point) => point.y)])
      .filter(([, each]) => each.length > 0)
      .map(([value, each]) => `${x(value)},${y(each.reduce((sum, one) => sum + one, 0) / each.length)}`);
    const dots = own.map((point) => `<circle cx="${x(point.x)}" cy="${y(point.y)}" r="3" fill="${color}"/>`);
    return (
      `<polyline points="${means.join(' ')}" fill="none" stroke="${color}" stroke-width="2"/>${dots.join('')}` +
      text([right + 15, 40 + place * LINE], name, 'start', color)
    );
  });
  const names = values.map((value) => text([x(value), HEIGHT - BOTTOM + 20], value.toLocaleString('en'), 'middle'));
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="system-ui, sans-serif" font-size="13">
<rect width="${width}" height="${height}" fill="#fff"/>
${[...grid, ...drawn, ...names].join('\n')}
${text([LEFT - 50, 18], yName)}
${text([(right + LEFT) / 2, HEIGHT - 10], xName, 'middle')}
</svg>
`;
}

export function ticks(most) {
  const power = 10 ** Math.floor(Math.log10(most));
  const step = power / (most / power < 3 ? 4 : 1);
  return Array.from({ length: Math.floor(most / step) + 1 }, (_, i) => i * step);
}

export function text([x, y], words, anchor = 'start', fill = '#1d2733') {
  return `<text x="${x}" y="${y}" text-anchor="${anchor}" fill="${fill}">${words}</text>`;
}
