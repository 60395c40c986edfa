/**
 * The client processes of a simulated world. Like nodes, they start, crash, pause and have drifting clocks. Unlike
 * nodes, they persist nothing, so a restarted process is a new client.
 */
import type { Address, Clock, Dialer } from '@kvorum/common';
import { isSameAddress } from '@kvorum/common';
import type { ClientTimings } from '@kvorum/client/core';
import { ClientCore, defaultClientTimings } from '@kvorum/client/core';
import type { Network, ProcessId } from './network.ts';
import type { Fence } from './process.ts';
import { SimulatedProcess } from './process.ts';
import { FIRST_CLIENT, processName } from './process-name.ts';
import type { RandomSource } from './random-stream.ts';
import type { Schedule } from './schedule.ts';

/** A running client. A restart creates a new one. */
export interface SimulatedClient {
  readonly core: ClientCore;
  readonly process: ProcessId;
  readonly clock: Clock;
}

/** A machine that a client runs on. */
interface ClientMachine {
  readonly host: SimulatedProcess;
  readonly timings: ClientTimings;
  readonly onlyNode: Address | undefined;
  starts: number;
  crashes: number;
  sent: number;
}

/** The parts of the world that the clients use. */
export interface ClientSurroundings {
  readonly schedule: Schedule;
  readonly random: RandomSource;
  readonly network: Network;
  readonly turnUs: () => number;
  /** The nodes' addresses. */
  readonly addresses: () => Address[];
  dialer(process: ProcessId, fence: Fence, onPoint: (what: string) => void): Dialer;
  note(line: string): void;
}

export class SimulatedClients {
  readonly #world: ClientSurroundings;
  readonly #machines = new Map<ProcessId, ClientMachine>();
  /** Gives the rate of a client's clock. It is read whenever the client starts. */
  clockRate: (process: ProcessId) => number = () => 1;

  constructor(world: ClientSurroundings) {
    this.#world = world;
  }

  get processes(): readonly ProcessId[] {
    return [...this.#machines.keys()];
  }

  /** Creates and starts a client process. With `onlyNode`, the client has no route to any other address. */
  add(timings: ClientTimings = defaultClientTimings, onlyNode?: Address): SimulatedClient {
    const process = FIRST_CLIENT + this.#machines.size;
    const host = new SimulatedProcess(this.#world.schedule);
    this.#machines.set(process, { host, timings, onlyNode, starts: 0, crashes: 0, sent: 0 });
    return this.start(process);
  }

  /** Starts a client that is not running. */
  start(process: ProcessId): SimulatedClient {
    const machine = this.#machine(process);
    const { host, timings, onlyNode } = machine;
    const purpose = machine.starts === 0 ? `client ${process}` : `client ${process} ${machine.starts}`;
    machine.starts += 1;
    host.clockRate = this.clockRate(process);
    const fence = host.fence();
    const clock = fence.clock(undefined, this.#world.turnUs);
    const random = this.#world.random.stream(purpose);
    const seeds = onlyNode === undefined ? random.shuffle(this.#world.addresses()) : [onlyNode];
    const dialer = this.#world.dialer(process, fence, (what) => {
      if (what === 'request: sent') machine.sent += 1;
    });
    const core = new ClientCore({ clock, random, dialer: restricted(dialer, onlyNode, clock), timings }, seeds);
    return { core, process, clock };
  }

  /** Ends the client's process. The callbacks of its operations in flight are never called. */
  crash(process: ProcessId): void {
    const machine = this.#machine(process);
    machine.crashes += 1;
    machine.host.nextIncarnation();
    this.#world.network.breakConnections(process);
    this.#world.note(`${processName(process)} crashes`);
  }

  pause(process: ProcessId): void {
    this.#machine(process).host.pause();
    this.#world.note(`${processName(process)} is paused`);
  }

  resume(process: ProcessId): void {
    const { host } = this.#machine(process);
    if (!host.standsStill) return;
    this.#world.note(`${processName(process)} goes on`);
    host.resume();
  }

  host(process: ProcessId): SimulatedProcess {
    return this.#machine(process).host;
  }

  crashes(process: ProcessId): number {
    return this.#machine(process).crashes;
  }

  /** The total time for which the client has been paused, in milliseconds of its own clock. */
  stoodStillMs(process: ProcessId): number {
    const { host } = this.#machine(process);
    return (host.stoodStillUs / 1000) * host.clockRate;
  }

  /** Frames that the client has sent so far. */
  sent(process: ProcessId): number {
    return this.#machine(process).sent;
  }

  #machine(process: ProcessId): ClientMachine {
    const machine = this.#machines.get(process);
    if (machine === undefined) throw new RangeError(`no client ${process}`);
    return machine;
  }
}

function restricted(dialer: Dialer, onlyNode: Address | undefined, clock: Clock): Dialer {
  if (onlyNode === undefined) return dialer;
  return {
    dial: (address, handlers) => {
      if (isSameAddress(address, onlyNode)) return dialer.dial(address, handlers);
      clock.defer(() => handlers.onClose('no route to host'));
      return { remote: address.host, send: () => undefined, backlogBytes: () => 0, close: () => undefined };
    },
  };
}
