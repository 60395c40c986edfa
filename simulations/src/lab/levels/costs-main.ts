/** `npm run levels`: the cost of reads at each consistency level, and their availability during a partition. */
import { Command } from 'commander';
import { marked } from '@kvorum/common';
import type { Alignment } from '@kvorum/common/internal';
import type { LevelRead } from '../../checkers/index.ts';
import { checkLevels } from '../../checkers/index.ts';
import { terminalOutput } from '../../cli/console.ts';
import { several } from '../../cli/figures.ts';
import { markdownTable } from '../../cli/markdown-table.ts';
import type { AskedLevel } from '../../workload/level-load.ts';
import { freshnessOf, LevelLoad } from '../../workload/level-load.ts';
import type { World } from '../../world/world.ts';
import { labWorld } from '../lab-world.ts';
import { readsPerSecond } from '../processors.ts';

const LEVELS: readonly AskedLevel[] = [
  'linearizable',
  'linearizable:any',
  'bounded',
  'sequential',
  'causal',
  'session',
  'eventual',
];
const NODES = [1, 3, 5];
const HOP_MS = 10;
/** The time of a round trip: two hops, and a turn at each end. */
const ROUND_TRIP_MS = 2.2 * HOP_MS;
const ROUND_MS = 200;
const SECONDS = 20;
/** The milliseconds per character of the chart. */
const MS_PER_SIGN = 2;
/** The partition lasts longer than any bounded read's allowed staleness. */
const CUT_MS = 6000;

interface LevelFigures {
  /** The total of all clients. */
  readonly readsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The fraction of reads that followers served. */
  readonly byFollowers: number;
  /** The fraction of reads that took more than one round trip, because the member had to ask the leader or catch up. */
  readonly waited: number;
  /** The fraction of reads that the leader served because their member could not do so in time. */
  readonly fellBack: number;
  /** The 99th percentile of the staleness that replies reported. Undefined if none reported it. */
  readonly ageMs: number | undefined;
  /** The fraction of reads that succeed at a follower that is partitioned from the other nodes. */
  readonly cutOff: number;
}

function measure(level: AskedLevel, nodes: number): LevelFigures {
  const world = labWorld({ protocol: 'sequence-paxos', nodes, seed: 1, hopMs: HOP_MS, syncMs: 1, roundMs: ROUND_MS });
  const load = new LevelLoad(world, { clients: 12, keys: 6, pauseMsMax: 20, levels: [level] });
  // Warm up, so that connections and sessions are open.
  world.runFor(10 * ROUND_MS);
  const [first, followed, fallenBack] = [load.calls.length, load.byFollowers, marked('read-fell-back')];
  world.runFor(SECONDS * 1000);
  const { byFollowers } = load;
  const reads = load.calls.slice(first).filter((call): call is LevelRead => call.kind === 'read');
  const tookMs = reads.map(({ invokedMs, returnedMs }) => returnedMs - invokedMs).sort((a, b) => a - b);
  const at = (share: number): number => tookMs[Math.floor((tookMs.length - 1) * share)] ?? NaN;
  const agesMs = reads.flatMap(({ toldAgeMs }) => toldAgeMs ?? []).sort((a, b) => a - b);
  const { complaints } = checkLevels(load.calls);
  if (complaints.length > 0) throw new Error(complaints.join('\n'));
  return {
    readsPerSecond: reads.length / SECONDS,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    byFollowers: (byFollowers - followed) / reads.length,
    fellBack: (marked('read-fell-back') - fallenBack) / reads.length,
    waited: tookMs.filter((ms) => ms > ROUND_TRIP_MS).length / reads.length,
    ageMs: agesMs[Math.floor((agesMs.length - 1) * 0.99)],
    cutOff: cutOffShare(world, load),
  };
}

