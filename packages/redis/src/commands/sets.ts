/** The commands on sets. */
import type { Dictionary } from '../data/dictionary.ts';
import type { Draft } from '../data/draft.ts';
import { parseCount } from '../data/numbers.ts';
import { DECODED_ENTRY_BYTES, PAGE_BYTES } from '../data/pages.ts';
import { distinctRanks, ranksInRuns } from '../data/random-ranks.ts';
import type { Tree } from '../data/tree.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import { syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';

/** The most places of a set in pages from which SPOP takes members. It rewrites a page for each. */
const POPPED_RUNS_MAX = 100;
/** The share of a draft's reads that its pops may spend on further places. Each repeated run draws and reads anew. */
const SCATTERED_SHARE = 1 / 16;
/** What is left of that share. */
const scatterBudgets = new WeakMap<Draft, number>();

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
    const items = sample(draft, membersAt(draft, key), count);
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

function namesIn(members: Dictionary): string[] {
  return members.slice().map(([member]) => member);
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

/** Returns up to `wanted` random members. */
function sample(draft: Draft, members: Dictionary, wanted: number): string[] {
  const count = Math.min(wanted, members.size);
  if (count === 0) return [];
  const ranks = members.isSorted ? ranksInPages(draft, members.tree, count) : distinctRanks(count, members.size);
  return members.atRanks(ranks).map(([member]) => member);
}

/** Draws from as many places as the draft can afford, so that a pop fits wherever one of neighbours would. */
function ranksInPages(draft: Draft, { top, size }: Tree, count: number): number[] {
  const { resultBytesMax } = draft.host;
  checkResultBytes(DECODED_ENTRY_BYTES * count, resultBytesMax);
  // An inner page has two separators or more, which can be as long as members.
  const placeBytes = Math.max(PAGE_BYTES, (2 * top.height * top.bytes) / size);
  const budget = scatterBudgets.get(draft) ?? SCATTERED_SHARE * resultBytesMax;
  const places = Math.min(count, POPPED_RUNS_MAX, 1 + Math.floor(budget / placeBytes));
  scatterBudgets.set(draft, Math.max(0, budget - (places - 1) * placeBytes));
  return ranksInRuns(count, size, places);
}
