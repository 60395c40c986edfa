/** The commands on sets. */
import { randomInt } from 'node:crypto';
import type { Dictionary } from '../data/dictionary.ts';
import type { Draft } from '../data/draft.ts';
import { parseCount } from '../data/numbers.ts';
import { syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';

const membersAt = (draft: Draft, key: string): Dictionary => draft.collection(key, 'set').fields;

export const setCommands: Commands = {
  sadd: writing(-3, (draft, [key, ...members]) => add(draft, key, members)),
  srem: writing(-3, (draft, [key, ...members]) => remove(draft, key, members)),
  sismember: reading(3, (draft, [key, member]) => Number(membersAt(draft, key).get(member) !== undefined)),
  smismember: reading(-3, (draft, [key, ...asked]) => {
    const members = membersAt(draft, key).prefetch(asked);
    return asked.map((member) => Number(members.get(member) !== undefined));
  }),
  smembers: reading(2, (draft, [key]) => ({ type: 'set', items: namesIn(membersAt(draft, key)) })),
  scard: reading(2, (draft, [key]) => membersAt(draft, key).size),
  spop: writing(-2, (draft, [key, ...rest]) => {
    if (rest.length > 1) syntaxError();
    const count = parseCount(rest.at(0) ?? '1');
    const items = sample(membersAt(draft, key), count);
    remove(draft, key, items);
    return rest.length > 0 ? { type: 'set', items } : (items[0] ?? null);
  }),
  smove: writing(4, move, (args) => args.slice(0, 2)),
  sscan: collectionScan(
    'set',
    ({ fields }) => fields,
    ([member]) => [member],
  ),
};

function namesIn(members: Dictionary, start?: number, end?: number): string[] {
  return members.slice(start, end).map(([member]) => member);
}

function add(draft: Draft, key: string, members: readonly string[]): number {
  const set = draft.collection(key, 'set');
  const { size } = set.fields.prefetch(members);
  for (const member of members) if (set.fields.get(member) === undefined) set.fields.set(member, '');
  if (set.fields.size > size) draft.save(key, set);
  return set.fields.size - size;
}

function move(draft: Draft, [from, to, member]: Arguments): number {
  const source = draft.get(from, 'set');
  if (source === undefined) return 0;
  const target = draft.get(to, 'set');
  if (source.fields.get(member) === undefined) return 0;
  if (source !== target) {
    add(draft, to, [member]);
    remove(draft, from, [member]);
  }
  return 1;
}

function remove(draft: Draft, key: string, members: readonly string[]): number {
  const set = draft.collection(key, 'set');
  set.fields.prefetch(members);
  const removed = members.filter((member) => set.fields.delete(member)).length;
  if (removed > 0) draft.save(key, set);
  return removed;
}

/** Returns up to `wanted` random members. In a set in pages they are neighbours, so that a pop changes few pages. */
function sample(members: Dictionary, wanted: number): string[] {
  const { size } = members;
  const count = Math.min(wanted, size);
  if (count === 0) return [];
  if (members.isSorted) {
    const start = randomInt(size);
    return [...namesIn(members, start, Math.min(size, start + count)), ...namesIn(members, 0, start + count - size)];
  }
  const names = namesIn(members);
  for (let at = 0; at < count; at += 1) {
    const other = randomInt(at, size);
    [names[at], names[other]] = [names[other] as string, names[at] as string];
  }
  return names.slice(0, count);
}
