/**
 * Runs scripts on a draft. Only the thread's program includes this file, and with it the engine.
 *
 * State: the engine, which keeps the compiled scripts, and the script that is running. Invariant: after `evaluate` has thrown a
 * `RangeError` or an error of the engine, the engine is not used again.
 */
import { randomInt } from 'node:crypto';
import type { LuaEngine, ReplyValue } from 'lua-redis-wasm';
import { load } from 'lua-redis-wasm';
import type { Arguments } from '../../commands/command.ts';
import type { Script } from '../../commands/scripts.ts';
import { splitScriptArguments } from '../../commands/scripts.ts';
import type { Draft } from '../../data/draft.ts';
import { ARGUMENT_BYTES, BATCH_BYTES_MAX, REQUEST_BYTES_MAX, RESULT_BYTES_MAX } from '../../limits.ts';
import type { Protocol } from '../../resp/encode-reply.ts';
import type { Reply } from '../../resp/reply.ts';
import { fail, fromBytes, replyOf, toBytes } from '../../resp/reply.ts';
import { bytesOf } from '../../resp/request-parser.ts';
import { FEED, INSTALL, NOT_COMPILED, PRELUDE, RUN, STOP } from './lua-prelude.ts';
import type { EngineMemory } from './lua-stack.ts';
import { LuaStack } from './lua-stack.ts';
import { fromLua, toLua } from './lua-values.ts';
import type { Caller } from './script-calls.ts';
import { callFromScript } from './script-calls.ts';

/** The deadline of the thread stops a script, because `pcall` can catch the engine's own limit. */
const FUEL = 2 ** 32 - 1;
/** The engine's memory besides its stack. */
const ENGINE_BYTES = 64 * 1024 * 1024;
const ENGINE_BYTES_PER_RESULT_BYTE = 4;
/** Each item of a command's reply becomes a buffer on its way into the engine. Only a budget below the default counts it. */
const REPLY_ITEM_BYTES = 128;
/** The place of the flag that makes a table read-only, in the engine's struct. */
const READ_ONLY_OFFSET = 8;
/** The size of `lua_State`, and the places of its pointer to the global state and of its count of nested C calls. */
const STATE = { bytes: 120, global: 16, cCalls: 52 };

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
  /** The arguments of its calls so far, which the draft may hold. */
  argumentBytes: number;
  /** What ends the script, whatever it catches. */
  failure?: Error;
}

export class Lua {
  #engine!: LuaEngine;
  #stack!: LuaStack;
  /** Undefined while the prelude is installed. */
  #running: Running | undefined;
  readonly #resultBytesMax: number;

  private constructor(resultBytesMax: number) {
    this.#resultBytesMax = resultBytesMax;
  }

