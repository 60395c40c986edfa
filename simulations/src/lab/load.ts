/**
 * What a protocol does under load when nothing fails: how long operations take, how many messages they cost, and how
 * much of that one node bears. Clients ask for one operation after the other; a hop always takes the same time.
 */
import { decodeAll, METADATA_GROUP } from '@kvorum/common';
import { paxosRegisterCodec } from '@kvorum/consensus';
import { decodePeerFrame, protocols } from '@kvorum/server/core';
import type { Call } from '../checkers/index.ts';
import { levelOf } from '../run/own-level.ts';
import { defaultWorkload, Workload } from '../workload/workload.ts';
import { isClient } from '../world/process-name.ts';
import type { Delay } from './lab-world.ts';
import { labTimes, labWorld } from './lab-world.ts';

export interface LoadOptions {
  readonly nodes: number;
  /** Members of the group; default: all nodes. */
  readonly replication?: number | undefined;
  readonly clients: number;
  /** Of the operations, 0 to 1: on one key that all clients use, and reads. */
  readonly conflicts: number;
  readonly reads: number;
  readonly delay: Delay;
  readonly seconds: number;
  readonly seed: number;
}

export interface LoadFigures {
  readonly operations: number;
  /** Of simulated time, in which processors cost nothing: with as many clients it is what latency leaves. */
  readonly perSecond: number;
  /** From the client's request to its answer, milliseconds. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** Frames between servers. */
  readonly messagesPerOperation: number;
  /** Sent and received by the node that has most of them: it is what throughput ends at. */
  readonly busiestPerOperation: number;
  /** How often it was begun: more than once where somebody else got ahead. 1 where a leader orders all. */
  readonly attemptsPerOperation: number;
  /** The consistency level that the history satisfies; `not …` if it violates the one that the protocol promises. */
  readonly level: string;
}

const withProposers = ['paxos-register', 'paxos-register-two-phase', 'fast-paxos', 'fast-paxos-uncoordinated'];

export function measureLoad(protocol: string, options: LoadOptions): LoadFigures {
  const traits = protocols.get(protocol)?.traits;
  if (traits === undefined) throw new RangeError(`no protocol ${protocol}`);
  const { nodes, replication, clients, conflicts, reads, delay, seconds, seed } = options;
  const times = labTimes(delay);
  const { roundMs } = times;
  const world = labWorld({ protocol, nodes, replication, seed, ...times });
  const handled = new Map(world.processes.map((process) => [process, 0]));
  let messages = 0;
  const load = new Workload(world, {
    ...defaultWorkload,
    clients,
    counters: 0,
    sums: 0,
    pauseMs: [0, 0],
    timeoutMs: 100 * roundMs,
    simple: { reads, conflicts },
  });
  // Connections, sessions and the first choice of a leader are behind them.
  world.runFor(roundMs);
  const first = load.calls.length;
  /** By who made them, and the number of the phase in which they were refused. */
  const lostAttempts = new Set<string>();
  const unwatch = world.network.watch((from, to, frame) => {
    if (isClient(from) || isClient(to)) return;
    messages += 1;
    if (withProposers.includes(protocol)) for (const phase of refusedPhases(frame)) lostAttempts.add(`${to} ${phase}`);
    for (const process of [from, to]) handled.set(process, (handled.get(process) ?? 0) + 1);
  });
  world.runFor(seconds * 1000);
  unwatch();
  const calls = load.calls.slice(first);
  load.stop();
  world.runUntil(() => load.idle, 100 * roundMs);
  const tookMs = calls.map(latencyMs).sort((a, b) => a - b);
  const at = (share: number): number => tookMs[Math.floor((tookMs.length - 1) * share)] ?? NaN;
  return {
    operations: calls.length,
    perSecond: calls.length / seconds,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    maxMs: at(1),
    messagesPerOperation: messages / calls.length,
    busiestPerOperation: Math.max(...handled.values()) / calls.length,
    attemptsPerOperation: 1 + lostAttempts.size / calls.length,
    level: calls.length === 0 ? 'not judged: nothing was answered' : levelOf(traits, world, load, 100 * roundMs),
  };
}

function refusedPhases(frame: Uint8Array): number[] {
  return decodePeerFrame(frame).flatMap((message) => {
    if (message.type !== 'replica' || message.group === METADATA_GROUP) return [];
    const said = decodeAll(message.body, paxosRegisterCodec.readMessage);
    return said.type === 'refused' ? [said.phase] : [];
  });
}

function latencyMs({ invokedAt, returnedAt }: Call): number {
  return (returnedAt - invokedAt) / 1000;
}
