/**
 * Access to the insides of the Lua engine, `lua-redis-wasm` 1.5.0: its private fields, its calling convention, and the
 * layout of Lua's C structs. No other module knows an offset in those structs.
 *
 * To adapt it to another version of the engine:
 *
 * 1. Take the Lua sources that this version was built from. They are Redis's variant of Lua 5.1, whose tables have a
 *    read-only flag. Each constant below names its struct and its header.
 * 2. Print `sizeof` of those structs and `offsetof` of those fields from a C program. Compile it with Emscripten, as
 *    the engine is, so that a pointer has four bytes.
 * 3. Find `exports`, `handlers.pcall` and the call of `_eval_with_args` in the package's dist/index.node.mjs. Its codec
 *    also has the tags of lua-values.ts.
 * 4. Build. `embedLua` in scripts/bundle/threads.js patches the package's files, and fails if a patch no longer fits.
 *    Check in scripts/bundle/meter-wasm.js that each new import or bulk instruction pays for its work.
 * 5. Run differential.ci.test.ts, deep-scripts.release.test.ts and script-runner.test.ts.
 *
 * State: the addresses of the main thread and of the latest result. Invariant: the engine's memory never grows, so
 * `heap` stays valid.
 */
import type { LuaEngine } from 'lua-redis-wasm';
import { formatDouble } from '../../resp/format-double.ts';
import type { EngineMemory } from './lua-stack.ts';
import { uint32 } from './lua-values.ts';

/** `lua_State` in lstate.h: its size, and the offsets of `l_G`, `ci` and `nCcalls`. */
const STATE = { bytes: 120, global: 16, frame: 20, cCalls: 52 };
/** `CallInfo` in lstate.h: its size, and the offsets of `base`, `func` and `nresults`. */
const FRAME = { bytes: 24, base: 0, function: 4, results: 16 };
/** `TValue` in lobject.h: its size, and the offset of `tt`. It begins with a double or an address. */
const VALUE = { bytes: 16, type: 8 };
/** `TString` in lobject.h: the offsets of `hash` and `len`, and of the text, which follows the struct. */
const STRING = { hash: 8, length: 12, text: 16 };
/** `Table` in lobject.h: the offsets of `readonly` and `array`. */
const TABLE = { readOnly: 8, array: 20 };
/** `LUA_TNUMBER` and `LUA_TSTRING` in lua.h. */
const TYPE = { number: 3, string: 4 };
/** The struct in which the engine passes a block of its memory. */
const SPAN = { bytes: 8, address: 0, length: 4 };
/** An encoded list of arguments has their count, and then the length and text of each. */
const ARGUMENTS = { emptyBytes: 4, firstText: 8 };

/** The memory of the thread's engine, besides its stack. */
const ENGINE_BYTES = 64 * 1024 * 1024;
const EMPTY_BLOCK = Buffer.alloc(4096);
/** The length up to which a loop over a string is faster than a call of `Buffer`. */
const SHORT_BYTES = 32;

interface EngineExports extends EngineMemory {
  /** Only the metered engine has it. */
  readonly stepsLeft: { value: number };
  _free_mem(address: number): void;
  _eval_with_args(span: number, code: number, codeBytes: number, args: number, argBytes: number, keys: number): void;
}

interface EngineModule {
  readonly handlers: { pcall: (span: number, args: number, argBytes: number) => void };
}

export class LuaInternals {
  readonly exports: EngineExports;
  readonly heap: Buffer;
  readonly #module: EngineModule;
  readonly #engine: LuaEngine;
  /**
   * A cache of short strings, indexed by Lua's hash. Scripts repeat their commands, keys and fields, and comparing is
   * cheaper than decoding.
   */
  readonly #recentStrings = new Array<string>(1024).fill('');
  /** The address of the `lua_State` that runs scripts. */
  #mainThread = 0;
  #resultAddress = 0;

  constructor(module: object, engine: LuaEngine) {
    this.#module = module as EngineModule;
    this.#engine = engine;
    this.exports = (engine as unknown as { readonly exports: EngineExports }).exports;
    this.heap = Buffer.from(this.exports.HEAPU8.buffer);
  }

  /** The address of the latest result, which the next run frees. */
  get resultAddress(): number {
    return this.#resultAddress;
  }

  /**
   * Reduces the engine's memory, for which there is no setting, by allocating the rest. That block is never touched, so
   * it is not resident. The metered engine is smaller than any such limit.
   */
  limitMemory(bytesMax: number): void {
    if (bytesMax < ENGINE_BYTES && this.heap.length >= ENGINE_BYTES) this.exports._alloc(ENGINE_BYTES - bytesMax);
  }

  /**
   * Copies the memory of the engine, which must not be running, and returns the function that restores it. The copy
   * omits the blocks at the end that the allocator has not touched, and on whose content it does not rely.
   */
  checkpoint(): () => void {
    const { heap } = this;
    let end = heap.length;
    while (EMPTY_BLOCK.equals(heap.subarray(end - EMPTY_BLOCK.length, end))) end -= EMPTY_BLOCK.length;
    const copy = Buffer.from(heap.subarray(0, end));
    const resultAddress = this.#resultAddress;
    return () => {
      heap.set(copy);
      this.#resultAddress = resultAddress;
    };
  }

  /** Unlocks or locks a table, given its `tostring` text. The engine has no call for that. */
  toggleReadOnly(table: Buffer): void {
    const flagAddress = addressIn(table) + TABLE.readOnly;
    this.heap[flagAddress] = this.heap.readUInt8(flagAddress) ^ 1;
  }

