/**
 * The requests of the gateway scenario. Each says how a client sends it, and what a Redis that runs one command at a
 * time would do. The model shares no code with the gateway. It keeps a list as its elements, joined by commas.
 */
import type { Redis } from 'ioredis';
import type { KeyValues } from '../../../../../simulations/src/checkers/serial-order.ts';

export interface Operation {
  readonly name: string;
  /** Resolves with the reply. An error that the operation expects is a reply too. */
  send(redis: Redis): Promise<unknown>;
  /** Runs the operation on the model, and returns the reply. */
  run(state: KeyValues): unknown;
}

export type Command = readonly [name: keyof typeof commands, ...words: string[]];

const listAt = (state: KeyValues, key: string): string[] => state.get(key)?.split(',') ?? [];

function pop(state: KeyValues, key: string): string | null {
  const [first = null, ...rest] = listAt(state, key);
  if (rest.length === 0) state.delete(key);
  else state.set(key, rest.join());
  return first;
}

function push(state: KeyValues, key: string, element: string): number {
  const list = [...listAt(state, key), element];
  state.set(key, list.join());
  return list.length;
}

const commands = {
  get: (state: KeyValues, key: string) => state.get(key) ?? null,
  mget: (state: KeyValues, ...keys: string[]) => keys.map((key) => state.get(key) ?? null),
  exists: (state: KeyValues, ...keys: string[]) => keys.filter((key) => state.has(key)).length,
  /** The expiry of a TTL is a call of its own in the history. */
  set: (state: KeyValues, key: string, value: string, option?: string) => {
    if (option === 'nx' && state.has(key)) return null;
    state.set(key, value);
    return 'OK';
  },
  del: (state: KeyValues, ...keys: string[]) => keys.filter((key) => state.delete(key)).length,
  rpush: push,
  lpop: pop,
  /** The range must be the whole list. */
  lrange: listAt,
  blpop: (state: KeyValues, ...keysAndTimeout: string[]) => {
    const key = keysAndTimeout.slice(0, -1).find((each) => state.has(each));
    return key === undefined ? null : [key, pop(state, key)];
  },
  /** The directions must be LEFT and RIGHT. */
  blmove: (state: KeyValues, from: string, to: string) => {
    const element = pop(state, from);
    if (element !== null) push(state, to, element);
    return element;
  },
};

function runCommand(state: KeyValues, [name, ...words]: Command): unknown {
  return (commands[name] as (state: KeyValues, ...words: string[]) => unknown)(state, ...words);
}

const textOf = (list: readonly Command[]): string => list.map((words) => words.join(' ')).join('; ');

export function single(command: Command): Operation {
  const [name, ...words] = command;
  return {
    name: textOf([command]),
    send: (redis) => redis.call(name, words),
    run: (state) => runCommand(state, command),
  };
}

export function multi(list: readonly Command[]): Operation {
  return {
    name: `multi ${textOf(list)}`,
    send: async (redis) => {
      // Without a pipeline, ioredis passes an error of EXEC on as it is.
      const queued = [['multi'], ...list, ['exec']].map(([name, ...words]) => redis.call(name, words));
      return (await Promise.all(queued)).at(-1);
    },
    run: (state) => list.map((command) => runCommand(state, command)),
  };
}

/** The MULTI of a client that has watched `key`, and then read `seen` from it. It fails with null. */
export function watchedMulti(key: string, seen: unknown, list: readonly Command[]): Operation {
  const { name, send, run } = multi(list);
  return {
    name: `${name}, watching ${key}=${String(seen)}`,
    send,
    // WATCH does not notice that an absent key was created and deleted again; see docs/reference/redis.md.
    run: (state) => (!state.has(key) || state.get(key) === seen ? run(state) : null),
  };
}

/** How a script learns its keys. The gateway reads declared keys in advance, and the others when the script asks. */
export type KeyPassing = 'declared' | 'undeclared';

/** A script that finds its keys in `keys`, and one further word in `word`. */
function script(body: string, keys: readonly string[], passing: KeyPassing, word = ''): Operation['send'] {
  const source = `local keys = ${passing === 'declared' ? 'KEYS' : '{unpack(ARGV, 2)}'} local word = ARGV[1] ${body}`;
  return (redis) =>
    passing === 'declared' ? redis.eval(source, keys.length, ...keys, word) : redis.eval(source, 0, word, ...keys);
}

const READ_ALL = `local seen = {} for at, key in ipairs(keys) do seen[at] = redis.call('get', key) or '-' end`;
const readAll = (state: KeyValues, keys: readonly string[]): string[] => keys.map((key) => state.get(key) ?? '-');

export function readScript(keys: readonly string[], passing: KeyPassing): Operation {
  return {
    name: `script reads ${passing} ${keys.join(' ')}`,
    send: script(`${READ_ALL} return seen`, keys, passing),
    run: (state) => readAll(state, keys),
  };
}

/** Reads the keys, and raises an error that has their values. */
export function failingScript(keys: readonly string[], passing: KeyPassing): Operation {
  const send = script(`${READ_ALL} error('saw <' .. table.concat(seen, ' ') .. '>')`, keys, passing);
  return {
    name: `script fails on ${passing} ${keys.join(' ')}`,
    send: (redis) =>
      send(redis).catch((error: Error) => /saw <(.*)>/.exec(error.message)?.[1]?.split(' ') ?? Promise.reject(error)),
    run: (state) => readAll(state, keys),
  };
}

/** Reads all keys, and sets the first `count` of them. */
export function writeScript(keys: readonly string[], passing: KeyPassing, count: number, value: string): Operation {
  const body = `${READ_ALL} for at = 1, ${count} do redis.call('set', keys[at], word) end return seen`;
  return {
    name: `script reads ${passing} ${keys.join(' ')}, and sets ${count} to ${value}`,
    send: script(body, keys, passing, value),
    run: (state) => {
      const seen = readAll(state, keys);
      for (const key of keys.slice(0, count)) state.set(key, value);
      return seen;
    },
  };
}

/**
 * Deletes the other keys, and sets the first one. It writes nothing if the first key exists. Among these scripts alone,
 * exactly one key exists at any time.
 */
export function moveScript(keys: readonly string[], passing: KeyPassing, value: string): Operation {
  const [target, ...others] = keys as [string, ...string[]];
  const move = `redis.call('del', unpack(keys, 2)) redis.call('set', keys[1], word)`;
  return {
    name: `script moves ${passing} ${others.join(' ')} to ${target} as ${value}`,
    send: script(`${READ_ALL} if seen[1] == '-' then ${move} end return seen`, keys, passing, value),
    run: (state) => {
      const seen = readAll(state, keys);
      if (state.has(target)) return seen;
      for (const key of others) state.delete(key);
      state.set(target, value);
      return seen;
    },
  };
}

/** Moves the first element of one list to the end of another, as a job queue does. */
export function takeScript(keys: readonly [from: string, to: string], passing: KeyPassing): Operation {
  const body = `local job = redis.call('lpop', keys[1]) if job then redis.call('rpush', keys[2], job) end return job`;
  return {
    name: `script takes from ${passing} ${keys.join(' to ')}`,
    send: script(body, keys, passing),
    run: (state) => commands.blmove(state, ...keys),
  };
}