/** Partitions a follower and all clients from the other nodes. Returns the fraction of reads that it answers. */
function cutOffShare(world: World, load: LevelLoad): number {
  const follower = world.processes.find((process) => world.node(process)?.group(1)?.serves !== true) ?? 0;
  const others = world.processes.filter((process) => process !== follower);
  for (const other of others) {
    world.network.cut(follower, other);
    for (const client of world.clients.processes) world.network.cut(client, other);
  }
  const answered = (): number => load.calls.filter(({ kind }) => kind === 'read').length;
  const [askedBefore, answeredBefore] = [load.readsAsked, answered()];
  world.runFor(CUT_MS);
  // The ratio can exceed 1, because some answered reads began before the partition.
  return Math.min(1, (answered() - answeredBefore) / Math.max(1, load.readsAsked - askedBefore));
}

new Command('levels')
  .description(
    'Compares the cost of reads at each consistency level in simulation, and their availability during a network partition.',
  )
  .allowExcessArguments(false)
  .parse();
const { progress } = terminalOutput();

const percent = (share: number): string => `${Math.round(share * 100)} %`;

const head = [
  ...['level', 'nodes', 'reads/s', 'message delays', 'p50', 'p99', 'over 1 RTT', 'retried at leader'],
  ...['served by followers', 'staleness p99', 'available in a minority'],
];
const measured = NODES.flatMap((nodes) =>
  LEVELS.map((level) => {
    progress.update(() => `${level} with ${several(nodes, 'node')}`);
    return { level, nodes, ...measure(level, nodes) };
  }),
);
const rows = measured.map(
  ({ level, nodes, readsPerSecond, p50Ms, p99Ms, waited, fellBack, byFollowers, ageMs, cutOff }) => {
    const latencies = [p50Ms, p99Ms].map((ms) => `${ms.toFixed(0)} ms`);
    const age = ageMs === undefined ? '' : `${ageMs.toFixed(0)} ms`;
    const shares = [waited, fellBack, byFollowers].map(percent);
    const delays = (p50Ms / HOP_MS).toFixed(0);
    return [level, `${nodes}`, readsPerSecond.toFixed(0), delays, ...latencies, ...shares, age, percent(cutOff)];
  },
);
/** A chart for three nodes. Each bar shows the median latency, and its extension the 99th percentile. */
const chart = measured
  .filter(({ nodes }) => nodes === 3)
  .map(({ level, p50Ms, p99Ms }) => {
    const [median, tail] = [p50Ms, p99Ms - p50Ms].map((ms) => Math.round(ms / MS_PER_SIGN));
    return `  ${level.padEnd(16)} ${'█'.repeat(median ?? 0)}${'░'.repeat(tail ?? 0)} ${p50Ms.toFixed(0)} to ${p99Ms.toFixed(0)} ms`;
  });
/** The number of reads in flight when throughput is measured, with one simulated CPU per member. */
const OUTSTANDING = 1800;
const BOUND_MS = 1000;
const rates = LEVELS.map((level) => {
  progress.update(() => `${level}: throughput`);
  const freshness = freshnessOf(level, BOUND_MS);
  const perSecond = NODES.map((nodes) => readsPerSecond({ nodes, outstanding: OUTSTANDING, freshness }));
  return [level, ...perSecond.map((rate) => Math.round(rate).toLocaleString('en'))];
});
const rateHead = ['level', ...NODES.map((nodes) => several(nodes, 'node'))];
const alignmentsOf = (row: readonly string[]): Alignment[] => row.map((_, column) => (column === 0 ? 'left' : 'right'));
progress.end();
process.stdout.write(
  [
    `Simulated: ${HOP_MS} ms per message, 12 clients, one third writes. Bounded reads allow 0 to 2,000 ms of staleness.`,
    "Message delays are those of the median read, including the client's round trip (RTT).",
    'The last column is the share of reads that succeed at a follower partitioned from the other nodes.',
    '',
    ...markdownTable([head, ...rows], alignmentsOf(head)),
    '',
    'Read latency with three nodes, from the median to the 99th percentile:',
    ...chart,
    '',
    `Reads/s with one CPU per node, the CPU costs of a real server and ${OUTSTANDING.toLocaleString('en')} reads in flight:`,
    ...markdownTable([rateHead, ...rates], alignmentsOf(rateHead)),
    '',
  ].join('\n'),
);
