/**
 * The flags of the workbench: those of the harness, and a few of its own.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { readDuration } from '@kvorum/common';
import { consistencyModels } from './checkers/transactions.ts';
import { SERVICES } from '../node/maelstrom-node.ts';
import type { Latency } from './network.ts';
import { isClient, latencyDistributions } from './network.ts';
import { partitionShapes } from './partitions.ts';
import type { Span } from './report-window.ts';
import type { RunOptions } from './run.ts';
import type { Topology } from './topology.ts';
import { topologies } from './topology.ts';
import { MEGABYTE } from './traffic.ts';
import { workloads } from './workloads/index.ts';

export interface TestFlags {
  /** The original arguments. */
  readonly argv: readonly string[];
  readonly workload: string;
  /** The node's executable. If it is undefined, this package's `program` runs. */
  readonly bin: string | undefined;
  readonly program: string | undefined;
  /** The arguments that every node gets. */
  readonly args: readonly string[];
  /** The minimum fraction of operations that must succeed. Undefined means no minimum. */
  readonly availability: number | undefined;
  /** Bytes that a node may send to one node or service in one second. */
  readonly linkBytesMax: number;
  readonly logStderr: boolean;
  readonly json: string | undefined;
  /** The report's file, and the span of time that it shows. By default the most relevant span is chosen. */
  readonly report: string | undefined;
  readonly reportWindow: Span | undefined;
  /** The number of runs in virtual time, starting at `run.seed`. Undefined means one run in real time. */
  readonly seeds: number | undefined;
  readonly run: RunOptions;
}

interface Values {
  readonly workload: string;
  readonly bin?: string;
  readonly program?: string;
  readonly nodeCount?: number;
  readonly nodes?: readonly string[];
  readonly timeLimit: number;
  readonly rate: number;
  readonly concurrency?: string;
  readonly latency: number;
  readonly latencyDist: Latency['distribution'];
  readonly nemesis?: 'partition';
  readonly nemesisInterval: number;
  readonly topology: Topology;
  readonly availability?: number;
  readonly maxLinkTraffic?: number;
  readonly consistencyModels: readonly string[];
  readonly keyCount?: number;
  readonly maxTxnLength: number;
  readonly maxWritesPerKey: number;
  readonly logStderr?: true;
  readonly json?: string;
  readonly report?: string;
  readonly reportWindow?: Span;
  readonly seed: number;
  readonly seeds?: number;
}

/** A timer's delay is limited to 2^31 ms, and some delays are twice the configured mean. */
const SECONDS_MAX = 1_000_000;

/**
 * Megabytes per second on one link, at up to 1,000 operations per second: ten times the peak of this package's node.
 */
const KAFKA_LINK_TRAFFIC_MAX = 4;

/** The harness's flags that the workbench lacks, each with its alternative. */
const elsewhere = {
  'log-net-send': '--report draws every message',
  'log-net-recv': '--report draws every message',
  'test-count': '--seeds makes many runs, on virtual time',
};

