/** The commands on lists. */
import type { Draft } from '../data/draft.ts';
import { parseCount, parseInteger, sliceBounds } from '../data/numbers.ts';
import { arityError, NO_ARRAY, OK } from '../resp/reply.ts';
import type { Command, Commands } from './command.ts';
import { reading, writing } from './command.ts';

const listAt = (draft: Draft, key: string): string[] => draft.get(key, 'list') ?? [];

export const listCommands: Commands = {
  lpush: push((list, items) => list.unshift(...items.reverse())),
  rpush: push((list, items) => list.push(...items)),
  lpop: pop('lpop', (list, count) => list.splice(0, count)),
  rpop: pop('rpop', (list, count) => list.splice(Math.max(0, list.length - count)).reverse()),
  llen: reading(2, (draft, [key]) => listAt(draft, key).length),
  lrange: reading(4, (draft, [key, first, last]) => rangeOf(draft, key, first, last)),
  lindex: reading(3, (draft, [key, index]) => draft.get(key, 'list')?.at(parseInteger(index)) ?? null),
  ltrim: writing(4, (draft, [key, first, last]) => {
    const kept = rangeOf(draft, key, first, last);
    if (draft.has(key)) draft.save(key, kept);
    return OK;
  }),
  lrem: writing(4, (draft, [key, given, unwanted]) => {
    const count = parseInteger(given);
    const list = listAt(draft, key);
    let left = Math.abs(count) || Infinity;
    const isKept = (item: string): boolean => item !== unwanted || (left -= 1) < 0;
    const kept = count < 0 ? list.toReversed().filter(isKept).reverse() : list.filter(isKept);
    if (kept.length < list.length) draft.save(key, kept);
    return list.length - kept.length;
  }),
};

function push(add: (list: string[], items: string[]) => void): Command {
  return writing(-3, (draft, [key, ...items]) => {
    const list = listAt(draft, key);
    add(list, items);
    draft.save(key, list);
    return list.length;
  });
}

function pop(name: string, take: (list: string[], count: number) => string[]): Command {
  return writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) arityError(name);
    const count = parseCount(rest.at(0) ?? '1');
    const list = draft.get(key, 'list');
    if (list === undefined) return rest.length > 0 ? NO_ARRAY : null;
    const items = take(list, count);
    if (items.length > 0) draft.save(key, list);
    return rest.length > 0 ? items : (items[0] ?? null);
  });
}

function rangeOf(draft: Draft, key: string, first: string, last: string): string[] {
  const indexes = [parseInteger(first), parseInteger(last)] as const;
  const list = listAt(draft, key);
  return list.slice(...sliceBounds(...indexes, list.length));
}
