/** The commands on hashes. */
import type { Draft } from '../data/draft.ts';
import { addInt64, parseInt64 } from '../data/numbers.ts';
import { inPairs } from '../resp/encode-reply.ts';
import { arityError, map, OK } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';

const hashAt = (draft: Draft, key: string): Map<string, string> => draft.get(key, 'hash') ?? new Map<string, string>();

export const hashCommands: Commands = {
  hset: writing(-4, (draft, args) => setFields(draft, 'hset', args)),
  hsetnx: writing(4, (draft, args) => (hashAt(draft, args[0]).has(args[1]) ? 0 : setFields(draft, 'hsetnx', args))),
  hmset: writing(-4, (draft, args) => {
    setFields(draft, 'hmset', args);
    return OK;
  }),
  hget: reading(3, (draft, [key, field]) => hashAt(draft, key).get(field) ?? null),
  hmget: reading(-3, (draft, [key, ...fields]) => fields.map((field) => hashAt(draft, key).get(field) ?? null)),
  hgetall: reading(2, (draft, [key]) => map([...hashAt(draft, key)].flat())),
  hdel: writing(-3, (draft, [key, ...fields]) => {
    const hash = hashAt(draft, key);
    const removed = fields.filter((field) => hash.delete(field)).length;
    if (removed > 0) draft.save(key, hash);
    return removed;
  }),
  hexists: reading(3, (draft, [key, field]) => Number(hashAt(draft, key).has(field))),
  hlen: reading(2, (draft, [key]) => hashAt(draft, key).size),
  hkeys: reading(2, (draft, [key]) => [...hashAt(draft, key).keys()]),
  hvals: reading(2, (draft, [key]) => [...hashAt(draft, key).values()]),
  hincrby: writing(4, (draft, [key, field, amount]) => {
    const delta = parseInt64(amount);
    const hash = hashAt(draft, key);
    const sum = addInt64(parseInt64(hash.get(field) ?? '0', 'ERR hash value is not an integer'), delta);
    draft.save(key, hash.set(field, String(sum)));
    return sum;
  }),
  hscan: collectionScan('hash', (hash) => [...hash]),
};

/** Returns the number of new fields. */
function setFields(draft: Draft, name: string, [key, ...items]: Arguments): number {
  if (items.length % 2 !== 0) arityError(name);
  const hash = hashAt(draft, key);
  const { size } = hash;
  for (const [field, value] of inPairs(items)) hash.set(field, value);
  draft.save(key, hash);
  return hash.size - size;
}
