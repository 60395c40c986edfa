/**
 * Reads the lab's cluster files, which give the nodes' addresses, their protocol and the message delays between them.
 *
 * A file is JSON if its name ends in `.json` or its text begins with a brace, and otherwise TOML; the fields are the
 * same. The files of `kvorum levels` are accepted too: they give the number of servers and their ports.
 *
 * @module kvorum/cluster-file
 */
import type { Address } from '@kvorum/common';
import { formatAddress, isWildcard, NODES_MAX, parseAddress, protocolNames, readDuration } from '@kvorum/common';
import type { Field } from './file-source.ts';
import { fail, FileProblem, readSource, wholeNumber } from './file-source.ts';

export { FileProblem };

/** The validated contents of a cluster file. */
export interface ClusterFile {
  /** The name of the replication protocol; undefined if the file names none. */
  readonly protocol: string | undefined;
  /** The number of members of each group. Default: the number of nodes. */
  readonly replication: number;
  /** The nodes, ordered by id. */
  readonly nodes: readonly ClusterNode[];
  /** The delay added to each message, in milliseconds, as `delaysMs[sender][receiver]` with indexes into `nodes`. */
  readonly delaysMs: readonly (readonly number[])[];
}

/** A node of a cluster file. */
export interface ClusterNode {
  /** The node's id, at least 1. */
  readonly id: number;
  /** The address that the node listens on. */
  readonly source: Address;
  /** The address at which the other nodes reach it. Default: `source`. */
  readonly destination: Address;
}

/** The largest `num_servers` in a file of `kvorum levels`. */
export const SERVERS_MAX = 9;
const LOOPBACK = '127.0.0.1';
/** The port of the first server, if the file names none. */
const FIRST_PORT = 45_678;

/** The longest message delay, in milliseconds. Several such delays fit into the longest heartbeat round. */
export const DELAY_MS_MAX = 10_000;

/**
 * Reads and validates a cluster file, or a file of `kvorum levels`, in TOML or JSON.
 *
 * @returns The cluster that the file describes.
 * @throws A `FileProblem` if the file cannot be read or is invalid. Its message names the place and the cause.
 */
export function readClusterFile(file: string): ClusterFile {
  const { root } = readSource(file);
  if (root.field('num_servers').value !== undefined) return clusterOfServers(root);
  root.allow(['protocol', 'replication', 'delay', 'nodes']);
  const nodes = nodesOf(root.field('nodes'));
  const delay = delayOf(root.field('delay')) ?? 0;
  return {
    protocol: protocolOf(root.field('protocol')),
    replication: replicationOf(root.field('replication'), nodes.length),
    nodes,
    delaysMs: nodes.map(({ id }) => rowOf(root.field('nodes').field(String(id)).field('delays'), id, nodes, delay)),
  };
}

/** Converts a file of `kvorum levels`, in which server 0 is node 1. Ignores its clients and consistency level. */
function clusterOfServers(root: Field): ClusterFile {
  root.allow(['num_servers', 'consistency_level', 'protocol', 'port_number', 'clients']);
  const servers = wholeNumber(root.field('num_servers'), 1, SERVERS_MAX);
  const nodes = Array.from({ length: servers }, (_, server): ClusterNode => {
    const address = { host: LOOPBACK, port: portOf(root.field('port_number').field(String(server)), server) };
    return { id: server + 1, source: address, destination: address };
  });
  refuseShared(nodes, ({ id }) => root.field('port_number').field(String(id - 1)));
  return {
    protocol: protocolOf(root.field('protocol')),
    replication: servers,
    nodes,
    delaysMs: nodes.map(() => nodes.map(() => 0)),
  };
}

/** Returns the port of a server: the first one, if the file lists several. */
function portOf(field: Field, server: number): number {
  if (field.value === undefined) return FIRST_PORT + server;
  const port = Array.isArray(field.value) ? field.items()[0] : field;
  return port === undefined ? fail(field, 'it is empty; write [3000]') : wholeNumber(port, 1, 65_535);
}

/** A round lasts this many delays, so that a heartbeat's round trip fits with time to spare. */
const DELAYS_PER_ROUND = 4;
const ROUND_MS_MIN = 100;

/** Returns the length of a heartbeat round for a one-way message delay: four delays, and at least 100 ms. */
export function roundMsFor(delayMs: number): number {
  return Math.max(ROUND_MS_MIN, Math.ceil(DELAYS_PER_ROUND * delayMs));
}

