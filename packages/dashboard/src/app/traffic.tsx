/** Throughput, failed attempts and latency of client requests, over all nodes. */
import type { JSX } from 'preact';
import type { Series } from './chart.tsx';
import { Chart } from './chart.tsx';
import { formatMs, formatRate } from './format.ts';
import type { Sample } from './history.ts';
import type { Theme } from './use-theme.ts';

export function Traffic({
  samples,
  theme,
}: {
  readonly samples: readonly Sample[];
  readonly theme: Theme;
}): JSX.Element {
  const timesMs = samples.map(({ atMs }) => atMs);
  const series = (label: string, field: keyof Sample): Series => ({
    label,
    values: samples.map((sample) => sample[field]),
  });
  return (
    <>
      <Chart
        title="Throughput"
        timesMs={timesMs}
        series={[
          series('Writes/s', 'writesPerSecond'),
          series('Reads/s', 'readsPerSecond'),
          // A node counts every attempt, and cannot know whether the client's retry succeeded.
          series('Failed attempts/s', 'failuresPerSecond'),
        ]}
        format={formatRate}
        theme={theme}
      />
      <Chart
        title="Latency"
        timesMs={timesMs}
        series={[series('Median', 'medianMs'), series('p99', 'p99Ms')]}
        format={formatMs}
        theme={theme}
      />
    </>
  );
}
