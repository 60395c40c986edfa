/**
 * Measures a group's read throughput when each member has one CPU. Every frame costs CPU time at both ends, and a
 * node's turn lasts as long as the frames since its previous turn have cost. The busiest member then limits the group.
 */
import type { Command } from '@kvorum/common';
import { encodeUtf8 } from '@kvorum/common';
import type { Freshness } from '@kvorum/client/core';
import { isClient } from '../world/process-name.ts';
import { SHORTEST_TURN_US } from '../world/process.ts';
import type { SimulatedClient } from '../world/clients.ts';
import { labWorld } from './lab-world.ts';

/**
 * The CPU costs per frame and per byte, fitted to real servers. There a single read takes 57 µs, and a read in a batch
 * of 100 takes 12.8 µs, with a reply of 100 bytes.
 */
const FRAME_US = 22;
const BYTE_US = 0.07;

const CLIENTS = 60;
const KEYS = 100;
const VALUE_BYTES = 100;
const TIMEOUT_MS = 5000;
const HOP_MS = 0.1;
const ROUND_MS = 100;
const WARM_UP_MS = 300;
const MEASURED_MS = 300;

export interface Reading {
  readonly nodes: number;
  /** Default: linearizable. */
  readonly freshness?: Freshness | undefined;
  /** The number of reads in flight, over all clients. */
  readonly outstanding: number;
}

/** Returns how many reads a second the group answers. */
export function readsPerSecond({ nodes, freshness, outstanding }: Reading): number {
  const workUs = new Map<number, number>();
  const takeWork = (process: number): number => {
    const us = workUs.get(process) ?? 0;
    workUs.delete(process);
    return Math.max(SHORTEST_TURN_US, Math.round(us));
  };
  const times = { hopMs: HOP_MS, syncMs: HOP_MS, roundMs: ROUND_MS };
  const world = labWorld({ protocol: 'sequence-paxos', nodes, seed: 1, ...times, turnUs: takeWork });
  world.network.watch((from, to, frame) => {
    for (const process of [from, to]) {
      if (!isClient(process)) workUs.set(process, (workUs.get(process) ?? 0) + FRAME_US + BYTE_US * frame.length);
    }
  });
  const clients = Array.from({ length: CLIENTS }, () => world.client());
  let answered = 0;
  let next = 0;
  const key = (): Uint8Array => encodeUtf8(`key-${(next += 1) % KEYS}`);
  const read = (client: SimulatedClient): void => {
    client.core.submit(
      { type: 'get', key: key() },
      TIMEOUT_MS,
      (outcome) => {
        if (outcome instanceof Error) throw outcome;
        answered += 1;
        read(client);
      },
      freshness,
    );
  };
  for (let i = 0; i < KEYS; i += 1) {
    const put: Command = { type: 'put', key: key(), value: new Uint8Array(VALUE_BYTES) };
    clients[0]?.core.submit(put, TIMEOUT_MS, () => undefined);
  }
  world.runFor(WARM_UP_MS);
  for (let i = 0; i < outstanding; i += 1) read(clients[i % CLIENTS] as SimulatedClient);
  world.runFor(WARM_UP_MS);
  const before = answered;
  world.runFor(MEASURED_MS);
  return ((answered - before) / MEASURED_MS) * 1000;
}