/** Prints what is wrong with invalid flags, and then throws commander's error. */
export function parseFlags(argv: readonly string[]): TestFlags {
  const command = new Command('kvorum-maelstrom test')
    .description(
      'Runs nodes, a network, clients and a checker, and reports whether the nodes meet the guarantees of the workload.',
    )
    .addOption(
      new Option('-w, --workload <name>', 'the workload that the clients run')
        .choices(Object.keys(workloads))
        .default('lin-kv'),
    )
    .option('--bin <file>', 'node executable, in any language; default: the built-in program for the workload')
    .option('--program <name>', 'another built-in program, such as kafka-single')
    .option(
      '--node-count <n>',
      'number of nodes, named n0, n1 and so on; default: five, starting at n1',
      wholeNumber(1, 256),
    )
    .addOption(
      new Option('--nodes <names>', 'comma-separated node names, instead of a node count')
        .argParser(nodeNames)
        .conflicts('nodeCount'),
    )
    .option('--time-limit <s>', 'duration of the load, in seconds or with a unit', time(1000, 0, SECONDS_MAX), 60)
    .option('--rate <n>', 'operations per second, across all clients', amount(0, 100_000), 5)
    .option('--concurrency <n>', 'number of clients, in total or per node, such as 2n')
    .option(
      '--latency <ms>',
      'mean latency of messages between nodes, in milliseconds or with a unit',
      time(1, 0, 1000 * SECONDS_MAX),
      0,
    )
    .addOption(
      new Option('--latency-dist <name>', 'its distribution').choices(latencyDistributions).default('constant'),
    )
    .addOption(new Option('--nemesis <name>', 'alternately partition and heal the network').choices(['partition']))
    .option(
      '--nemesis-interval <s>',
      'mean time between partitioning and healing, in seconds or with a unit',
      time(1000, 0.01, SECONDS_MAX),
      10,
    )
    .addOption(
      new Option('--topology <name>', 'topology suggested to broadcast nodes').choices(topologies).default('grid'),
    )
    .option(
      '--availability <share>',
      'minimum fraction of operations that must succeed: total, or 0 to 1',
      availability,
    )
    .option(
      '--max-link-traffic <MB>',
      `megabytes that a node may send to one node or service per second; default: no limit, but for kafka ${KAFKA_LINK_TRAFFIC_MAX}, and proportionally more above --rate 1000`,
      amount(0.001, 1_000_000),
    )
    .option(
      '--consistency-models <names>',
      'comma-separated consistency models to check transactions against',
      models,
      ['strict-serializable'],
    )
    .option('--key-count <n>', 'number of keys in use at a time', wholeNumber(1, 1000))
    .option('--max-txn-length <n>', 'maximum number of operations in a transaction', wholeNumber(1, 100), 4)
    .option('--max-writes-per-key <n>', 'writes to a key before a new key replaces it', wholeNumber(1, 10_000), 16)
    .option('--log-stderr', 'show the standard error of the nodes')
    .option('--json <file>', 'write the results and the history to this file')
    .option('--report <file>', 'write an HTML report of the run to this file')
    .option(
      '--report-window <from..to>',
      'time range of the report, in seconds or with units; default: around the first problem, else around the first partition',
      span,
    )
    .option('--seed <n>', 'random seed for the load, latencies and partitions', wholeNumber(0, 2 ** 31), 1)
    .option(
      '--seeds <n>',
      'number of runs in virtual time, starting at --seed; built-in programs only',
      wholeNumber(1, 1e9),
    )
    .argument('[args...]', 'flags for every node, after --')
    .addHelpText(
      'after',
      `
Exit status: 0 valid, 1 not valid, 2 inconclusive (too little or too much to check), 254 invalid flags, 255 the run was aborted.

Consistency models: ${consistencyModels.join(', ')}.
`,
    )
    .exitOverride()
    .showHelpAfterError('(--help shows the flags)');
  for (const [flag, instead] of Object.entries(elsewhere)) {
    command.addOption(new Option(`--${flag} [value]`).hideHelp());
    command.on(`option:${flag}`, () => command.error(`error: there is no --${flag} here: ${instead}`));
  }
  command.parse([...argv], { from: 'user' });
  return flagsOf(command, argv);
}

function flagsOf(command: Command, argv: readonly string[]): TestFlags {
  const values = command.opts<Values>();
  const workload = workloads[values.workload];
  const nodes = nodesOf(values);
  const step = (workload?.workersPerNode ?? 1) * nodes.length;
  const workers = values.concurrency === undefined ? step : workersOf(values.concurrency, nodes.length);
  const refuse = (text: string): never => command.error(`error: ${text}`);
  if (workers === undefined) refuse(`--concurrency takes a number such as 10 or 2n, not "${values.concurrency ?? ''}"`);
  else if (workload?.workersPerNode !== undefined && workers % step !== 0)
    refuse(`${values.workload} needs --concurrency ${workload.workersPerNode}n or a multiple of it`);
  if (values.reportWindow !== undefined && values.report === undefined) refuse('--report-window needs --report');
  if (values.bin !== undefined && values.program !== undefined) refuse('--bin and --program exclude each other');
  if (values.bin !== undefined && values.seeds !== undefined)
    refuse('--seeds runs nodes of this package only: processes know no virtual time');
  return {
    argv,
    workload: values.workload,
    bin: values.bin,
    program: values.program,
    args: command.args,
    availability: values.availability,
    linkBytesMax: linkTrafficMaxOf(values) * MEGABYTE,
    logStderr: values.logStderr === true,
    json: values.json,
    report: values.report,
    reportWindow: values.reportWindow,
    seeds: values.seeds,
    run: {
      nodes,
      seed: values.seed,
      timeLimitMs: values.timeLimit * 1000,
      rate: values.rate,
      workers: workers ?? step,
      latency: { ms: values.latency, distribution: values.latencyDist },
      partitions: values.nemesis === undefined ? [] : partitionShapes,
      nemesisIntervalMs: values.nemesisInterval * 1000,
      topology: values.topology,
      keyCount: values.keyCount ?? (values.workload === 'kafka' ? 4 : 10),
      txnLengthMax: values.maxTxnLength,
      writesPerKeyMax: values.maxWritesPerKey,
      consistencyModels: values.consistencyModels,
    },
  };
}

