/**
 * Runs the batches that contain scripts. A short batch tries the event loop, which saves the hand-over to the thread.
 * Nothing can terminate the event loop, so these rules hold there:
 *
 * 1. All scripts share a short time in each turn (loop-turns.ts), which each command checks. A batch that finds that
 *    time used up goes to the thread, so no client waits on the event loop behind the scripts of another.
 * 2. The engine meters the steps of each batch (metered-lua.ts). Another count covers the bytes that its commands
 *    take, read, write and return. A script can catch neither limit.
 * 3. A batch that exceeds a limit loses its draft, and starts again in the thread.
 * 4. So does a batch that needs a key which cannot be read at once.
 * 5. Both places run the same code under the same `RunLimits`, so they give the same replies, errors and writes.
 *
 * State: the engine of the event loop, which starts on first use, and the records of the scripts.
 */
import type { Step } from '../../commands/request.ts';
import { isRequest, scriptIn } from '../../commands/request.ts';
import type { DraftHost } from '../../data/draft-host.ts';
import { MeteredLua } from '../lua/metered-lua.ts';
import type { Batch, Outcome } from '../run-batch.ts';
import { runBatch, TOO_SLOW } from '../run-batch.ts';
import type { BatchThread, ThreadRun } from './batch-thread.ts';
import type { LoopTurns } from './loop-turns.ts';
import { ScriptRecords } from './script-records.ts';
import type { ThreadOutcome } from './thread-protocol.ts';

export interface ScriptRun extends ThreadRun {
  /** Adds `needs` to the batch's `reads` without waiting. Returns false if one of them needs a wait. */
  readonly readNow: (needs: readonly string[]) => boolean;
  /** See `Runner.holdReplies`. */
  readonly holdReplies: (bytes: number) => void;
}

export interface EventLoop {
  /** The CommonJS text of the metered engine. */
  readonly luaProgram: string;
  readonly turns: LoopTurns;
  readonly pageCache: DraftHost['pageCache'];
}

interface LoopRun {
  readonly outcome: Outcome;
  /** Whether the clock has ended the run, rather than a meter or a read. */
  readonly wasLate: boolean;
}

/** The most scripts of a short batch. A longer batch shares one hand-over among many, and uses another core. */
const SCRIPTS_MAX = 8;
/** The size of the requests of a short batch. */
const REQUEST_BYTES_MAX = 128 * 1024;
/** What the commands of a short batch may handle, as `DraftHost.charge` counts it. */
const CHARGED_BYTES_MAX = 512 * 1024;
/** The charge for reading a key, besides its value. */
const READ_BYTES = 1024;

export class ScriptRunner {
  readonly #thread: Pick<BatchThread, 'run'>;
  readonly #loop: EventLoop;
  readonly #records = new ScriptRecords();
  /** Resolves with undefined if the process has no room for the engine. All scripts then run in the thread. */
  #lua: Promise<MeteredLua | undefined> | undefined;

  constructor(thread: Pick<BatchThread, 'run'>, loop: EventLoop) {
    this.#thread = thread;
    this.#loop = loop;
  }

  async run(batch: Batch, run: ScriptRun): Promise<ThreadOutcome> {
    const shas = scriptsOfShortBatch(batch.steps);
    if (shas === undefined) return this.#thread.run(batch, run);
    const records = this.#records;
    const mayTryLoop = shas.every((sha) => records.mayTryLoop(sha));
    const lua = mayTryLoop ? await this.#startLua(batch) : undefined;
    if (lua !== undefined && !this.#loop.turns.isTurnUsedUp) {
      const { outcome, wasLate } = await this.#runOnLoop(lua, batch, run);
      if (outcome.type === 'done' || outcome.type === 'failed') {
        for (const sha of shas) records.onEndedOnLoop(sha);
        return outcome;
      }
      for (const sha of shas) records.onHandedOver(sha, wasLate);
    }
    const outcome = await this.#thread.run(batch, run);
    const ending = outcome.type === 'assumed' ? outcome.outcome : outcome;
    if (ending?.type === 'done') for (const sha of shas) records.onEndedInThread(sha);
    return outcome;
  }

  #startLua({ resultBytesMax }: Batch): Promise<MeteredLua | undefined> {
    this.#lua ??= MeteredLua.start(this.#loop.luaProgram, resultBytesMax).catch(() => undefined);
    return this.#lua;
  }

  #runOnLoop(lua: MeteredLua, batch: Batch, { readNow, holdReplies }: ScriptRun): Promise<LoopRun> {
    const { turns, pageCache } = this.#loop;
    return turns.run((isInTime) => {
      let wasLate = false;
      const hasTime = (): boolean => {
        wasLate ||= !isInTime();
        return !wasLate;
      };
      let chargedBytes = 0;
      const charge = (bytes: number): void => {
        chargedBytes += bytes;
        if (chargedBytes > CHARGED_BYTES_MAX || !hasTime()) throw TOO_SLOW;
      };
      const read = (needs: readonly string[]): boolean => {
        charge(READ_BYTES * needs.length);
        return readNow(needs);
      };
      lua.beginBatch();
      const evaluate = lua.evaluate.bind(lua);
      const outcome = runBatch(batch, { pageCache, hasTime, read, charge, holdReplies, evaluate });
      return { outcome, wasLate };
    });
  }
}

/** Returns the SHA-1 of each distinct script; undefined unless the batch is short. */
function scriptsOfShortBatch(steps: readonly Step[]): string[] | undefined {
  const requests = steps.filter(isRequest);
  if (requests.reduce((sum, { bytes }) => sum + bytes, 0) > REQUEST_BYTES_MAX) return undefined;
  const shas: string[] = [];
  for (const request of requests) {
    for (const words of request.commands) {
      const script = scriptIn(request, words);
      if (script !== undefined) shas.push(script.sha);
      if (shas.length > SCRIPTS_MAX) return undefined;
    }
  }
  return [...new Set(shas)];
}
