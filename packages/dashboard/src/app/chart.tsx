/**
 * A time series on uPlot. State: the plot, rebuilt when the theme changes because a canvas cannot follow CSS colours.
 */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { formatTime } from './format.ts';
import type { Theme } from './use-theme.ts';

/** The time axis starts at this width, and grows with the history. */
const SPAN_SECONDS_MIN = 30;
const HALF_LABEL_PX = 24;

export interface Series {
  readonly label: string;
  /** `null` leaves a gap. */
  readonly values: (number | null)[];
}

interface Props {
  readonly title: string;
  readonly timesMs: readonly number[];
  /**
   * The first is drawn solid and filled, the second dashed, and the third, which is for failures, dotted and on its own
   * axis.
   */
  readonly series: readonly Series[];
  readonly format: (value: number | null | undefined) => string;
  readonly theme: Theme;
}

export function Chart({ title, timesMs, series, format, theme }: Props): JSX.Element {
  const figure = useRef<HTMLElement>(null);
  const frame = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [pointed, setPointed] = useState<number>();

  useEffect(() => {
    const element = frame.current;
    if (element === null || figure.current === null) return undefined;
    const size = (): { width: number; height: number } => ({
      width: element.clientWidth,
      height: element.clientHeight,
    });
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const created = new uPlot(
      { ...size(), ...appearance(figure.current, format), hooks },
      [[], ...series.map(() => [])],
      element,
    );
    const observer = new ResizeObserver(() => created.setSize(size()));
    observer.observe(element);
    setPlot(created);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [theme]);
  useEffect(
    () => plot?.setData([timesMs.map((ms) => ms / 1000), ...series.map(({ values }) => values)]),
    [plot, timesMs.at(-1)],
  );

  const pointedMs = pointed === undefined ? undefined : timesMs[pointed];
  return (
    <section class="card chart" aria-label={title} ref={figure}>
      <header>
        <h2>{title}</h2>
        {pointedMs !== undefined && <span class="muted">at {formatTime(pointedMs)}</span>}
      </header>
      <dl>
        {series.map(({ label, values }) => (
          <div key={label}>
            <dt>
              <i />
              {label}
            </dt>
            <dd>{format(values.at(pointed ?? -1))}</dd>
          </div>
        ))}
      </dl>
      <div
        class="plot"
        ref={frame}
        role="img"
        aria-label={series
          .map(({ label, values }) => `${label} peaked at ${format(Math.max(0, ...values.map(Number)))}`)
          .join('; ')}
      />
    </section>
  );
}

/** False if the right edge would cut off the label of this time. */
function hasRoom(plot: uPlot, seconds: number): boolean {
  return plot.valToPos(plot.scales['x']?.max ?? seconds, 'x') - plot.valToPos(seconds, 'x') >= HALF_LABEL_PX;
}

/** The colours are those that the style sheet gives the legend. */
function appearance(figure: HTMLElement, format: Props['format']): Omit<uPlot.Options, 'width' | 'height'> {
  const { borderTopColor: line, fontFamily } = getComputedStyle(figure);
  const [first = '', second = '', ...failures] = [...figure.querySelectorAll('dt i')].map(
    (mark) => getComputedStyle(mark).color,
  );
  const [text = ''] = [...figure.querySelectorAll('dt')].map((label) => getComputedStyle(label).color);
  const axis = { stroke: text, font: `11px ${fontFamily}`, ticks: { show: false } };
  const fromZero: uPlot.Scale = { range: (_, __, max) => [0, max > 0 ? max * 1.15 : 4] };
  return {
    legend: { show: false },
    padding: [8, 2, 0, 0],
    cursor: { y: false, drag: { x: false, y: false }, sync: { key: 'charts' } },
    scales: {
      x: { time: false, range: (_, min, max) => [Math.min(min, max - SPAN_SECONDS_MIN), max] },
      y: fromZero,
      // In an outage, retries outnumber the usual requests many times.
      failures: fromZero,
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        incrs: [5, 10, 15, 30, 60, 120, 300, 600, 1800, 3600],
        grid: { show: false },
        values: (plot, ticks) => ticks.map((tick) => (hasRoom(plot, tick) ? formatTime(tick * 1000) : '')),
      },
      { ...axis, size: 52, space: 28, grid: { stroke: line, width: 1 }, values: (_, ticks) => ticks.map(format) },
      ...failures.map((stroke): uPlot.Axis => ({
        ...axis,
        stroke,
        scale: 'failures',
        side: 1,
        size: 40,
        space: 28,
        grid: { show: false },
        values: (_, ticks) => ticks.map(format),
      })),
    ],
    series: [
      {},
      {
        stroke: first,
        width: 2,
        fill: first.replace('rgb(', 'rgba(').replace(')', ', 0.12)'),
        points: { show: false },
      },
      { stroke: second, width: 2, dash: [5 * devicePixelRatio, 3 * devicePixelRatio], points: { show: false } },
      ...failures.map((stroke) => ({
        stroke,
        scale: 'failures',
        width: 2,
        dash: [2 * devicePixelRatio],
        points: { show: false },
      })),
    ],
  };
}
