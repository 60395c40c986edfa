/** The commands on sorted sets. */
import type { Draft } from '../data/draft.ts';
import { formatDouble, parseCount, parseDouble, parseInteger } from '../data/numbers.ts';
import type { Scored } from '../data/sorted-set.ts';
import { SortedSet } from '../data/sorted-set.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { double, fail, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';
import type { Range } from './sorted-ranges.ts';
import { byMember, byRank, byScore } from './sorted-ranges.ts';

const sortedAt = (draft: Draft, key: string): SortedSet => draft.get(key, 'zset') ?? new SortedSet();

export const sortedSetCommands: Commands = {
  zadd: writing(-4, (draft, [key, ...words]) => add(draft, key, words)),
  zrem: writing(-3, (draft, [key, ...members]) => {
    const sorted = sortedAt(draft, key);
    const removed = members.filter((member) => sorted.delete(member)).length;
    if (removed > 0) draft.save(key, sorted);
    return removed;
  }),
  zscore: reading(3, (draft, [key, member]) => {
    const score = sortedAt(draft, key).scoreOf(member);
    return score === undefined ? null : double(score);
  }),
  zcard: reading(2, (draft, [key]) => sortedAt(draft, key).size),
  zcount: reading(4, (draft, [key, min, max]) => {
    const [start, end] = byScore(min, max)(sortedAt(draft, key));
    return end - start;
  }),
  zincrby: writing(4, (draft, [key, ...words]) => add(draft, key, ['incr', ...words])),
  zrank: reading(3, (draft, [key, member]) => sortedAt(draft, key).rankOf(member) ?? null),
  zrange: reading(-4, (draft, args) => select(draft, args)),
  zrangebyscore: reading(-4, (draft, args) => select(draft, args, 'byscore')),
  zremrangebyscore: writing(4, (draft, [key, min, max]) => remove(draft, key, byScore(min, max)).length),
  zremrangebyrank: writing(4, (draft, [key, first, last]) => remove(draft, key, byRank(first, last)).length),
  zpopmin: writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) syntaxError();
    const count = parseCount(rest.at(0) ?? '1');
    const items = withScores(remove(draft, key, () => [0, count]));
    return rest.length > 0 ? { type: 'pairs', items } : items;
  }),
  zscan: collectionScan('zset', ({ entries }) => entries.map(({ member, score }) => [member, scannedScore(score)])),
};

/** Redis keeps a whole score of a small set as an integer, and only a scan shows that. */
function scannedScore(score: number): string {
  return Number.isInteger(score) && Math.abs(score) <= 2 ** 62 ? String(BigInt(score)) : formatDouble(score);
}

function withScores(entries: readonly Scored[]): Reply[] {
  return entries.flatMap(({ member, score }) => [member, double(score)]);
}

function remove(draft: Draft, key: string, range: Range): Scored[] {
  const sorted = sortedAt(draft, key);
  const removed = sorted.deleteRanks(...range(sorted));
  if (removed.length > 0) draft.save(key, sorted);
  return removed;
}

function parseAdd(words: readonly string[]): { flags: ReadonlySet<string>; entries: Scored[] } {
  const start = words.findIndex((word) => !/^(?:nx|xx|gt|lt|ch|incr)$/i.test(word));
  if (start < 0 || (words.length - start) % 2 !== 0) syntaxError();
  const flags = new Set(words.slice(0, start).map((word) => word.toLowerCase()));
  const pairs = inPairs(words.slice(start));
  if (flags.has('nx') && flags.has('xx')) fail('ERR XX and NX options at the same time are not compatible');
  if (['gt', 'lt', 'nx'].filter((flag) => flags.has(flag)).length > 1)
    fail('ERR GT, LT, and/or NX options at the same time are not compatible');
  if (flags.has('incr') && pairs.length > 1) fail('ERR INCR option supports a single increment-element pair');
  return { flags, entries: pairs.map(([score, member]) => ({ member, score: parseDouble(score) })) };
}

function add(draft: Draft, key: string, words: readonly string[]): Reply {
  const { flags, entries } = parseAdd(words);
  const sorted = sortedAt(draft, key);
  const { size } = sorted;
  let changed = 0;
  let newScore: Reply = null;
  for (const { member, score: given } of entries) {
    const current = sorted.scoreOf(member);
    if (flags.has(current === undefined ? 'xx' : 'nx')) continue;
    const score = flags.has('incr') && current !== undefined ? current + given : given;
    if (Number.isNaN(score)) fail('ERR resulting score is not a number (NaN)');
    if (current !== undefined && (flags.has('gt') ? score <= current : flags.has('lt') && score >= current)) continue;
    newScore = double(score);
    if (score === current) continue;
    // Redis stores -0 as 0.
    sorted.set(member, score + 0);
    changed += 1;
  }
  if (changed > 0) draft.save(key, sorted);
  return flags.has('incr') ? newScore : flags.has('ch') ? changed : sorted.size - size;
}

interface Selection {
  by: string | undefined;
  isReversed: boolean;
  hasScores: boolean;
  offset: number;
  /** Negative for all. */
  count: number;
}

/** A command that implies the kind of range takes no `BYSCORE`, `BYLEX` or `REV`. */
function parseSelection(words: readonly string[], implied: string | undefined): Selection {
  const selection = { by: implied, isReversed: false, hasScores: false, offset: 0, count: -1 };
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at]?.toLowerCase();
    if (word === 'withscores') selection.hasScores = true;
    else if (word === 'rev' && implied === undefined && !selection.isReversed) selection.isReversed = true;
    else if ((word === 'byscore' || word === 'bylex') && selection.by === undefined) selection.by = word;
    else if (word === 'limit' && at + 2 < words.length) {
      selection.offset = parseInteger(words[(at += 1)] as string);
      selection.count = parseInteger(words[(at += 1)] as string);
    } else syntaxError();
  }
  if (selection.count !== -1 && selection.by === undefined)
    fail('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (selection.hasScores && selection.by === 'bylex')
    fail('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  return selection;
}

function select(draft: Draft, [key, from, to, ...words]: Arguments, implied?: string): Reply {
  const { by, isReversed, hasScores, offset, count } = parseSelection(words, implied);
  const [min, max] = isReversed ? [to, from] : [from, to];
  const range = by === undefined ? byRank(from, to, isReversed) : (by === 'bylex' ? byMember : byScore)(min, max);
  const sorted = sortedAt(draft, key);
  let entries = sorted.entries.slice(...range(sorted));
  if (isReversed) entries.reverse();
  if (by !== undefined) entries = offset < 0 ? [] : entries.slice(offset, count < 0 ? undefined : offset + count);
  return hasScores ? { type: 'pairs', items: withScores(entries) } : entries.map(({ member }) => member);
}
