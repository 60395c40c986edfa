/**
 * Runs scripts on a draft. Only the thread's program includes this file, and with it the engine.
 *
 * State: the engine, which keeps the compiled scripts, and the script that is running. Invariant: after `evaluate` has
 * thrown a `RangeError` or an error of the engine, the engine is not used again.
 */
import { randomInt } from 'node:crypto';
import type { LuaEngine } from 'lua-redis-wasm';
import { load } from 'lua-redis-wasm';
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
import { formatDouble } from '../../resp/format-double.ts';
import type { Reply } from '../../resp/reply.ts';
import { error, fail, ReplyError } from '../../resp/reply.ts';
import { bytesOf } from '../../resp/request-parser.ts';
import { FEED, INSTALL, PRELUDE, RUN, STOP } from './lua-prelude.ts';
import type { EngineMemory } from './lua-stack.ts';
import { LuaStack } from './lua-stack.ts';
import { fromLua, HEADER_BYTES, TAG, toLua, uint32 } from './lua-values.ts';
import type { Caller } from './script-calls.ts';
import { callFromScript } from './script-calls.ts';

/**
 * The engine's instruction limit, at its maximum. `pcall` can catch it, so the deadline of the thread stops a script
 * instead.
 */
const FUEL = 2 ** 32 - 1;
/** The engine's memory besides its stack. */
const ENGINE_BYTES = 64 * 1024 * 1024;
const ENGINE_BYTES_PER_RESULT_BYTE = 4;
/**
 * The memory that an item of a command's reply is charged besides its text. Only a budget below the default counts it.
 */
const REPLY_ITEM_BYTES = 128;
/** The offset of the flag that makes a table read-only, in the engine's struct. */
const READ_ONLY_OFFSET = 8;
/** The offset of the address of a table's array. */
const ARRAY_OFFSET = 20;
/** The sizes and offsets of Lua's `lua_State`, `CallInfo`, `TValue` and `TString`, and two of its types. */
const STATE = { bytes: 120, global: 16, frame: 20, cCalls: 52 };
const FRAME = { bytes: 24, base: 0, function: 4 };
const VALUE = { bytes: 16, type: 8 };
const STRING = { hash: 8, length: 12, text: 16 };
const TYPE = { number: 3, string: 4 };
/** The length up to which a loop over a string is faster than a call of `Buffer`. */
const SHORT_BYTES = 32;

/**
 * The exports of the engine's module. The engine passes a block of its memory as a span: an address and a length, of
 * four bytes each.
 */
interface EngineExports extends EngineMemory {
  _free_mem(address: number): void;
  _eval_with_args(span: number, code: number, codeBytes: number, args: number, argBytes: number, keys: number): void;
}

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

interface Running extends Caller {
  protocol: Protocol;
  /** The size of the arguments of the script's calls so far, which the draft may hold. */
  argumentBytes: number;
  /** The error that ends the script, whatever the script catches. */
  failure?: Error;
}

export class Lua {
  #engine!: LuaEngine;
  #stack!: LuaStack;
  #heap!: Buffer;
  /** The address of the `lua_State` that runs scripts. */
  #mainThread = 0;
  /** The address of the latest result, which the next run frees. */
  #resultAddress = 0;
  #running!: Running;
  readonly #resultBytesMax: number;

  private constructor(resultBytesMax: number) {
    this.#resultBytesMax = resultBytesMax;
  }

