/** The commands on sorted sets. */
import type { Draft } from '../data/draft.ts';
import { parseCount, parseDouble, parseInteger } from '../data/numbers.ts';
import type { Scored, SortedSet } from '../data/sorted-set.ts';
import { decodeScore, encodeScore } from '../data/sorted-set.ts';
import { inPairs, unpaired } from '../resp/encode-reply.ts';
import { formatDouble } from '../resp/format-double.ts';
import type { Reply } from '../resp/reply.ts';
import { double, fail, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { argumentsOf, reading, writing } from './command.ts';
import type { Pop } from './pops.ts';
import { blockingMultiPop, blockingPop, multiPop } from './pops.ts';
import { collectionScan } from './scan-options.ts';
import type { Range } from './sorted-ranges.ts';
import { byMember, byRank, byScore, sliceOf } from './sorted-ranges.ts';
import { expectResult, extentOfPart, storeResult } from './store-result.ts';

const sortedAt = (draft: Draft, key: string): SortedSet => draft.collection(key, 'zset');
const pops = {
  min: (draft, key, count) => inPairs(withScores(remove(draft, key, () => [0, count]))),
  max: (draft, key, count) =>
    inPairs(withScores(remove(draft, key, ({ size }) => [Math.max(0, size - count), size]).reverse())),
} satisfies Record<string, Pop>;

export const sortedSetCommands: Commands = {
  zadd: writing(-4, (draft, [key, ...words]) => addScored(draft, key, parseAdd(words))),
  zrem: writing(-3, (draft, [key, ...members]) => removeMembers(draft, key, members)),
  zscore: reading(3, (draft, [key, member]) => scoreReply(sortedAt(draft, key), member)),
  zmscore: reading(-3, (draft, [key, ...members]) => {
    const sorted = sortedAt(draft, key);
    sorted.scores.prefetch(members);
    return members.map((member) => scoreReply(sorted, member));
  }),
  zcard: reading(2, (draft, [key]) => sortedAt(draft, key).size),
  zcount: reading(4, (draft, [key, min, max]) => countIn(byScore(min, max), draft, key)),
  zlexcount: reading(4, (draft, [key, min, max]) => countIn(byMember(min, max), draft, key)),
  zincrby: writing(4, (draft, [key, ...words]) => addScored(draft, key, parseAdd(['incr', ...words]))),
  zrank: reading(3, (draft, [key, member]) => sortedAt(draft, key).rankOf(member) ?? null),
  zrevrank: reading(3, (draft, [key, member]) => {
    const sorted = sortedAt(draft, key);
    const rank = sorted.rankOf(member);
    return rank === undefined ? null : sorted.size - 1 - rank;
  }),
  zrange: reading(-4, (draft, args) => select(draft, args)),
  zrangestore: writing(-5, storeRange, (args) => args.slice(0, 2)),
  zrevrange: reading(-4, (draft, args) => select(draft, args, 'byrank', true)),
  zrangebyscore: reading(-4, (draft, args) => select(draft, args, 'byscore')),
  zrevrangebyscore: reading(-4, (draft, args) => select(draft, args, 'byscore', true)),
  zrangebylex: reading(-4, (draft, args) => select(draft, args, 'bylex')),
  zrevrangebylex: reading(-4, (draft, args) => select(draft, args, 'bylex', true)),
  zremrangebyscore: writing(4, (draft, [key, min, max]) => removeRange(draft, key, byScore(min, max))),
  zremrangebyrank: writing(4, (draft, [key, first, last]) => removeRange(draft, key, byRank(first, last))),
  zremrangebylex: writing(4, (draft, [key, min, max]) => removeRange(draft, key, byMember(min, max))),
  zpopmin: pop(pops.min),
  zpopmax: pop(pops.max),
  zmpop: multiPop(pops),
  bzpopmin: blockingPop('zset', pops.min),
  bzpopmax: blockingPop('zset', pops.max),
  bzmpop: blockingMultiPop('zset', pops),
  zscan: collectionScan(
    'zset',
    ({ scores }) => scores,
    ([member, score]) => [member, scannedScore(decodeScore(score))],
    (sorted) => sorted.slice().map(({ member, score }) => [member, encodeScore(score)]),
  ),
};

function scoreReply(sorted: SortedSet, member: string): Reply {
  const score = sorted.scoreOf(member);
  return score === undefined ? null : double(score);
}

function countIn(range: Range, draft: Draft, key: string): number {
  const [start, end] = range.ranksIn(sortedAt(draft, key));
  return end - start;
}

function pop(take: Pop): Command {
  return writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) syntaxError();
    const items = take(draft, key, parseCount(rest.at(0) ?? '1')).flat();
    return rest.length > 0 ? { type: 'pairs', items } : items;
  });
}

