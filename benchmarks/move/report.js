/**
 * Turns one run of the move benchmark into tables. Servers 0 to 2 are the founders, and 3 is the new node.
 */
import { quantile, sum } from '../lib/statistics.js';
import { showFailures, table } from '../lib/table.js';

/** A group's handover is this long before and after the first sample in which the new replica votes. */
const HANDOVER_MS = 1000;
/** A load is sustained if no put fails and this share of the offered rate is acknowledged. */
const SUSTAINED_SHARE = 0.99;
const ELECTION_CAUSES = ['no-leader', 'silent', 'unable', 'asked'];

const mb = (bytes) => bytes / 1e6;
const p99 = (latencies) => quantile(latencies, 0.99) || 0;

export function printTables(run) {
  const { capacity, rate, failures, samples, pauses, groupBytes, startMs, fromMs, toMs } = run;
  const { voting, movedBytes } = samples.at(-1);
  const moves = voting.map((group) => describeMove(run, group)).sort((a, b) => a.votedMs - b.votedMs);
  const minimumBytes = sum(voting.map((group) => groupBytes[group]));
  const [before, during] = [secondsOf(run, startMs, fromMs), secondsOf(run, fromMs, toMs)];
  const achieved = during.flat().length / during.length;
  const isSustained = Object.keys(failures).length === 0 && achieved >= SUSTAINED_SHARE * rate;
  const elections = (cause) => `${run.growthOf(`elections_started_total{cause="${cause}"}`)} ${cause}`;
  const phases = [samples.filter(({ atMs }) => atMs <= fromMs), samples.filter(({ atMs }) => atMs > fromMs)];
  const peaksMb = (...servers) =>
    phases.map((phase) => mb(Math.max(...phase.flatMap(({ rssBytes }) => servers.map((index) => rssBytes[index])))));
  const isUnmoved = (group) => !voting.includes(group);

  const row = table(['Measure', 'Result']);
  row('Data, largest group (MB)', [sum(groupBytes), Math.max(...groupBytes)].map(mb));
  row('Duration of the change (s)', (toMs - fromMs) / 1000);
  row('Capacity, offered load (puts/s)', [capacity, rate]);
  row('Puts/s during the change: mean, worst second', [achieved, Math.min(...during.map(({ length }) => length))]);
  row('Load sustained, failed puts', [isSustained ? 'yes' : 'no', showFailures(failures)]);
  row('p99 before, during the change (ms)', [p99(before.flat()), p99(during.flat())]);
  row('Longest pause of a group at its handover (ms)', Math.max(...moves.map(({ handoverMs }) => handoverMs)));
  row('Longest pause of any group before the change (ms)', pauses.longest(startMs, fromMs));
  row('Longest pause of an unmoved group during the change (ms)', pauses.longest(fromMs, toMs, isUnmoved));
  row('Elections by cause (asked is a leadership transfer)', ELECTION_CAUSES.map(elections));
  row('Replicas moved, fewest possible', [moves.length, Math.floor((groupBytes.length * 3) / 4)]);
  row('Snapshots, keys and values of the moved groups (MB)', [movedBytes, minimumBytes].map(mb));
  row('Their ratio', movedBytes / minimumBytes);
  row('Peak RSS of a founder before, during the change (MB)', peaksMb(0, 1, 2));
  row('Peak RSS of the new node before, during the change (MB)', peaksMb(3));
  const printMove = table(['Moved group', 'MB', 'Longest pause while copying (ms)', 'At the handover (ms)']);
  for (const { group, copyMs, handoverMs } of moves)
    if (groupBytes[group] > 0) printMove(group, mb(groupBytes[group]), copyMs, handoverMs);
}

/** The longest pauses of a group while the new node copies it, and around the moment when that node starts to vote. */
function describeMove({ samples, pauses }, group) {
  const hostedMs = samples.find(({ hosted }) => hosted.includes(group)).atMs;
  const votedMs = samples.find(({ voting }) => voting.includes(group)).atMs;
  const pause = (fromMs, toMs) => pauses.longest(fromMs, toMs, (each) => each === group);
  const copyMs = pause(hostedMs, votedMs - HANDOVER_MS);
  return { group, votedMs, copyMs, handoverMs: pause(votedMs - HANDOVER_MS, votedMs + HANDOVER_MS) };
}

/** The latencies of each second that ends within the interval. */
function secondsOf({ latenciesBySecond, startMs }, fromMs, toMs) {
  const [first, end] = [fromMs, toMs].map((ms) => Math.floor((ms - startMs) / 1000));
  return Array.from({ length: end - first }, (_, second) => latenciesBySecond[first + second] ?? []);
}