  static async start(resultBytesMax = RESULT_BYTES_MAX): Promise<Lua> {
    const lua = new Lua(resultBytesMax);
    const call = (words: Buffer[]): ReplyValue => (lua.#running ? lua.#call(lua.#running, words) : lua.#toggle(words));
    const module = await load({ profile: 'redis-7.0', limits: { maxFuel: FUEL }, redisProps });
    lua.#engine = module.create({
      redisCall: call,
      redisPcall: call,
      onSetResp: (protocol) => ((lua.#running as Running).protocol = protocol),
      log: () => undefined,
    });
    lua.#stack = new LuaStack(lua.#memory);
    // The engine has no setting for its memory. A block that is never touched takes a part of it away, and is not resident.
    const unusedBytes = ENGINE_BYTES - ENGINE_BYTES_PER_RESULT_BYTE * resultBytesMax;
    if (unusedBytes > 0) lua.#memory._alloc(unusedBytes);
    // Every engine begins with the same seed, so the nodes would hand out the same numbers.
    const installed = lua.#engine.evalWithArgs(INSTALL, [], [PRELUDE, String(randomInt(2 ** 31))]);
    if (installed !== null)
      throw new Error(`the Lua prelude has failed: ${String((installed as { err: unknown }).err)}`);
    lua.#allowOneMoreCall();
    return lua;
  }

  evaluate(draft: Draft, script: Script, args: Arguments): Reply {
    const isFed = bytesOf(args) > REQUEST_BYTES_MAX;
    if (isFed) this.#feed(args);
    const [keys, values] = isFed ? [[], []] : splitScriptArguments(args);
    const { database } = draft;
    const running: Running = { draft, script, protocol: 2, database: String(database), argumentBytes: 0 };
    const run = (...source: string[]): ReplyValue =>
      this.#engine.evalWithArgs(RUN, keys.map(toBytes), [...values, ...source, script.sha].map(toBytes));
    this.#running = running;
    let result = isFed ? NOT_COMPILED : run('', '');
    if (result === NOT_COMPILED) result = run(script.source, 'new');
    draft.database = database;
    if (this.#stack.hasOverflowed) throw new RangeError('it is nested too deeply');
    if (running.failure !== undefined) throw running.failure;
    // The prelude catches the script's own errors.
    if (typeof result === 'object' && result !== null && 'err' in result)
      throw new RangeError('its result is nested too deeply');
    return fromLua((result as ReplyValue[])[0] ?? null, script);
  }

  /** The engine holds the arguments of a call twice until it returns, so long ones enter it in pieces. */
  #feed(args: Arguments): void {
    const [keys, values] = splitScriptArguments(args);
    const feed = (...piece: [Buffer[], Buffer[]]): void => {
      if (this.#engine.evalWithArgs(FEED, ...piece) !== null) throw new RangeError('it ran out of memory');
    };
    for (const piece of piecesOf(keys)) feed(piece, []);
    for (const piece of piecesOf(values)) feed([], piece);
  }

  get #memory(): EngineMemory {
    return (this.#engine as unknown as { readonly exports: EngineMemory }).exports;
  }

  /** The prelude takes one of Lua's 200 nested C calls. A count that starts at -1 gives it back. */
  #allowOneMoreCall(): void {
    const memory = new DataView(this.#memory.HEAPU8.buffer);
    const thread = Number(
      this.#engine.eval("return tonumber(tostring(coroutine.create(function() end)):match('0x%x+'))"),
    );
    const global = memory.getUint32(thread + STATE.global, true);
    // The main thread lies right before the global state.
    const main = global - STATE.bytes;
    if (memory.getUint32(main + STATE.global, true) !== global) throw new Error('the Lua engine has another layout');
    memory.setInt16(main + STATE.cCalls, -1, true);
  }

  /** The engine has locked its tables, and has no call to change them. The prelude passes their addresses before and after its changes. */
  #toggle(tables: Buffer[]): null {
    const { HEAPU8: memory } = this.#memory;
    for (const table of tables) (memory[Number(String(table).split(' ')[1]) + READ_ONLY_OFFSET] as number) ^= 1;
    return null;
  }

  #call(running: Running, words: Buffer[]): ReplyValue {
    for (const { length } of words) running.argumentBytes += ARGUMENT_BYTES + length;
    if (running.argumentBytes > this.#resultBytesMax)
      running.failure ??= new RangeError('it passed too much data to commands');
    let reply: Reply = null;
    try {
      if (running.failure === undefined) reply = replyOf(() => callFromScript(running, words.map(fromBytes)));
    } catch (error) {
      running.failure = error as Error;
    }
    if (running.failure !== undefined) return { err: toBytes(STOP) };
    const itemBytes = this.#resultBytesMax < RESULT_BYTES_MAX ? REPLY_ITEM_BYTES : 0;
    let replyBytes = 0;
    // The engine turns an exception into an error of the call.
    return toLua(reply, running.protocol, (text) =>
      (replyBytes += itemBytes + text.length) > this.#resultBytesMax
        ? fail('ERR the reply is too large')
        : toBytes(text),
    );
  }
}

function* piecesOf(words: readonly string[]): Iterable<Buffer[]> {
  const piece: Buffer[] = [];
  let bytes = 0;
  for (const word of words) {
    piece.push(toBytes(word));
    if ((bytes += ARGUMENT_BYTES + word.length) < BATCH_BYTES_MAX) continue;
    yield piece.splice(0);
    bytes = 0;
  }
  yield piece;
}
