/** The commands on strings and counters. */
import { CHUNK_BYTES } from '../data/chunks.ts';
import type { Draft } from '../data/draft.ts';
import type { Deadline, Ttl } from '../data/draft-host.ts';
import { addLongDoubles } from '../data/long-double.ts';
import { LongText, overwritten } from '../data/long-text.ts';
import { addInt64, isInt64, NOT_A_FLOAT, parseInt64 } from '../data/numbers.ts';
import { TEXT_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, OK, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { allKeys, reading, withTtl, writing } from './command.ts';
import type { TimeUnit } from './expiry.ts';
import { isTimeUnit, parsePositiveTtl } from './expiry.ts';

/** The amount that each counter command adds. */
export const deltas = {
  incr: () => 1n,
  decr: () => -1n,
  incrby: ([, amount]) => parseInt64(amount),
  decrby: ([, amount]) => {
    const delta = -parseInt64(amount);
    return isInt64(delta) ? delta : fail('ERR decrement would overflow');
  },
} satisfies Record<string, (args: Arguments) => bigint>;

const everyOtherKey: Command['keys'] = (args) => args.filter((_, index) => index % 2 === 0);
const always = (): boolean => true;

export const stringCommands: Commands = {
  get: reading(2, (draft, [key]) => draft.get(key, 'string') ?? null),
  set: { ...writing(-3, set), isBlind: (args) => args.length === 2 || (args.length === 4 && /^[ep]x/i.test(args[2])) },
  setnx: writing(3, (draft, [key, value]) => setAllIfAbsent(draft, [[key, value]])),
  setex: { ...writing(4, setWithTtl('setex', 'ex')), isBlind: always },
  psetex: { ...writing(4, setWithTtl('psetex', 'px')), isBlind: always },
  getset: writing(3, (draft, [key, value]) => set(draft, [key, value, 'get'])),
  getdel: writing(2, (draft, [key]) => {
    const value = draft.get(key, 'string');
    if (value !== undefined) draft.delete(key);
    return value ?? null;
  }),
  getex: withTtl(writing(-2, getWithTtl), (args) => args.length === 2),
  mget: reading(
    -2,
    (draft, keys) =>
      keys
        .map((key) => draft.value(key))
        .map((value) => (typeof value === 'string' || value instanceof LongText ? value.slice() : null)),
    allKeys,
  ),
  mset: { ...writing(-3, (draft, args) => setAll(draft, pairsOf('mset', args)), everyOtherKey), isBlind: always },
  msetnx: writing(-3, (draft, args) => setAllIfAbsent(draft, pairsOf('msetnx', args)), everyOtherKey),
  append: writing(3, (draft, [key, suffix]) => {
    const { length } = draft.text(key) ?? '';
    checkStringBytes(length + suffix.length);
    return overwrite(draft, key, length, suffix);
  }),
  strlen: reading(2, (draft, [key]) => draft.text(key)?.length ?? 0),
  incr: writing(2, add(deltas.incr)),
  decr: writing(2, add(deltas.decr)),
  incrby: writing(3, add(deltas.incrby)),
  decrby: writing(3, add(deltas.decrby)),
  incrbyfloat: writing(3, (draft, [key, amount]) => {
    const sum = addLongDoubles(draft.get(key, 'string') ?? '0', amount, NOT_A_FLOAT);
    draft.save(key, sum);
    return sum;
  }),
};

export function checkStringBytes(bytes: number): void {
  if (bytes > TEXT_BYTES_MAX) fail(`ERR string exceeds maximum allowed size (${TEXT_BYTES_MAX} bytes)`);
}

/** Counts the memory of a key's new long values. One key fits every budget. Throws `too-large`. */
export function countLongBytes(draft: Draft, key: string, bytes: number): void {
  draft.countComputed(key, Math.min(bytes, draft.host.resultBytesMax));
}

/** Writes the bytes into the key's string, and returns its new length. Throws `too-large`. */
export function overwrite(draft: Draft, key: string, offset: number, bytes: string): number {
  const text = overwritten(draft.text(key) ?? '', offset, bytes);
  const heldBytes = typeof text === 'string' ? text.length : text.changed.size * CHUNK_BYTES;
  if (text.length > VALUE_BYTES_MAX) countLongBytes(draft, key, heldBytes);
  draft.save(key, text);
  return text.length;
}

interface Options {
  condition?: string;
  /** A unit of time, `keepttl` or `persist`. */
  lifetime?: string;
  time?: string;
  get?: true;
}

/** An option may be repeated, but not contradicted. */
function parseOptions(words: readonly string[], flags: readonly string[]): Options {
  const options: Options = {};
  for (let at = 0; at < words.length; at += 1) {
    const word = (words[at] as string).toLowerCase();
    if (isTimeUnit(word)) {
      at += 1;
      options.time = words[at] ?? syntaxError();
    } else if (!flags.includes(word)) syntaxError();
    if (word === 'get') options.get = true;
    else {
      const kind = word === 'nx' || word === 'xx' ? 'condition' : 'lifetime';
      options[kind] ??= word;
      if (options[kind] !== word) syntaxError();
    }
  }
  return options;
}

function ttlOf(draft: Draft, name: string, { lifetime, time }: Options): Ttl | Deadline {
  if (time !== undefined) return parsePositiveTtl(name, time, lifetime as TimeUnit, draft.host.nowMs);
  return lifetime === 'keepttl' ? 'keep' : 'none';
}

function set(draft: Draft, [key, value, ...words]: Arguments): Reply {
  const options = parseOptions(words, ['nx', 'xx', 'get', 'keepttl']);
  const ttl = ttlOf(draft, 'set', options);
  const previous = options.get && (draft.get(key, 'string') ?? null);
  const applies = options.condition === undefined || draft.has(key) === (options.condition === 'xx');
  if (applies) draft.set(key, value, ttl);
  return previous !== undefined ? previous : applies ? OK : null;
}

function setWithTtl(name: string, unit: TimeUnit): Command['run'] {
  return (draft, [key, time, value]) => {
    draft.set(key, value, parsePositiveTtl(name, time, unit, draft.host.nowMs));
    return OK;
  };
}

function getWithTtl(draft: Draft, [key, ...words]: Arguments): Reply {
  const options = parseOptions(words, ['persist']);
  const value = draft.get(key, 'string');
  if (value === undefined) return null;
  const ttl = ttlOf(draft, 'getex', options);
  if (typeof ttl !== 'string') draft.expire(key, ttl);
  else if (options.lifetime === 'persist' && draft.ttlOf(key) < Infinity) draft.expire(key, 'none');
  return value;
}

function pairsOf(name: string, args: Arguments): [string, string][] {
  return args.length % 2 === 0 ? inPairs(args) : arityError(name);
}

function setAll(draft: Draft, pairs: readonly [string, string][]): Reply {
  for (const [key, value] of pairs) draft.set(key, value, 'none');
  return OK;
}

function setAllIfAbsent(draft: Draft, pairs: readonly [string, string][]): Reply {
  if (pairs.some(([key]) => draft.has(key))) return 0;
  setAll(draft, pairs);
  return 1;
}

function add(deltaOf: (args: Arguments) => bigint): Command['run'] {
  return (draft, args) => {
    const [key, delta] = [args[0], deltaOf(args)];
    const sum = addInt64(parseInt64(draft.get(key, 'string') ?? '0'), delta);
    draft.save(key, String(sum));
    return sum;
  };
}
