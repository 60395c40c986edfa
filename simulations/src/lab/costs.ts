/**
 * Measures the cost of one operation on an idle cluster: its sequential message delays and disk syncs, and the messages
 * and bytes between servers. In the simulated world a hop takes {@link HOP_MS}, a sync takes {@link SYNC_MS}, and
 * nothing else takes time. So an operation's duration gives the exact number of each on its critical path.
 */
import type { Command, GroupReply, OperationType, Query } from '@kvorum/common';
import { encodeUtf8, Writer } from '@kvorum/common';
import type { ReplicationProtocol } from '@kvorum/server/core';
import { decodePeerFrame, writePeerMessage } from '@kvorum/server/core';
import { DELAY_MS_MAX } from 'kvorum/cluster-file';
import type { World } from '../world/world.ts';
import { DirectClient } from '../world/direct-client.ts';
import type { Delay } from './lab-world.ts';
import { labTimes, labWorld } from './lab-world.ts';

export const HOP_MS = 100;
export const SYNC_MS = 1;
/**
 * A heartbeat round is far longer than a measurement, which starts in the middle of one, so no heartbeat interferes.
 */
const ROUND_MS = 1000 * DELAY_MS_MAX;
const QUIET_HOPS = 12;
const TIMEOUT_HOPS = 100;

/**
 * Where an operation is sent. `home` is the group's leader or, without a leader, the node that last wrote the key.
 * `elsewhere` is another member.
 */
export type Place = 'home' | 'elsewhere';

export interface Cost {
  readonly operation: OperationType;
  readonly place: Place;
  /** The sequential message delays between servers. */
  readonly delays: number;
  readonly syncs: number;
  /** All messages between servers that the operation causes. */
  readonly messages: number;
  readonly bytes: number;
  readonly tookMs: number;
}

const GROUP = 1;
const key = encodeUtf8('key');
const value = encodeUtf8('a value of 21 bytes..');

const put: Command = { type: 'put', key, value };
const operations: readonly (Command | Query)[] = [
  put,
  { type: 'get', key },
  { type: 'add', key: encodeUtf8('counter'), delta: 1n },
];

/**
 * Measures a group of `replication` members in a cluster of `nodes`. With a delay other than {@link HOP_MS}, only
 * `tookMs` is meaningful. Throws if the group does not serve.
 */
export function measureCosts(
  protocol: ReplicationProtocol,
  nodes: number,
  replication = nodes,
  delay: Delay = HOP_MS,
): Cost[] {
  const world = worldOf(protocol, nodes, replication, delay);
  const members = world.processes.filter((process) => world.node(process)?.group(GROUP) !== undefined);
  const home = members.find((process) => world.node(process)?.group(GROUP)?.serves === true) ?? 0;
  const elsewhere = members.filter((process) => process !== home).slice(0, 1);
  const clients = new Map([home, ...elsewhere].map((process) => [process, new DirectClient(world, process, GROUP)]));
  const costs: Cost[] = [];
  // The waits are at least those for `HOP_MS`, because syncs take time even if hops are short.
  const hopMs = Math.max(HOP_MS, ...[delay].flat(2));
  for (const operation of operations) {
    if (!protocol.traits.operations.has(operation.type)) continue;
    // Warm up, because the first command of a client or node needs extra steps.
    for (const client of clients.values()) ask(world, client, operation, hopMs);
    for (const [process, client] of clients) {
      // Write at `home` first, so that it is the key's last writer if the protocol has no leader.
      ask(world, clients.get(home) as DirectClient, operation.type === 'get' ? put : operation, hopMs);
      const place = process === home ? 'home' : 'elsewhere';
      costs.push({ operation: operation.type, place, ...measure(world, client, operation, hopMs) });
    }
  }
  return costs;
}

/**
 * The message delays of two concurrent writes that create the same key at different members. The write that finishes
 * earlier comes first.
 */
export function measureCollision(protocol: ReplicationProtocol, nodes: number): number[] {
  const world = worldOf(protocol, nodes, nodes);
  const clients = [0, 1].map((process) => new DirectClient(world, process, GROUP));
  for (const client of clients) ask(world, client, put, HOP_MS);
  // Half of the other members receive one write first and half the other, so that neither write gets a quorum at once.
  for (let other = 2; other < nodes; other += 1) world.network.slowDown(other % 2, other, 1000);
  const startMs = world.nowMs;
  const tookMs: number[] = [];
  const make: Command = { type: 'put', key: encodeUtf8('new'), value };
  for (const client of clients) client.ask(make, () => void tookMs.push(world.nowMs - startMs));
  world.runUntil(() => tookMs.length === clients.length, TIMEOUT_HOPS * HOP_MS);
  return tookMs.map((ms) => Math.floor(ms / HOP_MS));
}

function worldOf(protocol: ReplicationProtocol, nodes: number, replication: number, delay: Delay = HOP_MS): World {
  const times = { ...labTimes(delay), syncMs: SYNC_MS, roundMs: ROUND_MS };
  const world = labWorld({ protocol: protocol.name, nodes, replication, seed: 1, ...times });
  world.runFor(ROUND_MS / 2);
  return world;
}

function measure(
  world: World,
  client: DirectClient,
  operation: Command | Query,
  hopMs: number,
): Omit<Cost, 'operation' | 'place'> {
  let messages = 0;
  let bytes = 0;
  const unwatch = world.network.watch((_from, _to, frame) => {
    for (const message of decodePeerFrame(frame)) {
      if (message.type === 'forward' || message.type === 'forwarded') messages += 1;
      if (message.type !== 'replica' || message.group !== GROUP) continue;
      messages += 1;
      bytes += message.body.length;
    }
  });
  const tookMs = ask(world, client, operation, hopMs);
  unwatch();
  const delays = Math.floor(tookMs / HOP_MS);
  return { delays, syncs: Math.floor((tookMs - delays * HOP_MS) / SYNC_MS), messages, bytes, tookMs };
}

/**
 * Runs the operation, and then waits for its remaining messages. Returns its latency in milliseconds. `hopMs` is the
 * longest delay of a link.
 */
function ask(world: World, client: DirectClient, operation: Command | Query, hopMs: number): number {
  const startMs = world.nowMs;
  let reply: GroupReply | undefined;
  let endMs = 0;
  client.ask(operation, (answer) => {
    reply = answer;
    endMs = world.nowMs;
  });
  world.runUntil(() => reply !== undefined, TIMEOUT_HOPS * hopMs);
  if (reply === undefined) throw new Error(`a ${operation.type} was not answered in ${TIMEOUT_HOPS} hops`);
  if (reply.type === 'refused') throw new Error(`a ${operation.type} was refused: ${reply.message}`);
  requestDecisions(world);
  world.runFor(QUIET_HOPS * hopMs);
  return endMs - startMs;
}

/** A node holds its decisions back for its next frame, where they would count for the next operation. */
function requestDecisions(world: World): void {
  const writer = new Writer();
  writePeerMessage(writer, { type: 'decision-request' });
  const request = writer.finish();
  for (const from of world.processes)
    for (const to of world.processes) if (to !== from) world.sendAs(from, world.node(to)?.id ?? 0, request);
}
