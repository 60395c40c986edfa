/** The commands on lists. */
import type { Draft } from '../data/draft.ts';
import { parseCount, parseInteger, sliceBounds } from '../data/numbers.ts';
import type { Entry, Tree } from '../data/tree.ts';
import { lengthOfValue } from '../data/tree.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, NO_ARRAY, OK, syntaxError } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import type { Pop } from './pops.ts';
import { blockingMultiPop, blockingPop, multiPop, parseTimeout } from './pops.ts';

type End = 'left' | 'right';

/** The number of elements that a search reads first. Each further read takes four times as many. */
const SEARCHED_MIN = 64;
const SEARCHED_MAX = 16_384;

const RANK_IS_ZERO =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

const entriesAt = (draft: Draft, key: string): Tree => draft.collection(key, 'list').entries;
const twoKeys: Command['keys'] = (args) => args.slice(0, 2);
const pops = {
  left: (draft, key, count) => take(draft, key, 'left', count),
  right: (draft, key, count) => take(draft, key, 'right', count),
} satisfies Record<End, Pop>;

export const listCommands: Commands = {
  lpush: writing(-3, (draft, [key, ...items]) => push(draft, key, 'left', items)),
  rpush: writing(-3, (draft, [key, ...items]) => push(draft, key, 'right', items)),
  lpushx: writing(-3, (draft, [key, ...items]) => (draft.has(key) ? push(draft, key, 'left', items) : 0)),
  rpushx: writing(-3, (draft, [key, ...items]) => (draft.has(key) ? push(draft, key, 'right', items) : 0)),
  lpop: pop('lpop', 'left'),
  rpop: pop('rpop', 'right'),
  lmpop: multiPop(pops),
  blpop: blockingPop('list', pops.left),
  brpop: blockingPop('list', pops.right),
  blmpop: blockingMultiPop('list', pops),
  rpoplpush: writing(3, (draft, [from, to]) => move(draft, from, to, ['right', 'left']), twoKeys),
  lmove: writing(5, (draft, args) => move(draft, args[0], args[1], parseEnds(args)), twoKeys),
  brpoplpush: blockingMove(4, () => ['right', 'left']),
  blmove: blockingMove(6, parseEnds),
  llen: reading(2, (draft, [key]) => entriesAt(draft, key).size),
  lrange: reading(4, (draft, [key, first, last]) => {
    const indexes = [parseInteger(first), parseInteger(last)] as const;
    const entries = entriesAt(draft, key);
    return itemsIn(entries, ...sliceBounds(...indexes, entries.size));
  }),
  lindex: reading(3, (draft, [key, index]) => {
    const entries = draft.get(key, 'list')?.entries;
    const rank = entries && rankAt(entries, index);
    return entries === undefined || rank === undefined ? null : (itemsIn(entries, rank, rank + 1)[0] as string);
  }),
  lset: writing(4, (draft, [key, index, item]) => {
    const list = draft.get(key, 'list') ?? fail('ERR no such key');
    list.entries.insert(rankAt(list.entries, index) ?? fail('ERR index out of range'), [['', item]], true);
    draft.save(key, list);
    return OK;
  }),
  linsert: writing(5, (draft, [key, side, pivot, item]) => {
    if (!/^(?:before|after)$/i.test(side)) syntaxError();
    const list = draft.get(key, 'list');
    if (list === undefined) return 0;
    const [rank] = search(list.entries, pivot, 'left', 1);
    if (rank === undefined) return -1;
    list.entries.insert(rank + Number(side.toLowerCase() === 'after'), [['', item as string]]);
    draft.save(key, list);
    return list.entries.size;
  }),
  lpos: reading(-3, position),
  ltrim: writing(4, (draft, [key, first, last]) => {
    const indexes = [parseInteger(first), parseInteger(last)] as const;
    const list = draft.get(key, 'list');
    if (list === undefined) return OK;
    const [start, end] = sliceBounds(...indexes, list.entries.size);
    list.entries.deleteRanks(end, list.entries.size);
    list.entries.deleteRanks(0, start);
    draft.save(key, list);
    return OK;
  }),
  lrem: writing(4, (draft, [key, given, unwanted]) => {
    const count = parseInteger(given);
    const list = draft.collection(key, 'list');
    const ranks = search(list.entries, unwanted, count < 0 ? 'right' : 'left', Math.abs(count) || Infinity);
    for (const rank of ranks.sort((a, b) => b - a)) list.entries.deleteRanks(rank, rank + 1);
    if (ranks.length > 0) draft.save(key, list);
    return ranks.length;
  }),
};

function itemsIn(entries: Tree, start: number, end: number): string[] {
  return entries.slice(start, end).map(([, item]) => item);
}

