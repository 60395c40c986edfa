/** The forms of a pop that lists and sorted sets share: over several keys, and blocking. Stateless. */
import type { Draft } from '../data/draft.ts';
import { parsePositive, readDouble } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, NO_ARRAY, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Wait } from './command.ts';
import { writing } from './command.ts';

/** Takes up to `count` elements from an end. Returns one reply for each, and none for an absent key. */
export type Pop = (draft: Draft, key: string, count: number) => Reply[];

/** Returns milliseconds, or Infinity for 0. */
export function parseTimeout(seconds: string): number {
  const ms = Math.ceil(1000 * readDouble(seconds));
  if (Number.isNaN(ms)) fail('ERR timeout is not a float or out of range');
  // In Redis, a larger one overflows.
  return ms < 0 || ms > 2 ** 63 ? fail('ERR timeout is negative') : ms || Infinity;
}

/** BLPOP and its like: keys, and then the timeout. */
export function blockingPop(type: Wait['type'], pop: Pop): Command {
  const keys: Command['keys'] = (args) => args.slice(0, -1);
  const wait = (args: Arguments): Wait => ({ type, names: keys(args), timeoutMs: parseTimeout(args.at(-1) ?? '') });
  const run: Command['run'] = (draft, args) => {
    const [key, [popped] = []] = popFirst(draft, wait(args).names, skipping(type, pop), 1) ?? [];
    return key === undefined ? NO_ARRAY : [key, popped as Reply].flat();
  };
  return { ...writing(-3, run, keys), wait };
}

/** LMPOP and ZMPOP. `ends` has the pop for each name of an end. */
export function multiPop(ends: Readonly<Record<string, Pop>>): Command {
  const run: Command['run'] = (draft, args) => {
    const { names, pop, count } = parseMultiPop(args, ends);
    return popFirst(draft, names, pop, count) ?? NO_ARRAY;
  };
  return writing(-4, run, (args) => args.slice(1, 1 + Math.max(0, Math.min(Number(args[0]) || 0, args.length - 2))));
}

/** Like `multiPop`, but blocking, with a timeout before the other arguments. */
export function blockingMultiPop(type: Wait['type'], ends: Readonly<Record<string, Pop>>): Command {
  const plain = multiPop(Object.fromEntries(Object.entries(ends).map(([end, pop]) => [end, skipping(type, pop)])));
  const rest = (args: Arguments) => args.slice(1) as unknown as Arguments;
  const wait = (args: Arguments): Wait => {
    const { names } = parseMultiPop(rest(args), ends);
    return { type, names, timeoutMs: parseTimeout(args[0]) };
  };
  const run: Command['run'] = (draft, args) => {
    wait(args);
    return plain.run(draft, rest(args));
  };
  return { ...writing(-5, run, (args) => plain.keys(rest(args))), wait };
}

function skipping(type: Wait['type'], pop: Pop): Pop {
  return (draft, key, count) => (draft.isSkipped(key, type) ? [] : pop(draft, key, count));
}

function parseMultiPop([given, ...words]: Arguments, ends: Readonly<Record<string, Pop>>) {
  const keys = parsePositive(given, 'ERR numkeys should be greater than 0');
  const [end = '', option, amount, ...more] = words.slice(keys).map((word) => word.toLowerCase());
  const pop = Object.hasOwn(ends, end) ? (ends[end] as Pop) : syntaxError();
  if (option !== undefined && (option !== 'count' || amount === undefined)) syntaxError();
  const count = parsePositive(amount ?? '1', 'ERR count should be greater than 0');
  return more.length > 0 ? syntaxError() : { names: words.slice(0, keys), pop, count };
}

function popFirst(draft: Draft, keys: readonly string[], pop: Pop, count: number): [string, Reply[]] | undefined {
  for (const key of keys) {
    const popped = pop(draft, key, count);
    if (popped.length > 0) return [key, popped];
  }
  return undefined;
}
