/**
 * The command line of the lab.
 */
import { Command, InvalidArgumentError, Option } from 'commander';
import { NODES_MAX } from '@kvorum/common';
import { protocols } from '@kvorum/server/core';
import { FileProblem, parseDelay, readClusterFile } from 'kvorum/cluster-file';
import { outputFile, positiveInteger, wholeSeconds } from '../cli/flag-values.ts';
import { nearNames } from '../cli/near-names.ts';
import { invocation } from '../cli/bundled.ts';
import { definitionLines } from '../cli/wrap.ts';
import type { Delay } from './lab-world.ts';
import { faultNamed, faultNames, nodesStruck } from './outages.ts';
import { protocolLegend } from './protocol-descriptions.ts';

export interface LabFlags {
  readonly protocols: readonly string[];
  readonly nodes: readonly number[];
  /** The number of the group's members. Default: all nodes. */
  readonly replication?: number;
  /** Default: {@link LOAD_DELAY_MS} for costs and load, and the delay of a local network for faults. */
  readonly delay: Delay | undefined;
  readonly clients: number;
  /** The percentages of operations on the shared key. */
  readonly conflicts: readonly number[];
  readonly reads: number;
  readonly faults: readonly string[];
  /** The faults that are skipped because they need more nodes than the delay matrix has. */
  readonly impossible?: readonly string[];
  readonly seconds: number;
  readonly seed: number;
  readonly json?: string;
  readonly markdown?: string;
  readonly report?: string;
  readonly sideBySide?: string;
}

export const LOAD_DELAY_MS = 10;
/** Longer delays would need longer timeouts than clients and nodes have by default. */
const FAULTS_DELAY_MS_MAX = 200;

const LAB = invocation('lab');
const USAGE = `${LAB} [options]
       kvorum lab node ID FILE [server flags]   starts a real node of the cluster in that file`;

const EXAMPLES = `
Examples:
  ${LAB}                                                   all protocols, with 3 and 5 nodes
  ${LAB} --protocols raft,sequence-paxos --faults "constrained election"
  ${LAB} --nodes 3,5,7,9 --conflicts 0,50,100 --faults none --report lab.html
  ${LAB} --protocols raft,sequence-paxos --faults chained --side-by-side chained.html
`;

export function labCommand(): Command {
  return new Command('lab')
    .configureHelp({ commandUsage: () => USAGE })
    .description('Runs replication protocols on the same simulated network, clients and faults, and compares them.')
    .addOption(
      new Option('--protocols <names>', 'comma-separated protocols to compare; see below')
        .argParser(names([...protocols.keys()]))
        .default([...protocols.keys()], 'all'),
    )
    .option('--nodes <list>', 'cluster sizes', numbers(1, NODES_MAX), [3, 5])
    .addOption(delayOption())
    .option('--config <file>', 'read nodes, delays and protocol from a cluster file, as for "kvorum lab node"')
    .option('--clients <n>', 'number of clients, each with one operation in flight', positiveInteger, 4)
    .option(
      '--conflicts <list>',
      'percentage of operations on a single key shared by all clients',
      numbers(0, 100),
      [0, 50],
    )
    .option('--reads <percent>', 'percentage of operations that are reads', percent, 50)
    .addOption(
      new Option(
        '--faults <names>',
        'comma-separated faults under which to measure the write outage, or "none"; see below',
      )
        .argParser(faults)
        .default(faultNames, 'all'),
    )
    .option('--seconds <n>', 'simulated seconds of load, such as 30 or 2m', wholeSeconds, 10)
    .option('--seed <n>', 'random seed', positiveInteger, 1)
    .option('--json <file>', 'write the results as JSON', outputFile)
    .option('--markdown <file>', 'write the tables as Markdown', outputFile)
    .option('--report <file>', 'write an HTML report with charts', outputFile)
    .option('--side-by-side <file>', 'write an HTML report of two protocols under one fault', outputFile)
    .allowExcessArguments(false)
    .addHelpText('after', ['', ...glossary(), EXAMPLES].join('\n'));
}

function glossary(): string[] {
  return [
    'Protocols:',
    ...definitionLines(protocolLegend([...protocols.keys()])),
    '',
    'Faults:',
    ...definitionLines(faultNames.map((name) => [name, faultNamed(name).happens])),
  ];
}