/** Returns the rank of a list index; undefined for an index outside the list. */
function rankAt({ size }: Tree, given: string): number | undefined {
  const index = parseInteger(given);
  return index >= size || index < -size ? undefined : (index + size) % size;
}

function push(draft: Draft, key: string, end: End, items: readonly string[]): number {
  const list = draft.collection(key, 'list');
  const added = items.map((item): Entry => ['', item]);
  list.entries.insert(end === 'left' ? 0 : list.entries.size, end === 'left' ? added.reverse() : added);
  draft.save(key, list);
  return list.entries.size;
}

function take(draft: Draft, key: string, end: End, wanted: number): string[] {
  const list = draft.collection(key, 'list');
  const count = Math.min(wanted, list.entries.size);
  const start = end === 'left' ? 0 : list.entries.size - count;
  const items = itemsIn(list.entries, start, start + count);
  list.entries.deleteRanks(start, start + count);
  if (count > 0) draft.save(key, list);
  return end === 'left' ? items : items.reverse();
}

function pop(name: string, end: End): Command {
  return writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) arityError(name);
    const count = parseCount(rest.at(0) ?? '1');
    if (draft.get(key, 'list') === undefined) return rest.length > 0 ? NO_ARRAY : null;
    const items = take(draft, key, end, count);
    return rest.length > 0 ? items : (items[0] ?? null);
  });
}

function parseEnds(args: Arguments): [End, End] {
  const ends = args.slice(2, 4).map((word) => word.toLowerCase());
  return ends.every((end) => end === 'left' || end === 'right') ? (ends as [End, End]) : syntaxError();
}

function move(draft: Draft, from: string, to: string, [source, target]: [End, End]): Reply {
  const entries = draft.isSkipped(from, 'list') ? undefined : draft.get(from, 'list')?.entries;
  if (entries === undefined) return null;
  draft.get(to, 'list');
  const rank = source === 'left' ? 0 : entries.size - 1;
  const items = itemsIn(entries, rank, rank + 1);
  // The push comes first, so that a list of one element keeps its TTL when it is rotated.
  push(draft, to, target, items);
  take(draft, from, source, 1);
  return items[0] as string;
}

function blockingMove(arity: number, endsOf: (args: Arguments) => [End, End]): Command {
  const wait = (args: Arguments) => {
    endsOf(args);
    return { type: 'list', names: [args[0]], timeoutMs: parseTimeout(args.at(-1) ?? '') } as const;
  };
  return { ...writing(arity, (draft, args) => move(draft, wait(args).names[0], args[1], endsOf(args)), twoKeys), wait };
}

/** The ranks of the first `countMax` occurrences, among the `lengthMax` elements at an end. */
function search(entries: Tree, wanted: string, from: End, countMax: number, lengthMax = Infinity): number[] {
  const { size } = entries;
  const length = Math.min(size, lengthMax);
  const ranks: number[] = [];
  const isWanted = (entry: Entry): boolean => lengthOfValue(entry) === wanted.length && entry[1] === wanted;
  const stepMax = Math.min(SEARCHED_MAX, Math.ceil((size * SEARCHED_MAX * SEARCHED_MIN) / entries.top.bytes));
  for (let [done, step] = [0, SEARCHED_MIN]; done < length && ranks.length < countMax; step *= 4) {
    const count = Math.min(step, stepMax, length - done);
    const start = from === 'left' ? done : size - done - count;
    const found: number[] = [];
    entries.slice(start, start + count).forEach((entry, at) => isWanted(entry) && found.push(start + at));
    ranks.push(...(from === 'left' ? found : found.reverse()));
    done += count;
  }
  return ranks.slice(0, countMax);
}

function position(draft: Draft, [key, item, ...words]: Arguments): Reply {
  const options: { rank: number; count?: number; maxlen: number } = { rank: 1, maxlen: 0 };
  for (let at = 0; at < words.length; at += 2) {
    const [name, value] = [words[at]?.toLowerCase(), words[at + 1] ?? syntaxError()];
    if (name === 'rank') options.rank = parseInteger(value) || fail(RANK_IS_ZERO);
    else if (name === 'count' || name === 'maxlen') {
      const problem = `ERR ${name.toUpperCase()} can't be negative`;
      options[name] = parseInteger(value, problem);
      if (options[name] < 0) fail(problem);
    } else syntaxError();
  }
  const { rank, count, maxlen } = options;
  const skipped = Math.abs(rank) - 1;
  const countMax = skipped + (count === 0 ? Infinity : (count ?? 1));
  const ranks = search(entriesAt(draft, key), item, rank < 0 ? 'right' : 'left', countMax, maxlen || Infinity);
  return count === undefined ? (ranks[skipped] ?? null) : ranks.slice(skipped);
}