  /**
   * Sends all further calls of the prelude's `host` function to `answer`, which gets the address of the calling thread,
   * and returns the encoded reply. In a coroutine, `host` has one argument: the `tostring` text of its thread.
   */
  interceptHostCalls(answer: (thread: number) => string[]): void {
    const { heap } = this;
    this.#mainThread = this.#findMainThread();
    // The count of nested C calls starts at -1, because the prelude uses one of the 200 that Lua allows.
    heap.writeInt16LE(-1, this.#mainThread + STATE.cCalls);
    this.#module.handlers.pcall = (span, args, argBytes) => {
      const reply = answer(this.#callingThread(args, argBytes));
      // The engine frees the reply.
      const { start, bytes } = this.#write(reply);
      heap.writeUInt32LE(start, span + SPAN.address);
      heap.writeUInt32LE(bytes, span + SPAN.length);
    };
  }

  /** Runs code with these KEYS and ARGV, and returns the tag of its result. */
  run(code: string, keys: readonly string[], values: readonly string[]): number {
    const { exports, heap } = this;
    const parts = [code, uint32(keys.length + values.length)];
    for (const word of keys.concat(values)) parts.push(uint32(word.length), word);
    exports._free_mem(this.#resultAddress);
    const { start, bytes } = this.#write(parts);
    const span = exports._alloc(SPAN.bytes);
    exports._eval_with_args(span, start, code.length, start + code.length, bytes - code.length, keys.length);
    this.#resultAddress = heap.readUInt32LE(span + SPAN.address);
    exports._free_mem(start);
    exports._free_mem(span);
    return heap.readUInt8(this.#resultAddress);
  }

  /**
   * Returns the address of the first argument of the function that has called `host`. Its arguments lie on Lua's stack,
   * between the function and its locals.
   */
  firstArgument(thread: number): number {
    return this.nextValue(this.heap.readUInt32LE(this.#callerFrame(thread) + FRAME.function));
  }

  /** Returns the address after the last of those arguments. */
  argumentsEnd(thread: number): number {
    return this.heap.readUInt32LE(this.#callerFrame(thread) + FRAME.base);
  }

  /** Whether Lua will drop the results of the function that has called `host`, as it does for a call statement. */
  areResultsDropped(thread: number): boolean {
    return this.heap.readInt32LE(this.#callerFrame(thread) + FRAME.results) === 0;
  }

  nextValue(address: number): number {
    return address + VALUE.bytes;
  }

  /** Returns the address of a table's first value, given the table's `tostring` text. */
  firstValueOf(table: string): number {
    return this.heap.readUInt32LE(addressIn(table) + TABLE.array);
  }

  isStringOrNumberAt(address: number): boolean {
    const type = this.heap.readUInt32LE(address + VALUE.type);
    return type === TYPE.string || type === TYPE.number;
  }

  /** Returns the length of a value that is a string. */
  lengthAt(address: number): number {
    const stringAddress = this.heap.readUInt32LE(address);
    return this.heap.readUInt32LE(stringAddress + STRING.length);
  }

  /** Returns the text of a value that is a string or a number. */
  textAt(address: number): string {
    const { heap } = this;
    if (heap.readUInt32LE(address + VALUE.type) === TYPE.string) return this.#readString(heap.readUInt32LE(address));
    // The sign comes from the double's last byte, because C's `%.17g` shows it even for a NaN.
    const sign = heap.readInt8(address + 7) < 0 ? '-' : '';
    return sign + formatDouble(Math.abs(heap.readDoubleLE(address)));
  }

  #readString(address: number): string {
    const { heap } = this;
    const start = address + STRING.text;
    const length = heap.readUInt32LE(address + STRING.length);
    if (length > SHORT_BYTES) return heap.toString('latin1', start, start + length);
    const slot = heap.readUInt16LE(address + STRING.hash) % this.#recentStrings.length;
    const cached = this.#recentStrings[slot] as string;
    if (cached.length === length && hasTextAt(heap, start, cached)) return cached;
    const text = heap.toString('latin1', start, start + length);
    this.#recentStrings[slot] = text;
    return text;
  }

  #callingThread(args: number, argBytes: number): number {
    if (argBytes <= ARGUMENTS.emptyBytes) return this.#mainThread;
    return addressIn(this.heap.subarray(args + ARGUMENTS.firstText, args + argBytes));
  }

  #callerFrame(thread: number): number {
    return this.heap.readUInt32LE(thread + STATE.frame) - FRAME.bytes;
  }

  #findMainThread(): number {
    const thread = addressIn(this.#engine.eval('return tostring(coroutine.create(function() end))'));
    const global = this.heap.readUInt32LE(thread + STATE.global);
    // The main thread lies right before the global state.
    const main = global - STATE.bytes;
    if (this.heap.readUInt32LE(main + STATE.global) !== global) throw new Error('the Lua engine has another layout');
    return main;
  }

  /** Copies the parts into a new block of the engine's memory. */
  #write(parts: readonly string[]): { start: number; bytes: number } {
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    const start = this.exports._alloc(bytes);
    let end = start;
    for (const part of parts) {
      if (part.length > SHORT_BYTES) this.heap.write(part, end, 'latin1');
      else for (let at = 0; at < part.length; at += 1) this.heap[end + at] = part.charCodeAt(at);
      end += part.length;
    }
    return { start, bytes };
  }
}

function hasTextAt(heap: Buffer, start: number, text: string): boolean {
  for (let at = 0; at < text.length; at += 1) {
    if (text.charCodeAt(at) !== heap[start + at]) return false;
  }
  return true;
}

/** Returns the address that Lua's `tostring` shows for a table or a thread. */
function addressIn(text: unknown): number {
  return Number(String(text).split(' ')[1]);
}