/** Redis keeps a whole score of a small set as an integer, and only a scan shows that. */
function scannedScore(score: number): string {
  return Number.isInteger(score) && Math.abs(score) <= 2 ** 62 ? String(BigInt(score)) : formatDouble(score);
}

function withScores(entries: readonly Scored[]): Reply[] {
  return unpaired<Reply>(entries.map(({ member, score }) => [member, double(score)]));
}

function removeMembers(draft: Draft, key: string, members: readonly string[]): number {
  const sorted = sortedAt(draft, key);
  sorted.prefetch(members.map((member) => ({ member })));
  const removed = members.filter((member) => sorted.delete(member)).length;
  if (removed > 0) draft.save(key, sorted);
  return removed;
}

function removeRange(draft: Draft, key: string, { ranksIn, isByName }: Range): number {
  if (isByName !== true) return remove(draft, key, ranksIn).length;
  const sorted = sortedAt(draft, key);
  const members = sorted.sliceByName(...ranksIn(sorted)).map(({ member }) => member);
  return removeMembers(draft, key, members);
}

function remove(draft: Draft, key: string, ranksIn: Range['ranksIn']): Scored[] {
  const sorted = sortedAt(draft, key);
  const removed = sorted.deleteRanks(...ranksIn(sorted));
  if (removed.length > 0) draft.save(key, sorted);
  return removed;
}

interface Addition {
  /** ZADD's options, in lower case. */
  readonly flags: ReadonlySet<string>;
  readonly entries: readonly Scored[];
}

function parseAdd(words: readonly string[]): Addition {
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

export function addScored(draft: Draft, key: string, { flags, entries }: Addition): Reply {
  const sorted = sortedAt(draft, key);
  const { size } = sorted;
  sorted.prefetch(entries);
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
    sorted.set(member, score);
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
function parseSelection(
  words: readonly string[],
  implied: string | undefined,
  isReversed: boolean,
  takesScores = true,
): Selection {
  const selection = { by: implied, isReversed, hasScores: false, offset: 0, count: -1 };
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at]?.toLowerCase();
    if (word === 'withscores' && takesScores) selection.hasScores = true;
    else if (word === 'rev' && implied === undefined && !selection.isReversed) selection.isReversed = true;
    else if ((word === 'byscore' || word === 'bylex') && selection.by === undefined) selection.by = word;
    else if (word === 'limit' && at + 2 < words.length) {
      selection.offset = parseInteger(words[at + 1] as string);
      selection.count = parseInteger(words[at + 2] as string);
      at += 2;
    } else syntaxError();
  }
  if (selection.count !== -1 && (selection.by ?? 'byrank') === 'byrank')
    fail('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (selection.hasScores && selection.by === 'bylex')
    fail('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  return selection;
}

export function rangeReply(entries: readonly Scored[], hasScores: boolean): Reply {
  return hasScores ? { type: 'pairs', items: withScores(entries) } : entries.map(({ member }) => member);
}

function select(draft: Draft, args: Arguments, implied?: string, reverses = false): Reply {
  const selection = parseSelection(args.slice(3), implied, reverses);
  const { sorted, range, start, end } = selectedPart(draft, args, selection);
  const entries = sliceOf(sorted, range, start, end);
  return rangeReply(selection.isReversed ? entries.reverse() : entries, selection.hasScores);
}

function storeRange(draft: Draft, args: Arguments): Reply {
  const selection = parseSelection(args.slice(4), undefined, false, false);
  const { sorted, range, start, end } = selectedPart(draft, argumentsOf(args), selection);
  expectResult(draft, 'zset', extentOfPart(sorted, end - start));
  return storeResult(draft, args[0], 'zset', sliceOf(sorted, range, start, end));
}

/** The members of a sorted set from rank `start` up to `end`, in the order of the range. */
interface Part {
  readonly sorted: SortedSet;
  readonly range: Range;
  readonly start: number;
  readonly end: number;
}

function selectedPart(draft: Draft, [key, from, to]: Arguments, selection: Selection): Part {
  const { by = 'byrank', isReversed, offset, count } = selection;
  const [min, max] = isReversed ? [to, from] : [from, to];
  const range = by === 'byrank' ? byRank(from, to, isReversed) : (by === 'bylex' ? byMember : byScore)(min, max);
  const sorted = sortedAt(draft, key);
  const [start, end] = range.ranksIn(sorted);
  const skipped = by === 'byrank' ? 0 : offset < 0 ? end - start : Math.min(offset, end - start);
  const length = Math.min(end - start - skipped, count < 0 ? Infinity : count);
  const first = isReversed ? end - skipped - length : start + skipped;
  return { sorted, range, start: first, end: first + length };
}
