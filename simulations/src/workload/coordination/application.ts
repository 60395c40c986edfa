/**
 * One incarnation of a client process that uses the coordination features, with the production engines. All its timers run on the process's
 * clock, so a pause delays them and a crash ends them.
 */
import type { AtomicCommand, GroupId, KvorumError } from '@kvorum/common';
import type { ClientCore, Operation, OperationResult } from '@kvorum/client/core';
import { LeaseEngine } from '@kvorum/client/core';
import { Requests } from '@kvorum/client/core/internal';
import type { SimulatedClient } from '../../world/clients.ts';
import type { ProcessId } from '../../world/network.ts';
import { processName } from '../../world/process-name.ts';
import type { RandomStream } from '../../world/random-stream.ts';
import type { World } from '../../world/world.ts';

/** What the applications of a run share. */
export interface ApplicationHost {
  readonly world: World;
  readonly random: RandomStream;
  readonly timeoutMs: number;
  readonly pauseMsMax: number;
  readonly isStopping: boolean;
  /** A value that nobody has written yet. */
  freshValue(): string;
  count(name: string): void;
  complain(complaint: string): void;
}

export class Application {
  readonly host: ApplicationHost;
  readonly process: ProcessId;
  readonly core: ClientCore;
  readonly leases: LeaseEngine;
  readonly requests: Requests;
  readonly #client: SimulatedClient;
  #stepsInFlight = 0;

  constructor(host: ApplicationHost, client: SimulatedClient) {
    this.host = host;
    this.process = client.process;
    this.core = client.core;
    const ports = { clock: client.clock, random: host.random };
    this.leases = new LeaseEngine(ports, client.core);
    this.requests = new Requests(ports, client.core);
    this.#client = client;
  }

  get name(): string {
    return processName(this.process);
  }

  /** The groups that hold keys. */
  get groups(): GroupId[] {
    return Array.from({ length: this.host.world.options.partitions }, (_, place) => place + 1);
  }

  get isIdle(): boolean {
    return this.#stepsInFlight === 0;
  }

  /** Converts a reading of the process's monotonic clock to true time. */
  trueMsOf(monotonicMs: number): number {
    return monotonicMs / this.host.world.clients.host(this.process).clockRate;
  }

  after(delayMs: number, act: () => void): void {
    this.#client.clock.setTimer(delayMs, act);
  }

  /** Runs one step after another, with pauses, until the load stops. */
  repeat(step: (done: () => void) => void): void {
    this.after(this.host.random.int(0, this.host.pauseMsMax), () => {
      if (this.host.isStopping) return;
      this.#stepsInFlight += 1;
      step(() => {
        this.#stepsInFlight -= 1;
        this.repeat(step);
      });
    });
  }

  submit(operation: Operation, done: (reply: OperationResult | KvorumError) => void, group?: GroupId): void {
    this.core.submit(operation, this.host.timeoutMs, done, undefined, group);
  }
}

export function atomic(checks: AtomicCommand['checks'], operations: AtomicCommand['operations']): AtomicCommand {
  const first = checks[0] ?? operations[0];
  if (first === undefined) throw new RangeError('a transaction names no key');
  return { type: 'atomic', key: first.key, checks, operations };
}