export function readLabFlags(command: Command, argv: readonly string[]): LabFlags {
  const parsed = command.parse(argv, { from: 'user' }).opts<LabFlags & { readonly config?: string }>();
  const { config } = parsed;
  const flags = withPossibleFaults(
    command,
    withNodesOfDelays(command, config === undefined ? parsed : withConfig(command, parsed, config)),
  );
  if (flags.sideBySide !== undefined && (flags.protocols.length !== 2 || flags.faults.length !== 1))
    command.error('error: --side-by-side shows two --protocols under one fault: name exactly two, and one in --faults');
  if (flags.faults.length > 0 && Math.max(...[flags.delay ?? 0].flat(2)) > FAULTS_DELAY_MS_MAX)
    command.error(`error: faults cannot be measured with delays above ${FAULTS_DELAY_MS_MAX} ms: add --faults none`);
  return flags;
}

function withConfig(command: Command, flags: LabFlags, file: string): LabFlags {
  const given = ['nodes', 'delay'].find((name) => command.getOptionValueSource(name) === 'cli');
  if (given !== undefined) command.error(`error: the --config file sets this: leave out --${given}`);
  try {
    const { protocol, replication, nodes, delaysMs } = readClusterFile(file);
    const isChosen = protocol === undefined || command.getOptionValueSource('protocols') === 'cli';
    const protocols = isChosen ? flags.protocols : [protocol];
    const delay = delaysMs.flat().some((ms) => ms > 0) ? delaysMs : undefined;
    return { ...flags, protocols, nodes: [nodes.length], replication, delay };
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
    return command.error(`error: ${error.message}`);
  }
}

/** A delay matrix sets the number of nodes to its number of rows. */
function withNodesOfDelays(command: Command, flags: LabFlags): LabFlags {
  const { delay, nodes } = flags;
  if (typeof delay !== 'object') return flags;
  const isGiven = command.getOptionValueSource('nodes') === 'cli';
  if (isGiven && nodes.some((size) => size !== delay.length))
    command.error(`error: the matrix of --delay is for ${delay.length} nodes: leave out --nodes`);
  return { ...flags, nodes: [delay.length] };
}

/** Removes the faults that need more nodes than the delay matrix has. */
function withPossibleFaults(command: Command, flags: LabFlags): LabFlags {
  const { delay, faults } = flags;
  if (typeof delay !== 'object') return flags;
  const { length } = delay;
  const isPossible = (fault: string): boolean => nodesStruck(faultNamed(fault), length) <= length;
  const impossible = faults.find((fault) => !isPossible(fault));
  if (impossible !== undefined && command.getOptionValueSource('faults') === 'cli')
    command.error(
      `error: "${impossible}" needs ${nodesStruck(faultNamed(impossible), length)} nodes, but the delay matrix has ${length}`,
    );
  return { ...flags, faults: faults.filter(isPossible), impossible: faults.filter((fault) => !isPossible(fault)) };
}

export function delayOption(): Option {
  const what = 'one-way message delay, such as 100ms; or a matrix with one row per sender, such as "0,50;80,0"';
  return new Option('--delay <delay>', what).argParser(delay);
}

function delay(text: string): Delay {
  const rows = text.split(';').map((row) => row.split(',').map((ms) => parseDelay(ms.trim())));
  const [[single] = []] = rows;
  if (rows.length === 1 && rows[0]?.length === 1 && single !== undefined && single > 0) return single;
  const isSquare = rows.length > 1 && rows.every((row, from) => row.length === rows.length && row[from] === 0);
  if (isSquare && !rows.flat().includes(undefined)) return rows as number[][];
  throw new InvalidArgumentError(
    'It takes one delay, such as 100ms, or a matrix: as many rows as nodes with ";" between them, as many delays in each with "," ' +
      'between them, and 0 from a node to itself.',
  );
}

export function names(known: readonly string[]): (text: string) => string[] {
  return (text) => {
    const chosen = text.split(',').map((name) => name.trim());
    const unknown = chosen.find((name) => !known.includes(name));
    if (unknown === undefined) return [...new Set(chosen)];
    const near = nearNames(unknown, known);
    throw new InvalidArgumentError(
      `There is no "${unknown}"${near.length > 0 ? `; did you mean ${near.join(' or ')}?` : `; choose from ${known.join(', ')}.`}`,
    );
  };
}

function faults(text: string): string[] {
  return text === 'none' ? [] : names(faultNames)(text);
}

export function numbers(min: number, max: number): (text: string) => number[] {
  return (text) => {
    const values = text.split(',').map(Number);
    if (text.trim() !== '' && values.every((value) => Number.isInteger(value) && value >= min && value <= max))
      return values;
    throw new InvalidArgumentError(`It takes whole numbers from ${min} to ${max}, with commas between them.`);
  };
}

function percent(text: string): number {
  return numbers(0, 100)(text)[0] as number;
}
