/**
 * Runs scripts on a draft. Only the thread's program includes this file, and with it the engine.
 *
 * State: the engine, and the script that is running. Invariant: after `evaluate` has thrown anything but a `ReplyError`, the engine is
 * not used again.
 */
import { randomInt } from 'node:crypto';
import type { LuaEngine, ReplyValue } from 'lua-redis-wasm';
import { load } from 'lua-redis-wasm';
import type { Arguments } from '../commands/command.ts';
import { argumentsOf, hasArity } from '../commands/command.ts';
import { checkDatabase, DATABASE } from '../commands/databases.ts';
import { notInScripts, splitScriptArguments } from '../commands/scripts.ts';
import { dataCommands, runCommand, usesDatabase } from '../commands/table.ts';
import type { Draft } from '../data/draft.ts';
import { ARGUMENT_BYTES, RESULT_BYTES_MAX } from '../limits.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, replyOf, toBytes } from '../resp/reply.ts';
import { LOADER, preludeOf } from './lua-prelude.ts';
import { fromLua, toLua } from './lua-values.ts';

/** A script that has met an unread key runs on for so many calls, to find the other keys that it needs. */
const SPECULATIVE_CALLS_MAX = 2000;
/** The deadline of the thread stops a script, because `pcall` can catch the engine's own limit. */
const FUEL = 2 ** 32 - 1;
const ENGINE_BYTES = 64 * 1024 * 1024;
const ENGINE_BYTES_PER_RESULT_BYTE = 4;
const NOT_IN_SCRIPTS =
  /^(?:evalsha|script|multi|exec|discard|(?:un)?watch|auth|hello|quit|reset|client|config|info|command|scan|keys|dbsize|flush(?:db|all))$/;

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

interface Allocating {
  readonly exports: { _alloc(bytes: number): number };
}

interface Running {
  readonly draft: Draft;
  protocol: Protocol;
  /** The argument of the script's latest SELECT, whose error the script can catch. */
  database: string;
  speculativeCalls: number;
  /** The arguments of its calls so far, which the draft may hold. */
  argumentBytes: number;
}

export class Lua {
  #engine!: LuaEngine;
  #running!: Running;
  readonly #resultBytesMax: number;

  private constructor(resultBytesMax: number) {
    this.#resultBytesMax = resultBytesMax;
  }

  static async start(resultBytesMax = RESULT_BYTES_MAX): Promise<Lua> {
    const lua = new Lua(resultBytesMax);
    const call = (words: Buffer[]): ReplyValue => lua.#call(words);
    const module = await load({ profile: 'redis-7.0', limits: { maxFuel: FUEL }, redisProps });
    lua.#engine = module.create({
      redisCall: call,
      redisPcall: call,
      onSetResp: (protocol) => (lua.#running.protocol = protocol),
      log: () => undefined,
    });
    // The engine has no setting for its memory. A block that is never touched takes a part of it away, and is not resident.
    const unusedBytes = ENGINE_BYTES - ENGINE_BYTES_PER_RESULT_BYTE * resultBytesMax;
    if (unusedBytes > 0) (lua.#engine as unknown as Allocating).exports._alloc(unusedBytes);
    // Every engine begins with the same seed, so the nodes would hand out the same numbers.
    lua.#engine.eval(`math.randomseed(${randomInt(2 ** 31)})`);
    return lua;
  }

  evaluate(draft: Draft, args: Arguments): Reply {
    const [keys, values] = splitScriptArguments(args);
    const running = (this.#running = { draft, protocol: 2, database: DATABASE, speculativeCalls: 0, argumentBytes: 0 });
    const [source] = args;
    const passed = [...values, source, preludeOf(source)];
    const result = this.#engine.evalWithArgs(LOADER, keys.map(toBytes), passed.map(toBytes));
    if (running.argumentBytes > this.#resultBytesMax) throw new RangeError('it passed too much data to commands');
    // The prelude catches the script's own errors.
    if (hasFailed(result)) throw new RangeError('its result is nested too deeply');
    return fromLua(result, source);
  }

  /** The engine turns an exception into an error of the call. */
  #call(words: Buffer[]): ReplyValue {
    const running = this.#running;
    for (const { length } of words) running.argumentBytes += ARGUMENT_BYTES + length;
    if (running.draft.unread.size > 0) running.speculativeCalls += 1;
    if (running.argumentBytes > this.#resultBytesMax || running.speculativeCalls > SPECULATIVE_CALLS_MAX)
      fail('ERR the script is being stopped');
    let replyBytes = 0;
    return toLua(
      replyOf(() => callCommand(running, words.map(fromBytes))),
      running.protocol,
      (text) =>
        (replyBytes += text.length) > this.#resultBytesMax ? fail('ERR the reply is too large') : toBytes(text),
    );
  }
}

function hasFailed(result: ReplyValue): boolean {
  return typeof result === 'object' && result !== null && 'err' in result;
}

function callCommand(running: Running, words: readonly string[]): Reply {
  const name = words[0]?.toLowerCase() ?? fail('ERR Please specify at least one argument for this redis lib call');
  if (NOT_IN_SCRIPTS.test(name)) notInScripts();
  const command = dataCommands.get(name) ?? fail('ERR Unknown Redis command called from script');
  if (!hasArity(words, command.arity)) fail('ERR Wrong number of args calling Redis command from script');
  if (name === 'select') running.database = words[1] as string;
  if (usesDatabase(name)) checkDatabase(running.database);
  return runCommand(running.draft, command, argumentsOf(words));
}