  static async start(resultBytesMax = RESULT_BYTES_MAX): Promise<Lua> {
    const lua = new Lua(resultBytesMax);
    const module = await load({ profile: 'redis-7.0', limits: { maxFuel: FUEL }, redisProps });
    lua.#engine = module.create({
      redisCall: () => null,
      redisPcall: (tables) => lua.#toggleReadOnly(tables),
      onSetResp: (protocol) => {
        lua.#running.protocol = protocol;
      },
      log: () => undefined,
    });
    lua.#heap = Buffer.from(lua.#memory.HEAPU8.buffer);
    lua.#stack = new LuaStack(lua.#memory);
    // An unused block reduces the engine's memory, for which there is no setting. The block is never touched, so it is
    // not resident.
    const unusedBytes = ENGINE_BYTES - ENGINE_BYTES_PER_RESULT_BYTE * resultBytesMax;
    if (unusedBytes > 0) lua.#memory._alloc(unusedBytes);
    // The prelude gets a random seed. Otherwise every engine would start with the same one, and all nodes would
    // generate the same numbers.
    const installed = lua.#engine.evalWithArgs(INSTALL, [], [PRELUDE, String(randomInt(2 ** 31))]);
    if (installed !== null)
      throw new Error(`the Lua prelude has failed: ${String((installed as { err: unknown }).err)}`);
    lua.#mainThread = lua.#findMainThread();
    // The count of nested C calls starts at -1, because the prelude uses one of the 200 that Lua allows.
    lua.#heap.writeInt16LE(-1, lua.#mainThread + STATE.cCalls);
    (module as unknown as { handlers: { pcall: unknown } }).handlers.pcall = lua.#onHostCall.bind(lua);
    return lua;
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
    return this.#readResult(script);
  }

  /** Runs a script, and passes its source only if the engine has not compiled it. Returns the tag of its result. */
  #runScript(script: Script, args: Arguments): number {
    const [keys, values] = splitScriptArguments(args);
    const resultTag = this.#run(RUN, keys, [...values, '', '', script.sha]);
    if (resultTag !== TAG.null) return resultTag;
    return this.#runWithSource(script, keys, values);
  }

  #runWithSource(script: Script, keys: readonly string[], values: readonly string[]): number {
    return this.#run(RUN, keys, [...values, script.source, 'new', script.sha]);
  }

  #readResult(script: Script): Reply {
    const heap = this.#heap;
    let bytes = 0;
    const unbox = (table: string): string => {
      const address = heap.readUInt32LE(heap.readUInt32LE(addressIn(table) + ARRAY_OFFSET));
      bytes += heap.readUInt32LE(address + STRING.length);
      checkResultBytes(bytes, Math.min(this.#resultBytesMax, RESULT_BYTES_MAX));
      return stringAt(heap, address);
    };
    return fromLua(heap, { at: this.#resultAddress + HEADER_BYTES, unbox }, script);
  }

  /** Runs code with these KEYS and ARGV, and returns the tag of its result. */
  #run(code: string, keys: readonly string[], values: readonly string[]): number {
    const parts = [code, uint32(keys.length + values.length)];
    for (const word of keys.concat(values)) parts.push(uint32(word.length), word);
    this.#memory._free_mem(this.#resultAddress);
    const [start, bytes] = this.#write(parts);
    const span = this.#memory._alloc(8);
    this.#memory._eval_with_args(span, start, code.length, start + code.length, bytes - code.length, keys.length);
    this.#resultAddress = this.#heap.readUInt32LE(span);
    for (const block of [start, span]) this.#memory._free_mem(block);
    return this.#heap.readUInt8(this.#resultAddress);
  }

  /** Passes long arguments in pieces, because the engine holds the arguments of a run twice until it returns. */
  #feed(args: Arguments): void {
    const [keys, values] = splitScriptArguments(args);
    const feed = (someKeys: string[], someValues: string[]): void => {
      const resultTag = this.#run(FEED, someKeys, someValues);
      if (resultTag !== TAG.null) throw new RangeError('it ran out of memory');
    };
    for (const piece of piecesOf(keys)) feed(piece, []);
    for (const piece of piecesOf(values)) feed([], piece);
  }

  get #memory(): EngineExports {
    return (this.#engine as unknown as { readonly exports: EngineExports }).exports;
  }

  #findMainThread(): number {
    const thread = addressIn(this.#engine.eval('return tostring(coroutine.create(function() end))'));
    const global = this.#heap.readUInt32LE(thread + STATE.global);
    // The main thread lies right before the global state.
    const main = global - STATE.bytes;
    if (this.#heap.readUInt32LE(main + STATE.global) !== global) throw new Error('the Lua engine has another layout');
    return main;
  }

  /**
   * Unlocks or locks the tables at these addresses, so that the prelude can change them. The engine has no call for
   * that.
   */
  #toggleReadOnly(tables: Buffer[]): null {
    for (const table of tables) (this.#heap[addressIn(table) + READ_ONLY_OFFSET] as number) ^= 1;
    return null;
  }

  /**
   * Handles a call of the prelude's `host` function. In a coroutine, the call has one argument: `thread: ` and the
   * address. The engine frees the reply.
   */
  #onHostCall(span: number, args: number, argBytes: number): void {
    const thread = argBytes > 4 ? addressIn(this.#heap.subarray(args + 8, args + argBytes)) : this.#mainThread;
    const [start, bytes] = this.#write(this.#runCommand(this.#running, thread));
    this.#heap.writeUInt32LE(start, span);
    this.#heap.writeUInt32LE(bytes, span + 4);
  }

  #runCommand(running: Running, thread: number): string[] {
    const itemBytes = this.#resultBytesMax < RESULT_BYTES_MAX ? REPLY_ITEM_BYTES : 0;
    let replyBytes = 0;
    const charge = (bytes: number): void => {
      replyBytes += itemBytes + bytes;
      if (replyBytes > this.#resultBytesMax) fail('ERR the reply is too large');
    };
    try {
      if (running.failure !== undefined) throw running.failure;
      const words = this.#wordsOf(thread);
      const reply = callFromScript(running, words);
      return toLua(reply, running.protocol, charge);
    } catch (cause) {
      if (cause instanceof ReplyError) return toLua(error(cause.message), running.protocol, charge);
      running.failure = cause as Error;
      return toLua(error(STOP), running.protocol, charge);
    }
  }

  /**
   * Reads the arguments of the function that has called `host` from Lua's stack, where they lie between the function
   * and its locals.
   */
  #wordsOf(thread: number): string[] {
    const heap = this.#heap;
    const frame = heap.readUInt32LE(thread + STATE.frame) - FRAME.bytes;
    const end = heap.readUInt32LE(frame + FRAME.base);
    const words: string[] = [];
    let bytes = this.#running.argumentBytes;
    for (let at = heap.readUInt32LE(frame + FRAME.function) + VALUE.bytes; at < end; at += VALUE.bytes) {
      const type = heap.readUInt32LE(at + VALUE.type);
      if (type !== TYPE.string && type !== TYPE.number)
        fail('ERR Lua redis lib command arguments must be strings or integers');
      if (bytes > this.#resultBytesMax) continue;
      const word = type === TYPE.string ? stringAt(heap, heap.readUInt32LE(at)) : numberAt(heap, at);
      bytes += ARGUMENT_BYTES + word.length;
      words.push(word);
    }
    if (bytes > this.#resultBytesMax) {
      const refusal = `it passed too much data to commands, more than ${this.#resultBytesMax} bytes; pass less`;
      throw new RangeError(withMemoryRemedy(refusal, this.#resultBytesMax));
    }
    this.#running.argumentBytes = bytes;
    return words;
  }

  /** Copies the parts into a new block of the engine's memory. */
  #write(parts: readonly string[]): [start: number, bytes: number] {
    const start = this.#memory._alloc(parts.reduce((sum, part) => sum + part.length, 0));
    let end = start;
    for (const part of parts)
      if (part.length > SHORT_BYTES) end += this.#heap.write(part, end, 'latin1');
      else for (let at = 0; at < part.length; at += 1, end += 1) this.#heap[end] = part.charCodeAt(at);
    return [start, end - start];
  }
}

/**
 * A cache of short strings, indexed by Lua's hash. Scripts repeat their commands, keys and fields, and comparing is
 * cheaper than decoding.
 */
const recentStrings = new Array<string>(1024).fill('');

function stringAt(heap: Buffer, address: number): string {
  const [start, length] = [address + STRING.text, heap.readUInt32LE(address + STRING.length)];
  if (length > SHORT_BYTES) return heap.toString('latin1', start, start + length);
  const slot = heap.readUInt16LE(address + STRING.hash) % recentStrings.length;
  const known = recentStrings[slot] as string;
  let isSame = known.length === length;
  for (let at = 0; isSame && at < length; at += 1) isSame = known.charCodeAt(at) === heap[start + at];
  return isSame ? known : (recentStrings[slot] = heap.toString('latin1', start, start + length));
}

/** Prints a double as C's `%.17g` does, which shows the sign of a NaN. */
const numberAt = (heap: Buffer, at: number): string =>
  (heap.readInt8(at + 7) < 0 ? '-' : '') + formatDouble(Math.abs(heap.readDoubleLE(at)));
/** Returns the address that Lua's `tostring` shows for a table or a thread. */
const addressIn = (text: unknown): number => Number(String(text).split(' ')[1]);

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
