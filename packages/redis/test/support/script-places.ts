/** Runs scripts on keys in a map, through a `ScriptRunner` with a real thread. */
import { readFileSync } from 'node:fs';
import { unlistedAccount } from '@kvorum/common/internal';
import { onTestFinished } from 'vitest';
import { startThread } from '../../../server/src/adapters/process/start-thread.ts';
import { setV8Flags } from '../../../server/src/adapters/process/v8-flags.ts';
import { requestOf } from '../../src/commands/request.ts';
import type { Stored } from '../../src/data/draft-host.ts';
import { parseQuery } from '../../src/data/names.ts';
import { STAMP_BYTES } from '../../src/data/pages.ts';
import { createServerClock } from '../../src/data/server-clock.ts';
import type { Batch, Outcome } from '../../src/execution/run-batch.ts';
import { BatchThread } from '../../src/execution/threads/batch-thread.ts';
import type { LoopTurns } from '../../src/execution/threads/loop-turns.ts';
import type { ScriptRun } from '../../src/execution/threads/script-runner.ts';
import { ScriptRunner } from '../../src/execution/threads/script-runner.ts';
import { ordinaryLimits, RESULT_BYTES_MAX } from '../../src/limits.ts';
import type { Protocol } from '../../src/resp/encode-reply.ts';
import { LAYOUT } from './memory-store.ts';

type Words = readonly string[];

const programOf = (name: string) => readFileSync(new URL(`../../dist/bundle/${name}.cjs`, import.meta.url), 'utf8');

export class ScriptPlaces {
  readonly keys = new Map<string, string>();
  /** The batches that have started on the event loop, and those that have reached the thread. */
  readonly counts = { loop: 0, thread: 0 };
  /** Whether the keys can be read without a wait. */
  readsAtOnce = true;
  /** Whether the turn has time left. No real time counts, so only the meters end a script. */
  hasTime = () => true;
  /** If set, the thread is not asked, and this is its outcome. */
  threadOutcome: Outcome | undefined;
  readonly #thread = new BatchThread(() => startThread('redis', programOf('redis-thread'), 16, 16));
  readonly #runner: ScriptRunner;

  /** With `realTurns`, the time of a turn counts, instead of `hasTime`. */
  constructor({ luaProgram = programOf('metered-lua'), realTurns = undefined as LoopTurns | undefined } = {}) {
    setV8Flags();
    const runInThread = async (batch: Batch, run: ScriptRun) => {
      this.counts.thread += 1;
      return this.threadOutcome ?? this.#thread.run(batch, run);
    };
    const runOnLoop = async (work: (hasTime: () => boolean) => unknown) => {
      this.counts.loop += 1;
      return work(() => this.hasTime());
    };
    const turns = realTurns ?? ({ run: runOnLoop } as LoopTurns);
    this.#runner = new ScriptRunner({ run: runInThread }, { luaProgram, turns, pageCache: new Map() });
    onTestFinished(() => this.#thread.close());
  }

  /** Runs the commands where the runner decides. It writes nothing. */
  run(commands: readonly Words[], protocol: Protocol = 2): Promise<Outcome> {
    return this.#runner.run(...this.#batchOf(commands, protocol)) as Promise<Outcome>;
  }

  runInThread(commands: readonly Words[], protocol: Protocol = 2): Promise<Outcome> {
    return this.#thread.run(...this.#batchOf(commands, protocol)) as Promise<Outcome>;
  }

  /** Makes the runner believe that the scripts have ended in the thread. */
  async introduce(commands: readonly Words[]): Promise<void> {
    const { threadOutcome, counts } = this;
    const before = { ...counts };
    this.threadOutcome = { type: 'done' } as Outcome;
    await this.run(commands);
    this.threadOutcome = threadOutcome;
    Object.assign(counts, before);
  }

  commit(outcome: Outcome): void {
    if (outcome.type !== 'done') return;
    for (const change of outcome.changes) {
      if (change.type === 'put') this.keys.set(change.key, change.value);
      else if (change.type === 'delete') this.keys.delete(change.key);
    }
  }

  #batchOf(commands: readonly Words[], protocol: Protocol): [Batch, ScriptRun] {
    const reads = new Map<string, Stored | undefined>();
    const load = (needs: readonly string[]): true => {
      for (const need of needs) reads.set(need, this.#read(need));
      return true;
    };
    const steps = commands.map((words) => requestOf([words], { protocol, database: 0 }));
    const host = { reads, nowMs: 1_800_000_000_000, clock: createServerClock(), layout: LAYOUT };
    const run = {
      account: unlistedAccount(['test']),
      deadlineMs: Infinity,
      mayAssume: false,
      read: async (needs: readonly string[]) => void load(needs),
      holdReplies: () => undefined,
      readNow: (needs: readonly string[]) => this.readsAtOnce && load(needs),
    };
    return [{ ...ordinaryLimits(RESULT_BYTES_MAX), ...host, steps }, run];
  }

  #read(need: string): Stored | undefined {
    const [kind, argument = need] = parseQuery(need) ?? [];
    const value = kind === 'receivers' ? '0' : this.keys.get(argument.slice(kind === 'page' ? STAMP_BYTES : 0));
    return value === undefined ? undefined : { value, version: 1, expiresInMs: undefined };
  }
}
