/**
 * One node of the in-process cluster: the production core on disks in memory.
 *
 * State: the disks, which outlive a kill, and the running incarnation with its timers and connections. Invariant: no
 * callback of an incarnation runs after its kill.
 */
import { createHash } from 'node:crypto';
import { SystemClock, SystemRandom } from '@kvorum/client';
import type { Address, CancelTimer, Clock, Connection, Dialer, Logger } from '@kvorum/common';
import { Node } from '@kvorum/server/core';
import { MemoryLogStorage } from '../memory/memory-log-storage.ts';
import { MemoryNodeRecords } from '../memory/memory-node-records.ts';
import { MemoryStateStorage } from '../memory/memory-state-storage.ts';
import type { PeerNetwork } from './peer-network.ts';
import type { Listener } from './socket.ts';

export interface ClusterShape {
  readonly clusterSize: number;
  readonly partitions: number;
  readonly replication: number;
}

interface Incarnation {
  readonly node: Node;
  readonly timers: Set<CancelTimer>;
  readonly connections: Set<Connection>;
}

const doNothing = (): void => undefined;
const silent: Logger = { debug: doNothing, info: doNothing, warn: doNothing, error: doNothing };
const digest = (text: string): number => createHash('sha256').update(text).digest().readUIntBE(0, 6);

/** Nothing listens there. The name is reserved (RFC 6761), so that no real client can resolve it. */
export const addressOf = (node: number): Address => ({ host: `node-${node}.invalid`, port: 45678 });

export class TestNode implements Listener {
  readonly number: number;
  readonly #shape: ClusterShape;
  readonly #peers: PeerNetwork;
  readonly #dialer: Dialer;
  readonly #disks = {
    logStorage: new MemoryLogStorage(),
    stateStorage: new MemoryStateStorage(),
    nodeRecords: new MemoryNodeRecords(),
  };
  #running: Incarnation | undefined;

  constructor(number: number, shape: ClusterShape, peers: PeerNetwork, dialer: Dialer) {
    this.number = number;
    this.#shape = shape;
    this.#peers = peers;
    this.#dialer = dialer;
  }

  get isHealthy(): boolean {
    return this.#running?.node.healthy === true;
  }

  start(): void {
    const timers = new Set<CancelTimer>();
    const connections = new Set<Connection>();
    const whileUp =
      <Args extends unknown[]>(callback: (...args: Args) => void) =>
      (...args: Args): void => {
        if (this.#running?.node === node) callback(...args);
      };
    const clock = trackedClock(timers, whileUp);
    const dialer: Dialer = {
      dial: (address, handlers) => {
        const connection = this.#dialer.dial(address, {
          onOpen: whileUp(() => handlers.onOpen()),
          onFrame: whileUp((frame) => handlers.onFrame(frame)),
          onClose: whileUp((reason) => {
            connections.delete(connection);
            handlers.onClose(reason);
          }),
        });
        connections.add(connection);
        return connection;
      },
    };
    for (const { commits } of Object.values(this.#disks)) {
      commits.later = (finish) =>
        clock.defer(() => {
          // Only tests of the storage port read this record, which would grow with every write.
          this.#disks.logStorage.batches.length = 0;
          finish();
        });
    }
    const transport = this.#peers.transportOf(this.number);
    const node: Node = new Node(
      { ...this.#disks, clock, dialer, transport, digest, random: new SystemRandom(), logger: silent },
      {
        ...this.#shape,
        address: addressOf(this.number),
        // A seed's place in the list is its node id.
        seeds: Array.from({ length: this.#shape.clusterSize }, (_, place) => addressOf(place + 1)),
        join: undefined,
        onRejected: (reason) => {
          throw new Error(`node ${this.number} of the test cluster was rejected: ${reason}`);
        },
      },
    );
    this.#running = { node, timers, connections };
    node.start();
  }

  kill(): void {
    const running = this.#running;
    if (running === undefined) return;
    this.#running = undefined;
    running.node.stop();
    this.#peers.remove(this.number);
    for (const cancel of running.timers) cancel();
    for (const connection of running.connections) connection.close('connection reset');
    for (const { commits } of Object.values(this.#disks)) commits.lose();
  }

  accept(connection: Connection): ReturnType<Listener['accept']> {
    const running = this.#running;
    if (running === undefined) return undefined;
    const link = running.node.openClient(connection);
    running.connections.add(connection);
    return {
      onFrame: (frame) => running.node.onClientFrame(link, frame),
      onClose: () => {
        running.connections.delete(connection);
        if (this.#running === running) running.node.onClientClose(link);
      },
    };
  }
}

/** A real clock that keeps its pending timers in `timers`. */
function trackedClock(timers: Set<CancelTimer>, guard: (callback: () => void) => () => void): Clock {
  const system = new SystemClock();
  return {
    monotonicMs: () => system.monotonicMs(),
    wallMs: () => system.wallMs(),
    defer: (callback) => system.defer(guard(callback)),
    setTimer: (delayMs, callback) => {
      const stop = system.setTimer(delayMs, () => {
        timers.delete(cancel);
        callback();
      });
      const cancel = (): void => {
        timers.delete(cancel);
        stop();
      };
      timers.add(cancel);
      return cancel;
    },
  };
}
