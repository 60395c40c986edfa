/**
 * A Lua engine that may run on the event loop. Its WebAssembly counts its own steps, and traps when a script has used
 * up its share; scripts/bundle/meter-wasm.js describes the meter. Its memory has 4 MiB, and never grows.
 *
 * State: the engine, and a copy of its memory from before the first script. Invariant: after a trap or another failure
 * of the engine, that copy is restored.
 */
import { createRequire } from 'node:module';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { compileFunction } from 'node:vm';
import { KvorumError } from '@kvorum/common';
import type { Arguments } from '../../commands/command.ts';
import type { Script } from '../../commands/scripts.ts';
import type { Draft } from '../../data/draft.ts';
import type { Reply } from '../../resp/reply.ts';
import { ReplyError } from '../../resp/reply.ts';
import { TOO_SLOW, UNREAD } from '../run-batch.ts';
import type { Engine } from './lua.ts';
import { Lua } from './lua.ts';

/** The steps that the scripts of a batch share. A step takes about 3 ns, and compiling takes 6 steps per byte. */
const BATCH_STEPS = 400_000;
/** The steps that each script adds to those of its batch. */
const SCRIPT_STEPS = 100_000;
/** The size of the C stack. A script that needs more fails here, and gets the larger stack of the thread. */
const STACK_BYTES = 256 * 1024;

export class MeteredLua {
  readonly #lua: Lua;
  readonly #stepsLeft: { value: number };
  readonly #restore: () => void;

  private constructor(lua: Lua) {
    this.#lua = lua;
    this.#stepsLeft = lua.meter;
    this.#restore = lua.checkpoint();
  }

  /** `program` is the CommonJS text of the metered engine. Each stage of the start takes its own turn. */
  static async start(program: string, resultBytesMax: number): Promise<MeteredLua> {
    const exports = {} as Pick<Engine, 'load'>;
    const runProgram = compileFunction(program, ['exports', 'require']) as (...values: unknown[]) => void;
    runProgram(exports, createRequire(process.execPath));
    await nextTurn();
    const load: Engine['load'] = (options) => exports.load(options).finally(nextTurn);
    const lua = await Lua.start({ load, stackBytes: STACK_BYTES }, resultBytesMax);
    await nextTurn();
    return new MeteredLua(lua);
  }

  beginBatch(): void {
    this.#stepsLeft.value = BATCH_STEPS;
  }

  /** Like `Lua.evaluate`. Throws `TOO_SLOW` if the script needs more steps, memory or stack than this engine has. */
  evaluate(draft: Draft, script: Script, args: Arguments): Reply {
    this.#stepsLeft.value += SCRIPT_STEPS;
    try {
      return this.#lua.evaluate(draft, script, args);
    } catch (cause) {
      if (leavesEngineIntact(cause)) throw cause;
      this.#stepsLeft.value = BATCH_STEPS;
      this.#restore();
      throw TOO_SLOW;
    }
  }
}

/** Whether the error comes from a command or the host, which let the engine return first. */
function leavesEngineIntact(cause: unknown): boolean {
  return cause === UNREAD || cause === TOO_SLOW || cause instanceof KvorumError || cause instanceof ReplyError;
}
