/**
 * Runs scripts on a draft, in the engine of a thread or in that of the event loop.
 *
 * The engine's instruction limit stops neither a loop around `pcall` nor a slow pattern, and an exception can leave the
 * engine broken. So the gateway terminates the thread at a script's deadline, and after any exception. The event loop
 * has metered-lua.ts instead.
 *
 * State: the engine, which keeps the compiled scripts, and the script that is running. Invariant: after `evaluate` has
 * thrown a `RangeError` or an error of the engine, the engine is used again only from a checkpoint.
 */
import { randomInt } from 'node:crypto';
import type { load } from 'lua-redis-wasm';
import type { Arguments } from '../../commands/command.ts';
import type { Script } from '../../commands/scripts.ts';
import { splitScriptArguments } from '../../commands/scripts.ts';
import type { Draft } from '../../data/draft.ts';
import {
  ARGUMENT_BYTES,
  BATCH_BYTES_MAX,
  REQUEST_BYTES_MAX,
  RESULT_BYTES_MAX,
  withMemoryRemedy,
} from '../../limits.ts';
import type { Protocol } from '../../resp/encode-reply.ts';
import { checkResultBytes } from '../../resp/encode-reply.ts';
import type { Reply } from '../../resp/reply.ts';
import { error, fail, ReplyError } from '../../resp/reply.ts';
import { bytesOf } from '../../resp/request-parser.ts';
import { LuaInternals } from './lua-internals.ts';
import { FEED, INSTALL, PRELUDE, RUN, SEED, STOP } from './lua-prelude.ts';
import { LuaStack } from './lua-stack.ts';
import { fromLua, HEADER_BYTES, TAG, toLua } from './lua-values.ts';
import type { Caller } from './script-calls.ts';
import { callFromScript } from './script-calls.ts';

/**
 * The engine's instruction limit, at its maximum. `pcall` can catch it, so the deadline of the thread stops a script
 * instead.
 */
const FUEL = 2 ** 32 - 1;
const ENGINE_BYTES_PER_RESULT_BYTE = 4;
/**
 * The memory that an item of a command's reply is charged besides its text. Only a budget below the default counts it.
 */
const REPLY_ITEM_BYTES = 128;
/** What a command is charged besides its arguments and its reply. */
const CALL_BYTES = 1024;

const redisProps = {
  REDIS_VERSION: { value: '7.0.0' },
  REDIS_VERSION_NUM: { value: 0x070000 },
  REPL_NONE: { value: 0 },
  REPL_AOF: { value: 1 },
  REPL_REPLICA: { value: 2 },
  REPL_SLAVE: { value: 2 },
  REPL_ALL: { value: 3 },
  replicate_commands: { returns: true },
  set_repl: { returns: null },
};

export interface Engine {
  readonly load: typeof load;
  /** The size of the C stack. */
  readonly stackBytes: number;
}

interface Running extends Caller {
  protocol: Protocol;
  /** The size of the arguments of the script's calls so far, which the draft may hold. */
  argumentBytes: number;
  /** The error that ends the script, whatever the script catches. */
  failure?: Error;
}

export class Lua {
  #internals!: LuaInternals;
  #stack!: LuaStack;
  #running!: Running;
  readonly #resultBytesMax: number;

  private constructor(resultBytesMax: number) {
    this.#resultBytesMax = resultBytesMax;
  }

  static async start({ load, stackBytes }: Engine, resultBytesMax = RESULT_BYTES_MAX): Promise<Lua> {
    const lua = new Lua(resultBytesMax);
    const module = await load({ profile: 'redis-7.0', limits: { maxFuel: FUEL }, redisProps });
    const engine = module.create({
      redisCall: () => null,
      // Only the prelude's `toggleReadOnly` gets here, because the later calls are intercepted.
      redisPcall: (tables) => {
        for (const table of tables) lua.#internals.toggleReadOnly(table);
        return null;
      },
      onSetResp: (protocol) => {
        lua.#running.protocol = protocol;
      },
      log: () => undefined,
    });
    lua.#internals = new LuaInternals(module, engine);
    lua.#stack = new LuaStack(lua.#internals.exports, stackBytes);
    lua.#internals.limitMemory(ENGINE_BYTES_PER_RESULT_BYTE * resultBytesMax);
    const installed = engine.evalWithArgs(INSTALL, [], [PRELUDE]);
    if (installed !== null)
      throw new Error(`the Lua prelude has failed: ${String((installed as { err: unknown }).err)}`);
    lua.#internals.interceptHostCalls((thread) => lua.#runCommand(lua.#running, thread));
    lua.#seed();
    return lua;
  }

  /** The steps that the metered engine may still take. */
  get meter(): { value: number } {
    return this.#internals.exports.stepsLeft;
  }

  /** Returns a function that puts the engine back into its present state, whatever has broken it. */
  checkpoint(): () => void {
    const restoreMemory = this.#internals.checkpoint();
    return () => {
      restoreMemory();
      this.#stack.clear();
      this.#seed();
    };
  }

