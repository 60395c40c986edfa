/**
 * Runs a few operations at chosen nodes and times. Every hop takes the same time, so a reader can follow the protocol
 * message by message.
 */
import type { GroupReply } from '@kvorum/common';
import { decodeUtf8, encodeUtf8 } from '@kvorum/common';
import type { Call } from '../checkers/index.ts';
import { checkHistory } from '../checkers/index.ts';
import { runOfGroup } from '../lab/outages.ts';
import type { Origin } from '../report/operation-traces.ts';
import type { Recording } from '../report/index.ts';
import { Recorder, recordRun } from '../report/index.ts';
import type { Run } from '../run/run.ts';
import { DirectClient } from '../world/direct-client.ts';
import type { ProcessId } from '../world/network.ts';
import { calmNetwork } from '../world/network.ts';

const GROUP = 1;
const HOP_US = 2000;
/** The wait for the bootstrap's last messages. */
const QUIET_MS = 20;
const ANSWER_MS_MAX = 1000;

export interface ScriptOptions {
  readonly protocol: string;
  readonly title: string;
  readonly nodes: number;
  readonly seed: number;
  readonly replay: string;
}

export class Script {
  readonly run: Run;
  readonly #options: ScriptOptions;
  readonly #recorder: Recorder;
  readonly #clients = new Map<ProcessId, DirectClient>();
  readonly #calls: Call[] = [];
  readonly #origins: Origin[] = [];
  #open = 0;

  constructor(options: ScriptOptions) {
    const { protocol, nodes, seed } = options;
    this.#options = options;
    this.run = runOfGroup(nodes, protocol, seed);
    this.#recorder = new Recorder(nodes, protocol);
    recordRun(this.#recorder, this.run.world, this.run.nemesis);
    this.run.form();
    this.heal();
    this.run.world.runFor(QUIET_MS);
  }

  heal(): void {
    this.run.nemesis.heal();
    this.run.world.network.faults = { ...calmNetwork, delayUs: [HOP_US, HOP_US] };
  }

  /** Sends a put from a client in that node's process. */
  put(process: ProcessId, key: string, value: string): void {
    this.#ask(process, { type: 'put', key: encodeUtf8(key), value: encodeUtf8(value) }, (fields, reply) => {
      const result = reply.type === 'results' ? reply.results[0] : undefined;
      const isWritten = result?.type === 'written';
      return { ...fields, key, kind: 'put', value, result: isWritten ? { version: result.version } : 'failed' };
    });
  }

  get(process: ProcessId, key: string): void {
    this.#ask(process, { type: 'get', key: encodeUtf8(key) }, (fields, reply) => {
      if (reply.type !== 'value') return { ...fields, key, kind: 'get', result: 'failed' };
      const value = reply.found && decodeUtf8(reply.found.value);
      return { ...fields, key, kind: 'get', result: { value, version: reply.found?.version } };
    });
  }

  /** Runs until all operations are answered. */
  settle(): void {
    const isAnswered = this.run.world.runUntil(() => this.#open === 0, ANSWER_MS_MAX);
    if (!isAnswered) throw new Error(`${this.#options.title}: an operation was not answered`);
  }

  finish(summary: string): Recording {
    const { verdict } = checkHistory(this.#calls);
    const { title, seed, nodes, protocol, replay } = this.#options;
    return this.#recorder.finish(
      {
        scenario: title,
        summary,
        seed,
        commit: '',
        options: { nodes, protocol },
        replay,
        simulatedUs: this.run.world.schedule.nowUs,
        calls: this.#calls,
        verdicts: [{ name: 'linearizable', passed: verdict === 'linearizable', detail: '' }],
      },
      this.#origins,
    );
  }

  #ask(
    process: ProcessId,
    operation: Parameters<DirectClient['ask']>[0],
    callOf: (fields: Pick<Call, 'client' | 'invokedAt' | 'returnedAt'>, reply: GroupReply) => Call,
  ): void {
    const { schedule } = this.run.world;
    const client = this.#clients.get(process) ?? new DirectClient(this.run.world, process, GROUP);
    this.#clients.set(process, client);
    const invokedAt = schedule.nowUs;
    this.#open += 1;
    client.ask(operation, (reply) => {
      this.#open -= 1;
      this.#calls.push(callOf({ client: process, invokedAt, returnedAt: schedule.nowUs }, reply));
      this.#origins.push({ process, operation, fromUs: invokedAt, toUs: schedule.nowUs });
    });
  }
}