function linkTrafficMaxOf({ maxLinkTraffic, workload, rate }: Values): number {
  return maxLinkTraffic ?? (workload === 'kafka' ? KAFKA_LINK_TRAFFIC_MAX * Math.max(1, rate / 1000) : Infinity);
}

/** Names the nodes as the harness does: from n0 if a node count is given, and otherwise from n1. */
function nodesOf({ nodes, nodeCount }: Values): readonly string[] {
  const first = nodeCount === undefined ? 1 : 0;
  return nodes ?? Array.from({ length: nodeCount ?? 5 }, (_, place) => `n${first + place}`);
}

function workersOf(text: string, nodes: number): number | undefined {
  const [, number, perNode] = /^(\d{1,5})(n?)$/.exec(text) ?? [];
  const workers = Number(number) * (perNode === 'n' ? nodes : 1);
  return workers >= 1 ? workers : undefined;
}

function amount(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (text.trim() !== '' && number >= min && number <= max) return number;
    throw new InvalidArgumentError(`It must be a number from ${min} to ${max}.`);
  };
}

/** As in the harness, a number counts units of `unitMs`. A duration is converted to that unit. */
function time(unitMs: number, min: number, max: number): (text: string) => number {
  return (text) => {
    const number = inUnit(text, unitMs);
    if (number >= min && number <= max) return number;
    throw new InvalidArgumentError(
      `It must be a number from ${min} to ${max}, or a duration in that range, such as 10s.`,
    );
  };
}

function inUnit(text: string, unitMs: number): number {
  const durationMs = readDuration(text);
  if (durationMs !== undefined) return durationMs / unitMs;
  return text.trim() === '' ? NaN : Number(text);
}

function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const number = Number(text);
    if (/^\d+$/.test(text) && number >= min && number <= max) return number;
    throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
  };
}

function span(text: string): Span {
  const [from = NaN, to = NaN, extra] = text.split('..').map((part) => inUnit(part, 1000));
  if (from >= 0 && from < to && to < Infinity && extra === undefined) return { fromMs: from * 1000, toMs: to * 1000 };
  throw new InvalidArgumentError(
    'It must be two numbers of seconds, such as 2..3.5, or two durations, such as 500ms..1m.',
  );
}

function availability(text: string): number {
  const share = text === 'total' ? 1 : Number(text);
  if (text.trim() !== '' && share >= 0 && share <= 1) return share;
  throw new InvalidArgumentError('It must be "total" or a number from 0 to 1.');
}

function nodeNames(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  const wrong = names.find((name) => name === '' || isClient(name) || SERVICES.includes(name));
  if (wrong !== undefined) throw new InvalidArgumentError(`"${wrong}" can be no node: clients begin with c.`);
  if (new Set(names).size === names.length) return names;
  throw new InvalidArgumentError('Two nodes have one name.');
}

function models(text: string): readonly string[] {
  const names = text.split(',').map((name) => name.trim());
  const unknown = names.find((name) => !consistencyModels.includes(name));
  if (unknown === undefined) return names;
  throw new InvalidArgumentError(`There is no model "${unknown}"; there are ${consistencyModels.join(', ')}.`);
}
