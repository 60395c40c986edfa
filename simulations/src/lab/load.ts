/**
 * Measures a protocol under load without faults: the operations' latency, their messages, and the busiest node's share
 * of those messages. Each client runs one operation at a time, and the hops' delays are fixed.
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
  /** The number of the group's members. Default: all nodes. */
  readonly replication?: number | undefined;
  readonly clients: number;
  /** The fraction of operations that go to one key shared by all clients, and the fraction that are reads. */
  readonly conflicts: number;
  readonly reads: number;
  readonly delay: Delay;
  readonly seconds: number;
  readonly seed: number;
}

export interface LoadFigures {
  readonly operations: number;
  /**
   * Operations per simulated second. CPU time is not simulated, so only latency and the number of clients limit this.
   */
  readonly perSecond: number;
  /** The latencies from the client's request to its reply, in milliseconds. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The frames between servers per operation. */
  readonly messagesPerOperation: number;
  /**
   * The frames per operation that the busiest node sends and receives. That node limits a real cluster's throughput.
   */
  readonly busiestPerOperation: number;
  /** Exceeds 1 if competing proposers force retries. It is 1 if a leader orders all operations. */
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
  // Warm up, so that connections and sessions are open and a leader is known.
  world.runFor(roundMs);
  const first = load.calls.length;
  /** The refused attempts, each identified by its proposer and the number of its phase. */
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
