/**
 * `kvorum lab`: a node of a cluster that a file describes; and the lab that simulates such clusters.
 */
import { formatAddress } from '@kvorum/common';
import type { ClusterFile } from './cluster-file.ts';
import { FileProblem, readClusterFile, roundMsFor } from './cluster-file.ts';
import type { ImportModule } from './simulate.ts';
import { simulate } from './simulate.ts';

const help = `Usage: kvorum lab node ID FILE [SERVER FLAGS...]
       kvorum lab [FLAGS...]

The first form starts node ID of the cluster described in a TOML or JSON file: node addresses, the protocol, and
delays added to messages between nodes. Server flags such as --data-dir are passed to the server.

The second form compares replication protocols in simulation; "kvorum lab --help" explains its flags.

A file for two nodes:
  protocol = "abd"
  delay = "100ms"
  [nodes.1]
  source = "127.0.0.1:7001"
  [nodes.2]
  source = "127.0.0.1:7002"
`;

export async function lab(
  argv: readonly string[],
  startServer: (flags: readonly string[]) => Promise<void>,
  importModule: ImportModule,
): Promise<void> {
  const [command, id, file, ...flags] = argv;
  if (command !== 'node') return simulate('lab', argv, importModule);
  if (id === undefined || file === undefined || id.startsWith('-')) {
    process.stdout.write(help);
    if (id === undefined || !id.startsWith('-')) process.exitCode = 1;
    return;
  }
  const isOfFile = (flag: string): boolean =>
    ['--protocol', '--seeds', '--server', '-s'].includes(flag.replace(/=.*/, ''));
  const said = flags.find(isOfFile);
  if (said !== undefined) {
    process.stderr.write(`kvorum lab: ${said}: the file sets this for all nodes; omit the flag\n`);
    process.exitCode = 1;
    return;
  }
  let ofNode: readonly string[];
  try {
    ofNode = serverFlags(readClusterFile(file), id, file);
  } catch (error) {
    if (!(error instanceof FileProblem)) throw error;
    process.stderr.write(`kvorum lab: ${error.message}\n`);
    process.exitCode = 1;
    return;
  }
  await startServer([...ofNode, ...flags]);
}

/** All nodes find each other by the same list, which numbers them in the order of the file. */
export function serverFlags(
  { protocol, replication, nodes, delaysMs }: ClusterFile,
  id: string,
  file: string,
): string[] {
  const place = nodes.findIndex((node) => String(node.id) === id);
  const node = nodes[place];
  if (node === undefined)
    throw new FileProblem(`${file} has no node ${id}; it has ${nodes.map((one) => one.id).join(', ')}`);
  const { source, destination } = node;
  const delays = nodes.flatMap((other, to) => {
    const ms = delaysMs[place]?.[to] ?? 0;
    return ms === 0 ? [] : ['--peer-delay', `${formatAddress(other.destination)}=${ms}`];
  });
  const seeds = nodes.map((each) => formatAddress(each.destination)).join(',');
  return [
    ...['--host', source.host, '--port', `${source.port}`, '--advertise', formatAddress(destination)],
    ...['--heartbeat-round', `${roundMsFor(Math.max(...delaysMs.flat()))}`],
    ...delays,
    ...['--seeds', seeds, '--replication', `${replication}`, '--partitions', '1'],
    // A node whose cluster runs another one says so and stops.
    ...(protocol === undefined ? [] : ['--protocol', protocol]),
  ];
}