/**
 * Parses a delay such as `100ms`, `0.1s` or a number of milliseconds.
 *
 * @returns The delay in milliseconds, or `undefined` if it is malformed or exceeds {@link DELAY_MS_MAX}.
 */
export function parseDelay(text: string | number): number | undefined {
  // A space may precede the unit, and a bare number may have a fraction.
  const duration = String(text).replace(
    /^([\d.]+)\s*(ms|s)?$/,
    (_all, count: string, unit = 'ms') => `${count}${unit}`,
  );
  const ms = readDuration(duration) ?? Infinity;
  return ms <= DELAY_MS_MAX ? ms : undefined;
}

/**
 * Returns the name of the replication protocol in a field, or `undefined` if the field is missing.
 *
 * @throws A `FileProblem` that lists the protocols, if the field names none of them.
 */
export function protocolOf(field: Field): string | undefined {
  const { value } = field;
  if (value === undefined) return undefined;
  if (typeof value === 'string' && (protocolNames as readonly string[]).includes(value)) return value;
  return fail(field, `there is no protocol ${JSON.stringify(value)}; choose one of ${protocolNames.join(', ')}`);
}

function replicationOf(field: Field, nodes: number): number {
  const { value = nodes } = field;
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 1)
    return fail(field, 'it must be the number of replicas of each key: a whole number of at least 1');
  if (value <= nodes) return value;
  const quorum = Math.floor(value / 2) + 1;
  return fail(
    field,
    `a quorum would be ${quorum} of ${value} members, but the file has ${nodes}; lower it, or add nodes`,
  );
}

function nodesOf(field: Field): ClusterNode[] {
  const ids = field.names();
  if (ids.length === 0) return fail(field, 'it names no node; write [nodes.1] with source = "127.0.0.1:7001"');
  if (ids.length > NODES_MAX) return fail(field, `no more than ${NODES_MAX} nodes`);
  const nodes = ids.map((id) => nodeOf(field.field(id), id)).sort((a, b) => a.id - b.id);
  refuseShared(nodes, ({ id }, name) => field.field(String(id)).field(name));
  return nodes;
}

/** Throws if two nodes have the same address. `fieldOf` returns the field to name in the error. */
function refuseShared(
  nodes: readonly ClusterNode[],
  fieldOf: (node: ClusterNode, name: 'source' | 'destination') => Field,
): void {
  for (const name of ['source', 'destination'] as const) {
    const seen = new Map<string, number>();
    for (const node of nodes) {
      const text = formatAddress(node[name]);
      const other = seen.get(text);
      if (other !== undefined) fail(fieldOf(node, name), `node ${other} has ${text}, too; each needs its own`);
      seen.set(text, node.id);
    }
  }
}

function nodeOf(field: Field, id: string): ClusterNode {
  if (!/^[1-9]\d{0,5}$/.test(id)) return fail(field, `"${id}" is not a node ID: use a whole number of at least 1`);
  field.allow(['source', 'destination', 'delays']);
  const source = addressOf(field.field('source'));
  const destination = field.field('destination').value === undefined ? source : addressOf(field.field('destination'));
  if (isWildcard(destination.host))
    return fail(
      field.field('destination'),
      `other nodes cannot reach it at ${destination.host}: give an address that they can reach`,
    );
  return { id: Number(id), source, destination };
}

function addressOf(field: Field): Address {
  const { value } = field;
  const address = typeof value === 'string' ? parseAddress(value) : undefined;
  if (address !== undefined) return address;
  return fail(
    field,
    `${value === undefined ? 'it is missing' : `${JSON.stringify(value)} is not an address`}; write HOST:PORT, for example "127.0.0.1:7001"`,
  );
}

function delayOf(field: Field): number | undefined {
  const { value } = field;
  if (value === undefined) return undefined;
  const ms = typeof value === 'string' || typeof value === 'number' ? parseDelay(value) : undefined;
  return ms ?? fail(field, `${JSON.stringify(value)} is not a delay; write "100ms", up to ${DELAY_MS_MAX / 1000} s`);
}

function rowOf(field: Field, from: number, nodes: readonly ClusterNode[], usual: number): number[] {
  const ids = nodes.map(({ id }) => String(id));
  for (const id of field.names()) {
    if (!ids.includes(id)) fail(field.field(id), `there is no node ${id}`);
    if (id === String(from)) fail(field.field(id), 'a node has no delay to itself: remove this entry');
  }
  return ids.map((id) => (id === String(from) ? 0 : (delayOf(field.field(id)) ?? usual)));
}
