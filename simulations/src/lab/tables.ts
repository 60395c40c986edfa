/**
 * The results of the lab as tables, each with the conditions of its experiment and the meaning of its columns.
 */
import type { Alignment } from '@kvorum/common/internal';
import { milliseconds, several } from '../cli/figures.ts';
import type { Definition } from '../cli/wrap.ts';
import type { LabFlags } from './flags.ts';
import { LOAD_DELAY_MS } from './flags.ts';
import type { Outage } from './outages.ts';
import { electionTimeoutMs, FAULT_NODES_MIN, FAULT_TIMEOUTS, faultNamed, nodesStruck } from './outages.ts';
import type { Results } from './results.ts';

export interface Table {
  readonly title: string;
  readonly note: string;
  /** The first row is the header. */
  readonly rows: readonly (readonly string[])[];
  readonly alignments: readonly Alignment[];
  readonly legend: readonly Definition[];
}

export function tablesOf(results: Results, flags: LabFlags): Table[] {
  return [costTable(results, flags), loadTable(results, flags), outageTable(results, flags)].filter(
    ({ rows }) => rows.length > 1,
  );
}

function costTable({ costs }: Results, { delay = LOAD_DELAY_MS }: LabFlags): Table {
  const network = typeof delay === 'number' ? `a one-way message delay of ${delay} ms` : 'the given message delays';
  return {
    title: 'Cost of one operation',
    note: 'One operation on an idle cluster without faults, from its arrival at a node until that node replies.',
    rows: [
      ['protocol', 'nodes', 'operation', 'sent to', 'message delays', 'fsyncs', 'messages', 'bytes', 'latency'],
      ...costs.map((cost) => [
        cost.protocol,
        `${cost.nodes}`,
        cost.operation,
        cost.place === 'home' ? 'leader' : 'other node',
        `${cost.delays}`,
        `${cost.syncs}`,
        `${cost.messages}`,
        `${cost.bytes}`,
        milliseconds(cost.tookMs),
      ]),
    ],
    alignments: ['left', 'right', 'left', 'left', 'right', 'right', 'right', 'right', 'right'],
    legend: [
      ['operation', 'A put writes a key, a get reads it, and an add increments it atomically.'],
      ['sent to', 'In a leaderless protocol, "leader" stands for the node that last wrote the key.'],
      ['message delays, fsyncs', 'Sequential steps on the critical path. A round trip is two message delays.'],
      ['messages, bytes', 'All traffic between nodes, also after the reply. Bytes exclude forwarded requests.'],
      ['latency', `With ${network}, excluding the client's own round trip.`],
    ],
  };
}

export function loadConditions({ clients, delay = LOAD_DELAY_MS, reads }: LabFlags): string {
  const network =
    typeof delay === 'number'
      ? `Every message takes ${delay} ms one way, also between a client and a node.`
      : 'Messages between nodes take the given delays; those of clients take no time.';
  return `${several(clients, 'client')} with one operation in flight each, ${reads} % reads, no faults. ${network} CPU time is not simulated, so latency alone limits throughput.`;
}

function loadTable({ loads }: Results, flags: LabFlags): Table {
  return {
    title: 'Throughput and latency',
    note: loadConditions(flags),
    rows: [
      [
        'protocol',
        'nodes',
        'conflicts',
        'ops/s',
        'p50',
        'p99',
        'max',
        'msgs/op',
        'busiest node',
        'attempts/op',
        'consistency',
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
    legend: [
      ['conflicts', 'The share of operations on one key that all clients use.'],
      ['p50, p99, max', 'Median, 99th percentile and maximum of the latency that clients see.'],
      ['msgs/op', 'Messages between nodes per operation. A batch counts as one message.'],
      ['busiest node', 'Messages per operation that the busiest node sends and receives.'],
      ['attempts/op', 'Above 1 if competing proposers force retries.'],
      ['consistency', 'The result of checking the recorded history against what the protocol promises.'],
    ],
  };
}

/** An operation that timed out has no latency. */
export function latencyText(ms: number): string {
  return Number.isFinite(ms) ? milliseconds(ms) : 'no reply';
}

export function outageConditions({ clients, delay }: LabFlags): string {
  const timeoutMs = electionTimeoutMs(delay);
  const network = delay === undefined ? '0.1 to 0.6 ms, as in a local network' : 'the given delays';
  return (
    `The longest time in which no client's write is acknowledged, during a fault that lasts ${(FAULT_TIMEOUTS * timeoutMs) / 1000} s. ` +
    `"No progress" means that writes did not resume. The election timeout is ${milliseconds(timeoutMs)}, ` +
    `and messages take ${network}. The load is ${several(clients, 'client')} with short pauses, so there are small gaps even without a fault.`
  );
}

/** Describes the fault and the size of the group. */
export function faultDescription(name: string, { nodes }: LabFlags): string {
  const fault = faultNamed(name);
  return `${nodesStruck(fault, Math.max(FAULT_NODES_MIN, ...nodes))} nodes. ${fault.happens}`;
}

export function outageText({ standsStill, longestMs }: Outage): string {
  return standsStill ? 'no progress' : milliseconds(longestMs);
}

function outageTable({ outages }: Results, flags: LabFlags): Table {
  const { faults, protocols } = flags;
  return {
    title: 'Write outage by fault',
    note: outageConditions(flags),
    rows: [
      ['protocol', ...faults],
      ...(outages.length === 0 ? [] : protocols).map((protocol) => [
        protocol,
        ...faults.map((fault) => {
          const outage = outages.find((one) => one.protocol === protocol && one.fault === fault);
          if (outage === undefined) return '';
          const time = outageText(outage);
          const checked = outage.level.startsWith('not ') ? `${time}, ${outage.level}` : time;
          return outage.elections === 0 ? checked : `${checked} (${outage.elections})`;
        }),
      ]),
    ],
    alignments: ['left', ...faults.map((): Alignment => 'right')],
    legend: [
      ['in brackets', 'How much the term or ballot number grew, which counts the elections.'],
      ['leader', 'In a leaderless protocol, an arbitrary node takes its place in the fault.'],
      ...faults.map((fault): Definition => [fault, faultDescription(fault, flags)]),
    ],
  };
}
