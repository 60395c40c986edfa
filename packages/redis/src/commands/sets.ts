/** The commands on sets. */
import { randomInt } from 'node:crypto';
import type { Draft } from '../data/draft.ts';
import { parseCount } from '../data/numbers.ts';
import { syntaxError } from '../resp/reply.ts';
import type { Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';

const setAt = (draft: Draft, key: string): Set<string> => draft.get(key, 'set') ?? new Set<string>();

export const setCommands: Commands = {
  sadd: writing(-3, (draft, [key, ...members]) => {
    const set = setAt(draft, key);
    const { size } = set;
    for (const member of members) set.add(member);
    if (set.size > size) draft.save(key, set);
    return set.size - size;
  }),
  srem: writing(-3, (draft, [key, ...members]) => remove(draft, key, members)),
  sismember: reading(3, (draft, [key, member]) => Number(setAt(draft, key).has(member))),
  smembers: reading(2, (draft, [key]) => ({ type: 'set', items: [...setAt(draft, key)] })),
  scard: reading(2, (draft, [key]) => setAt(draft, key).size),
  spop: writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) syntaxError();
    const count = parseCount(rest.at(0) ?? '1');
    const items = sample([...setAt(draft, key)], count);
    remove(draft, key, items);
    return rest.length > 0 ? { type: 'set', items } : (items[0] ?? null);
  }),
  sscan: collectionScan('set', (set) => Array.from(set, (member) => [member] as const)),
};

function remove(draft: Draft, key: string, members: readonly string[]): number {
  const set = setAt(draft, key);
  const removed = members.filter((member) => set.delete(member)).length;
  if (removed > 0) draft.save(key, set);
  return removed;
}

/** Reorders `members`. */
function sample(members: string[], count: number): string[] {
  for (let at = 0; at < Math.min(count, members.length); at += 1) {
    const other = randomInt(at, members.length);
    [members[at], members[other]] = [members[other] as string, members[at] as string];
  }
  return members.slice(0, count);
}
