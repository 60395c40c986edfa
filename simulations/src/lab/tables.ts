/**
 * The results of the lab as tables.
 */
import type { Alignment } from '../cli/table.ts';
import type { LabFlags } from './flags.ts';
import { LOAD_DELAY_MS } from './flags.ts';
import { electionTimeoutMs, FAULT_NODES_MIN } from './outages.ts';
import type { Results } from './results.ts';

export interface Table {
  readonly title: string;
  readonly note: string;
  /** The first one is the head. */
  readonly rows: readonly (readonly string[])[];
  readonly alignments: readonly Alignment[];
}

export function tablesOf(results: Results, flags: LabFlags): Table[] {
  return [costTable(results, flags), loadTable(results, flags), outageTable(results, flags)].filter(
    ({ rows }) => rows.length > 1,
  );
}

function costTable({ costs }: Results, { delay = LOAD_DELAY_MS }: LabFlags): Table {
  return {
    title: 'What an operation costs',
    note:
      'Message delays and disk syncs one after the other, on the servers; messages and bytes between them, those after the ' +
      'answer included. Home: where the leader is, or where the key was changed last.',
    rows: [
      [
        'protocol',
        'nodes',
        'operation',
        'asked',
        'delays',
        'syncs',
        'messages',
        'bytes',
        typeof delay === 'number' ? `at ${delay} ms a hop` : 'with these delays',
      ],
      ...costs.map((cost) => [
        cost.protocol,
        `${cost.nodes}`,
        cost.operation,
        cost.place,
        `${cost.delays}`,
        `${cost.syncs}`,
        `${cost.messages}`,
        `${cost.bytes}`,
        `${cost.tookMs.toFixed(0)} ms`,
      ]),
    ],
    alignments: ['left', 'right', 'left', 'left', 'right', 'right', 'right', 'right', 'right'],
  };
}

function loadTable({ loads }: Results, { clients, delay = LOAD_DELAY_MS, reads }: LabFlags): Table {
  const hops =
    typeof delay === 'number'
      ? `${delay} ms a hop, two hops of each latency between client and server`
      : 'hops between nodes as they were given, and none between a client and the node it asks';
  return {
    title: 'Under load',
    note:
      `${clients} clients, each with one operation after the other, ${reads} % of them reads; ${hops}. ` +
      'Busiest: frames that the node with most of them sends and takes for each operation. Attempts: how often an operation was begun.',
    rows: [
      [
        'protocol',
        'nodes',
        'conflicts',
        'a second',
        'p50',
        'p99',
        'longest',
        'frames each',
        'busiest',
        'attempts',
        'history',
      ],
      ...loads.map((load) => [
        load.protocol,
        `${load.nodes}`,
        `${load.conflicts} %`,
        load.perSecond.toFixed(0),
        ...[load.p50Ms, load.p99Ms, load.maxMs].map(latencyText),
        load.messagesPerOperation.toFixed(1),
        load.busiestPerOperation.toFixed(1),
        load.attemptsPerOperation.toFixed(2),
        load.level,
      ]),
    ],
    alignments: ['left', ...Array.from({ length: 9 }, (): Alignment => 'right'), 'left'],
  };
}

/** The outcome of what took too long stays unknown. */
function latencyText(ms: number): string {
  return Number.isFinite(ms) ? `${ms.toFixed(0)} ms` : 'not known';
}

function outageTable({ outages }: Results, { clients, delay, faults, nodes, protocols }: LabFlags): Table {
  const timeoutMs = electionTimeoutMs(delay);
  const network =
    delay === undefined ? 'in a local network, where messages take 0.1 to 0.6 ms' : 'with the delays that were given';
  return {
    title: 'Without an acknowledged write',
    note:
      `For how long at most, in election timeouts of ${timeoutMs} ms, by fault, which stays for 100 of them. ` +
      `In brackets: elections. With ${Math.max(FAULT_NODES_MIN, ...nodes)} nodes, 3 in a chain, at least 4 in a constrained election, all of them members, and ${clients} clients, ${network}.`,
    rows: [
      ['protocol', ...(outages.length === 0 ? [] : faults)],
      ...(outages.length === 0 ? [] : protocols).map((protocol) => [
        protocol,
        ...faults.map((fault) => {
          const outage = outages.find((one) => one.protocol === protocol && one.fault === fault);
          if (outage === undefined) return '';
          const time = outage.standsStill ? 'no progress' : (outage.longestMs / timeoutMs).toFixed(1);
          const kept = outage.level.startsWith('not ') ? `${time}, ${outage.level}` : time;
          return outage.elections === 0 ? kept : `${kept} (${outage.elections})`;
        }),
      ]),
    ],
    alignments: ['left', ...faults.map((): Alignment => 'right')],
  };
}
