/** The commands on hashes. */
import type { Dictionary } from '../data/dictionary.ts';
import type { Draft } from '../data/draft.ts';
import { addLongDoubles, parseLongDouble } from '../data/long-double.ts';
import { addInt64, parseInt64 } from '../data/numbers.ts';
import { inPairs, unpaired } from '../resp/encode-reply.ts';
import { arityError, fail, map, OK } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { collectionScan } from './scan-options.ts';

const fieldsAt = (draft: Draft, key: string): Dictionary => draft.collection(key, 'hash').fields;

export const hashCommands: Commands = {
  hset: writing(-4, (draft, args) => setFields(draft, 'hset', args)),
  hsetnx: writing(4, (draft, args) =>
    fieldsAt(draft, args[0]).lengthOf(args[1]) === undefined ? setFields(draft, 'hsetnx', args) : 0,
  ),
  hmset: writing(-4, (draft, args) => {
    setFields(draft, 'hmset', args);
    return OK;
  }),
  hget: reading(3, (draft, [key, name]) => fieldsAt(draft, key).get(name) ?? null),
  hmget: reading(-3, (draft, [key, ...names]) => {
    const fields = fieldsAt(draft, key).prefetch(names);
    return names.map((name) => fields.get(name) ?? null);
  }),
  hgetall: reading(2, (draft, [key]) => map(unpaired(fieldsAt(draft, key).slice()))),
  hdel: writing(-3, (draft, [key, ...names]) => {
    const hash = draft.collection(key, 'hash');
    hash.fields.prefetch(names);
    const removed = names.filter((name) => hash.fields.delete(name)).length;
    if (removed > 0) draft.save(key, hash);
    return removed;
  }),
  hexists: reading(3, (draft, [key, name]) => Number(fieldsAt(draft, key).lengthOf(name) !== undefined)),
  hstrlen: reading(3, (draft, [key, name]) => fieldsAt(draft, key).lengthOf(name) ?? 0),
  hlen: reading(2, (draft, [key]) => fieldsAt(draft, key).size),
  hkeys: reading(2, (draft, [key]) => Array.from(fieldsAt(draft, key).slice(), ([name]) => name)),
  hvals: reading(2, (draft, [key]) => Array.from(fieldsAt(draft, key).slice(), ([, value]) => value)),
  hincrby: writing(4, (draft, [key, name, amount]) => {
    const delta = parseInt64(amount);
    const sum = addInt64(parseInt64(fieldsAt(draft, key).get(name) ?? '0', 'ERR hash value is not an integer'), delta);
    setFields(draft, 'hincrby', [key, name, String(sum)]);
    return sum;
  }),
  hincrbyfloat: writing(4, (draft, [key, name, amount]) => {
    if (parseLongDouble(amount) === undefined) fail('ERR value is NaN or Infinity');
    const sum = addLongDoubles(fieldsAt(draft, key).get(name) ?? '0', amount, 'ERR hash value is not a float');
    setFields(draft, 'hincrbyfloat', [key, name, sum]);
    return sum;
  }),
  hscan: collectionScan(
    'hash',
    ({ fields }) => fields,
    (entry) => entry,
  ),
};

/** Returns the number of new fields. */
function setFields(draft: Draft, command: string, [key, ...items]: Arguments): number {
  if (items.length % 2 !== 0) arityError(command);
  const [hash, pairs] = [draft.collection(key, 'hash'), inPairs(items)];
  const { size } = hash.fields.prefetch(pairs.map(([name]) => name));
  for (const [name, value] of pairs) hash.fields.set(name, value);
  draft.save(key, hash);
  return hash.fields.size - size;
}
