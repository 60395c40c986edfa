/**
 * The client processes of a coordination scenario. Each runs one program, and runs it anew after a crash.
 *
 * State: each process's program, and its incarnation while it is up.
 */
import type { ClientTimings } from '@kvorum/client/core';
import { Complaints } from '../../checkers/index.ts';
import type { SimulatedClient } from '../../world/clients.ts';
import type { ProcessId } from '../../world/network.ts';
import type { RandomStream } from '../../world/random-stream.ts';
import type { World } from '../../world/world.ts';
import type { ApplicationHost } from './application.ts';
import { Application } from './application.ts';

export interface Program {
  run(app: Application): void;
}

interface ApplicationOptions {
  readonly timings: ClientTimings;
  readonly spansGroups: boolean;
  /** The seed chooses both by default. */
  readonly timeoutMs?: number;
  readonly pauseMsMax?: number;
}

export class Applications implements ApplicationHost {
  readonly world: World;
  readonly random: RandomStream;
  readonly timeoutMs: number;
  readonly pauseMsMax: number;
  readonly spansGroups: boolean;
  readonly count: (name: string, by?: number) => void;
  readonly complaints = new Complaints();
  isStopping = false;
  readonly #timings: ClientTimings;
  readonly #programs = new Map<ProcessId, Program>();
  readonly #running = new Map<ProcessId, Application>();
  #values = 0;

  constructor(
    world: World,
    { timings, spansGroups, timeoutMs, pauseMsMax }: ApplicationOptions,
    count: (name: string, by?: number) => void,
  ) {
    this.world = world;
    this.random = world.random.stream('workload steps');
    this.timeoutMs = timeoutMs ?? this.random.pick([300, 1000, 5000]);
    this.pauseMsMax = pauseMsMax ?? this.random.pick([400, 1000, 2000]);
    this.spansGroups = spansGroups;
    this.count = count;
    this.#timings = timings;
  }

  get processes(): readonly ProcessId[] {
    return [...this.#programs.keys()];
  }

  /** Whether every process is up, and none is in the middle of a step. */
  get areIdle(): boolean {
    return this.processes.every((process) => this.#running.get(process)?.isIdle === true);
  }

  start(program: Program): ProcessId {
    const client = this.world.clients.add(this.#timings);
    this.#programs.set(client.process, program);
    this.#run(client);
    return client.process;
  }

  /** Undefined while the process is down. */
  running(process: ProcessId): Application | undefined {
    return this.#running.get(process);
  }

  crash(process: ProcessId, downMs: number): void {
    if (!this.#running.delete(process)) return;
    const { clients, schedule } = this.world;
    clients.crash(process);
    schedule.after(downMs * 1000, () => this.#run(clients.start(process)));
  }

  freshValue(): string {
    this.#values += 1;
    return `w${this.#values}`;
  }

  complain(complaint: string): void {
    this.complaints.add(() => complaint);
  }

  #run(client: SimulatedClient): void {
    const app = new Application(this, client);
    const pollLayout = (): void => {
      client.core.pollLayout();
      app.after(this.#timings.layoutPollMs, pollLayout);
    };
    app.after(this.#timings.layoutPollMs, pollLayout);
    this.#running.set(client.process, app);
    this.#programs.get(client.process)?.run(app);
  }
}
