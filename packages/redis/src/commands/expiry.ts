/** The commands on TTLs, and the four ways to give one. */
import type { Draft } from '../data/draft.ts';
import type { Deadline } from '../data/draft-host.ts';
import { isInt64, parseInt64 } from '../data/numbers.ts';
import { echoed, fail } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, withTtl, writing } from './command.ts';

const units = {
  ex: { ms: 1000n, isAbsolute: false },
  px: { ms: 1n, isAbsolute: false },
  exat: { ms: 1000n, isAbsolute: true },
  pxat: { ms: 1n, isAbsolute: true },
};

export type TimeUnit = keyof typeof units;

export function isTimeUnit(word: string): word is TimeUnit {
  return Object.hasOwn(units, word);
}

export const expiryCommands: Commands = {
  expire: expiring('expire', 'ex'),
  pexpire: expiring('pexpire', 'px'),
  expireat: expiring('expireat', 'exat'),
  pexpireat: expiring('pexpireat', 'pxat'),
  ttl: withTtl(reading(2, (draft, [key]) => expiryOf(draft, key, 1000))),
  pttl: withTtl(reading(2, (draft, [key]) => expiryOf(draft, key, 1))),
  expiretime: withTtl(reading(2, (draft, [key]) => expiryOf(draft, key, 1000, true))),
  pexpiretime: withTtl(reading(2, (draft, [key]) => expiryOf(draft, key, 1, true))),
  persist: withTtl(
    writing(2, (draft, [key]) => {
      if (!draft.has(key) || draft.ttlOf(key) === Infinity) return 0;
      draft.expire(key, 'none');
      return 1;
    }),
  ),
};

/** For the commands that refuse zero and negative times. */
export function parsePositiveTtl(name: string, text: string, unit: TimeUnit, nowMs: number): number | Deadline {
  return parseInt64(text) > 0n ? parseTtl(name, text, unit, nowMs) : invalidTime(name);
}

/** Returns the milliseconds from now, or the deadline if the unit is absolute. */
function parseTtl(name: string, text: string, unit: TimeUnit, nowMs: number): number | Deadline {
  const ms = parseInt64(text) * units[unit].ms;
  const atMs = units[unit].isAbsolute ? ms : ms + BigInt(nowMs);
  if (!isInt64(ms) || !isInt64(atMs)) invalidTime(name);
  const ttlMs = Number(atMs - BigInt(nowMs));
  return units[unit].isAbsolute ? { ttlMs, unixMs: Number(atMs) } : ttlMs;
}

function invalidTime(name: string): never {
  return fail(`ERR invalid expire time in '${name}' command`);
}

type Condition = (next: number, current: number) => boolean;

const conditions = new Map<string, Condition>([
  ['nx', (_, current) => current === Infinity],
  ['xx', (_, current) => current < Infinity],
  ['gt', (next, current) => next > current],
  ['lt', (next, current) => next < current],
]);

function expiring(name: string, unit: TimeUnit): Command {
  const hasConditions = (args: Arguments): boolean => args.length > 2;
  return withTtl(writing(-3, expire(name, unit)), hasConditions);
}

function expire(name: string, unit: TimeUnit): Command['run'] {
  return (draft, [key, time, ...words]) => {
    const tests = words.map(
      (word) => conditions.get(word.toLowerCase()) ?? fail(`ERR Unsupported option ${echoed(word)}`),
    );
    const given = new Set(words.map((word) => word.toLowerCase()));
    if (given.has('nx') && given.size > 1) fail('ERR NX and XX, GT or LT options at the same time are not compatible');
    if (given.has('gt') && given.has('lt')) fail('ERR GT and LT options at the same time are not compatible');
    const ttl = parseTtl(name, time, unit, draft.host.nowMs);
    // A relative time is compared with the remaining TTL, so that the skew between nodes does not matter.
    const holds = (test: Condition): boolean =>
      typeof ttl === 'number' ? test(ttl, draft.ttlOf(key)) : test(ttl.unixMs, draft.deadlineOf(key).unixMs);
    if (!draft.has(key) || !tests.every(holds)) return 0;
    draft.expire(key, ttl);
    return 1;
  };
}

/** When the key expires: from now, or as a Unix time. */
function expiryOf(draft: Draft, key: string, unitMs: number, isAbsolute = false): number {
  if (!draft.has(key)) return -2;
  const ms = draft.reportTtl(key);
  if (ms === Infinity) return -1;
  return Math.round((isAbsolute ? draft.deadlineOf(key).unixMs : ms) / unitMs);
}