  evaluate(draft: Draft, script: Script, args: Arguments): Reply {
    const isFed = bytesOf(args) > REQUEST_BYTES_MAX;
    if (isFed) this.#feed(args);

    const { database } = draft;
    const running: Running = { draft, script, protocol: 2, argumentBytes: 0 };
    this.#running = running;
    const resultTag = isFed ? this.#runWithSource(script, [], []) : this.#runScript(script, args);
    draft.database = database;
    if (this.#stack.hasOverflowed) throw new RangeError('it is nested too deeply');
    if (running.failure !== undefined) throw running.failure;
    // The prelude catches the script's own errors.
    if (resultTag !== TAG.array) throw new RangeError('its result is nested too deeply');
    return this.#readResult(draft, script);
  }

  /** Gives the engine a random seed. Otherwise all nodes would generate the same numbers. */
  #seed(): void {
    this.#internals.run(SEED, [], [String(randomInt(2 ** 31))]);
  }

  /** Runs a script, and passes its source only if the engine has not compiled it. Returns the tag of its result. */
  #runScript(script: Script, args: Arguments): number {
    const [keys, values] = splitScriptArguments(args);
    const resultTag = this.#internals.run(RUN, keys, [...values, '', '', script.sha]);
    if (resultTag !== TAG.null) return resultTag;
    return this.#runWithSource(script, keys, values);
  }

  #runWithSource(script: Script, keys: readonly string[], values: readonly string[]): number {
    return this.#internals.run(RUN, keys, [...values, script.source, 'new', script.sha]);
  }

  #readResult({ host }: Draft, script: Script): Reply {
    const internals = this.#internals;
    let bytes = 0;
    const unbox = (table: string): string => {
      const address = internals.firstValueOf(table);
      host.charge?.(internals.lengthAt(address));
      bytes += internals.lengthAt(address);
      checkResultBytes(bytes, Math.min(this.#resultBytesMax, RESULT_BYTES_MAX));
      return internals.textAt(address);
    };
    return fromLua(internals.heap, { at: internals.resultAddress + HEADER_BYTES, unbox }, script);
  }

  /** Passes long arguments in pieces, because the engine holds the arguments of a run twice until it returns. */
  #feed(args: Arguments): void {
    const [keys, values] = splitScriptArguments(args);
    const feed = (someKeys: string[], someValues: string[]): void => {
      const resultTag = this.#internals.run(FEED, someKeys, someValues);
      if (resultTag !== TAG.null) throw new RangeError('it ran out of memory');
    };
    for (const piece of piecesOf(keys)) feed(piece, []);
    for (const piece of piecesOf(values)) feed([], piece);
  }

  /** Runs the command of a `redis.call`, and returns its encoded reply. */
  #runCommand(running: Running, thread: number): string[] {
    const itemBytes = this.#resultBytesMax < RESULT_BYTES_MAX ? REPLY_ITEM_BYTES : 0;
    let replyBytes = 0;
    const charge = (bytes: number): void => {
      replyBytes += itemBytes + bytes;
      if (replyBytes > this.#resultBytesMax) fail('ERR the reply is too large');
    };
    const { host } = running.draft;
    try {
      if (running.failure !== undefined) throw running.failure;
      host.charge?.(CALL_BYTES);
      const words = this.#wordsOf(thread);
      const reply = callFromScript(running, words, this.#internals.areResultsDropped(thread));
      const encoded = toLua(reply, running.protocol, charge);
      host.charge?.(replyBytes);
      return encoded;
    } catch (cause) {
      if (cause instanceof ReplyError) return toLua(error(cause.message), running.protocol, charge);
      running.failure = cause as Error;
      return toLua(error(STOP), running.protocol, charge);
    }
  }

  /** Reads the arguments of a `redis.call` from Lua's stack. */
  #wordsOf(thread: number): string[] {
    const internals = this.#internals;
    const end = internals.argumentsEnd(thread);
    const words: string[] = [];
    let bytes = this.#running.argumentBytes;
    for (let at = internals.firstArgument(thread); at < end; at = internals.nextValue(at)) {
      if (!internals.isStringOrNumberAt(at)) fail('ERR Lua redis lib command arguments must be strings or integers');
      if (bytes > this.#resultBytesMax) continue;
      const word = internals.textAt(at);
      bytes += ARGUMENT_BYTES + word.length;
      words.push(word);
      this.#running.draft.host.charge?.(ARGUMENT_BYTES + word.length);
    }
    if (bytes > this.#resultBytesMax) {
      const refusal = `it passed too much data to commands, more than ${this.#resultBytesMax} bytes; pass less`;
      throw new RangeError(withMemoryRemedy(refusal, this.#resultBytesMax));
    }
    this.#running.argumentBytes = bytes;
    return words;
  }
}

function* piecesOf(words: readonly string[]): Iterable<string[]> {
  let piece: string[] = [];
  let bytes = 0;
  for (const word of words) {
    piece.push(word);
    bytes += ARGUMENT_BYTES + word.length;
    if (bytes < BATCH_BYTES_MAX) continue;
    yield piece;
    piece = [];
    bytes = 0;
  }
  yield piece;
}
