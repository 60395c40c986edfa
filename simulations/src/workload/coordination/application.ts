/**
 * One incarnation of a client process that uses the coordination features, with the production engines. All its timers
 * run on the process's clock, so a pause delays them and a crash ends them.
 */
import type { AtomicCommand, KvorumError, Versioned } from '@kvorum/common';
import { decodeUtf8 } from '@kvorum/common';
import type { GroupAddress } from '@kvorum/common/internal';
import type { ClientCore, Operation, OperationResult } from '@kvorum/client/core';
import { LeaseEngine } from '@kvorum/client/core';
import { addressesOf, Requests } from '@kvorum/client/core/internal';
import type { TransactionRead } from '../../checkers/index.ts';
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
  /** Whether transactions and guards may span groups. Otherwise the keys of one transaction share a tag. */
  readonly spansGroups: boolean;
  readonly isStopping: boolean;
  /** A value that nobody has written yet. */
  freshValue(): string;
  count(name: string, by?: number): void;
  complain(complaint: string): void;
}

const BURST_MS = 3;

export type Reply = OperationResult | KvorumError;

type Step = (done: () => void) => void;

export class Application {
  readonly host: ApplicationHost;
  readonly process: ProcessId;
  readonly core: ClientCore;
  readonly leases: LeaseEngine;
  readonly requests: Requests;
  readonly #client: SimulatedClient;
  readonly #steps = new Set<Step>();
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

  /** The groups that hold keys, as far as the client knows. */
  get groups(): GroupAddress[] {
    const { layout } = this.core;
    if (layout !== undefined) return addressesOf(layout);
    return Array.from({ length: this.host.world.options.partitions }, (_, place) => ({ group: place + 1, splits: 0 }));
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
  repeat(step: Step): void {
    this.#steps.add(step);
    this.#start(step, this.host.pauseMsMax, () => this.repeat(step));
  }

  /** Runs some of the repeated steps once more, all at nearly the same time. */
  burst(steps: number): void {
    for (let left = steps; left > 0; left -= 1) this.#start(this.host.random.pick([...this.#steps]), BURST_MS);
  }

  #start(step: Step, pauseMsMax: number, done?: () => void): void {
    this.after(this.host.random.int(0, pauseMsMax), () => {
      if (this.host.isStopping) return;
      this.#stepsInFlight += 1;
      step(() => {
        this.#stepsInFlight -= 1;
        done?.();
      });
    });
  }

  submit(operation: Operation, done: (reply: Reply) => void, address?: GroupAddress): void {
    this.core.submit(operation, this.host.timeoutMs, done, undefined, address);
  }
}

export function atomic(checks: AtomicCommand['checks'], operations: AtomicCommand['operations']): AtomicCommand {
  const first = checks[0] ?? operations[0];
  if (first === undefined) throw new RangeError('a transaction names no key');
  return { type: 'atomic', key: first.key, checks, operations };
}

export function readOf(key: Uint8Array, found: Versioned | undefined): TransactionRead {
  return { key: decodeUtf8(key), value: found && decodeUtf8(found.value), version: found?.version ?? 0 };
}
