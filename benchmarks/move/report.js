/** Turns one run of the move benchmark into tables and a chart. Stateless. */
import { quantile } from '../driver.js';
import { timeChart } from '../time-chart.js';

/** A group's handover is this long before and after the first sample in which the new replica votes. */
const HANDOVER_MS = 1000;
/** A load is sustained if no put fails and this share of the offered rate is acknowledged. */
const SUSTAINED_SHARE = 0.99;

export function tables(run) {
  const { capacity, rate, failures, samples, groupBytes, fewestMoves, fromMs, toMs } = run;
  const [first, last] = [samples[0], samples.at(-1)];
  const moves = last.voting.map((group) => describeMove(run, group)).sort((a, b) => a.votedMs - b.votedMs);
  const minimumBytes = moves.reduce((sum, { group }) => sum + groupBytes[group], 0);
  const before = secondsOf(run, 0, fromMs);
  const during = secondsOf(run, fromMs, toMs);
  const achieved = during.flat().length / during.length;
  const isSustained = failures === 0 && achieved >= SUSTAINED_SHARE * rate;
  const elections = Object.keys(last.elections).map(
    (cause) => `${last.elections[cause] - first.elections[cause]} ${cause}`,
  );
  const peakMb = (servers, taken) =>
    mb(Math.max(...taken.flatMap(({ rssBytes }) => servers.map((server) => rssBytes[server]))));
  const memory = (servers) => {
    const earlier = samples.filter(({ atMs }) => atMs <= fromMs);
    return `${peakMb(servers, earlier)}, ${peakMb(servers, samples.slice(earlier.length))}`;
  };
  const isUnmoved = (group) => !last.voting.includes(group);
  const summary = [
    ['Data, largest group (MB)', `${mb(groupBytes.reduce((a, b) => a + b))}, ${mb(Math.max(...groupBytes))}`],
    ['Duration of the change (s)', ((toMs - fromMs) / 1000).toFixed(1)],
    ['Capacity, offered load (puts/s)', `${whole(capacity)}, ${whole(rate)}`],
    [
      'Throughput during the change: mean, worst second (puts/s)',
      `${whole(achieved)}, ${whole(Math.min(...during.map(({ length }) => length)))}`,
    ],
    ['Load sustained, failed puts', `${isSustained ? 'yes' : 'no'}, ${failures}`],
    ['p99 before, during the change (ms)', `${whole(p99(before.flat()))}, ${whole(p99(during.flat()))}`],
    ['Longest pause of a group at its handover (ms)', whole(Math.max(...moves.map(({ handoverMs }) => handoverMs)))],
    ['Longest pause of any group before the change (ms)', whole(longestPause(run, () => true, 0, fromMs))],
    ['Longest pause of an unmoved group during the change (ms)', whole(longestPause(run, isUnmoved, fromMs, toMs))],
    ['Elections by cause (asked is a leadership transfer)', elections.join(', ')],
    ['Replicas moved, fewest possible', `${moves.length}, ${fewestMoves}`],
    [
      'Snapshot bytes, keys and values of the moved groups (MB)',
      `${mb(last.movedBytes)}, ${mb(minimumBytes)} (ratio ${(last.movedBytes / minimumBytes).toFixed(3)})`,
    ],
    ['Peak RSS of a founder before, during the change (MB)', memory([0, 1, 2])],
    ['Peak RSS of the new node before, during the change (MB)', memory([3])],
  ];
  const rows = moves
    .filter(({ group }) => groupBytes[group] > 0)
    .map(({ group, copyMs, handoverMs }) => [group, mb(groupBytes[group]), whole(copyMs), whole(handoverMs)]);
  return [
    table(['Measure', 'Result'], summary),
    table(['Moved group', 'MB', 'Longest pause while copying (ms)', 'At the handover (ms)'], rows),
  ].join('\n');
}

export function chart(run) {
  const { rate, samples, fromMs, toMs } = run;
  const seconds = secondsOf(run, 0, samples.at(-1).atMs);
  const bySecond = (measure) => seconds.map((latencies, second) => [second + 0.5, measure(latencies)]);
  const bySample = (measure) => samples.map((sample) => [sample.atMs / 1000, measure(sample) / 1e6]);
  const panel = (title, lines) => ({ title, lines: new Map(Object.entries(lines)) });
  const rss = (server) => bySample(({ rssBytes }) => rssBytes[server]);
  return timeChart({
    panels: [
      panel('Throughput, puts/s', { acknowledged: bySecond(({ length }) => length), offered: bySecond(() => rate) }),
      panel('Latency, ms', { p99: bySecond(p99) }),
      panel('Data moved, MB', { snapshots: bySample(({ movedBytes }) => movedBytes) }),
      panel('Resident memory, MB', {
        'new node': rss(3),
        'founder 1': rss(0),
        'founder 2': rss(1),
        'founder 3': rss(2),
      }),
    ],
    shaded: [fromMs / 1000, toMs / 1000],
    caption: 'seconds; shaded while kvorum cluster add runs',
  });
}

/** The longest pauses of a group while the new node copies it, and around the moment when that node starts to vote. */
function describeMove(run, group) {
  const hostedMs = run.samples.find(({ hosted }) => hosted.includes(group)).atMs;
  const votedMs = run.samples.find(({ voting }) => voting.includes(group)).atMs;
  const pause = (fromMs, toMs) => longestPause(run, (each) => each === group, fromMs, toMs);
  return {
    group,
    votedMs,
    copyMs: pause(hostedMs, votedMs - HANDOVER_MS),
    handoverMs: pause(votedMs - HANDOVER_MS, votedMs + HANDOVER_MS),
  };
}

function longestPause({ pauses }, isIncluded, fromMs, toMs) {
  return pauses
    .filter((pause) => isIncluded(pause.group) && Math.max(pause.fromMs, fromMs) < Math.min(pause.toMs, toMs))
    .reduce((longest, pause) => Math.max(longest, pause.toMs - pause.fromMs), 0);
}

/** The latencies of each second that ends within the interval. */
function secondsOf({ latencies }, fromMs, toMs) {
  const first = Math.floor(fromMs / 1000);
  return Array.from({ length: Math.floor(toMs / 1000) - first }, (_, offset) => latencies[first + offset] ?? []);
}

function table(head, rows) {
  const rule = head.map((_, column) => (column === 0 ? '---' : '--:'));
  return [head, rule, ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('');
}

function p99(latencies) {
  return quantile(latencies, 0.99) ?? 0;
}

function mb(bytes) {
  return (bytes / 1e6).toFixed(1);
}

function whole(number) {
  return Math.round(number).toLocaleString('en');
}
