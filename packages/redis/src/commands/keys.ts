/** The commands on keys of any type. */
import { typeOf } from '../data/value.ts';
import { fail, OK, status } from '../resp/reply.ts';
import type { Commands } from './command.ts';
import { allKeys, noKeys, reading, writing } from './command.ts';

const remove = writing(
  -2,
  (draft, keys) => {
    const existing = [...new Set(keys)].filter((key) => draft.has(key));
    for (const key of existing) draft.delete(key);
    return existing.length;
  },
  allKeys,
);

export const keyCommands: Commands = {
  del: remove,
  unlink: remove,
  exists: reading(-2, (draft, keys) => keys.filter((key) => draft.has(key)).length, allKeys),
  keys: reading(2, (draft, [pattern]) => draft.names(pattern), noKeys),
  type: reading(2, (draft, [key]) => {
    const value = draft.value(key);
    return status(value === undefined ? 'none' : typeOf(value));
  }),
  rename: writing(
    3,
    (draft, [from, to]) => {
      const value = draft.value(from) ?? fail('ERR no such key');
      if (from === to) return OK;
      // The TTL of an overdue key is 0, so such a key ends here.
      draft.set(to, value, draft.ttlOf(from));
      draft.delete(from);
      return OK;
    },
    allKeys,
  ),
};
