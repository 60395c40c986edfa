/** The commands on keys of any type. */
import type { Draft } from '../data/draft.ts';
import { LongText } from '../data/long-text.ts';
import { parseInteger } from '../data/numbers.ts';
import { treesOfStream } from '../data/stream.ts';
import type { Value } from '../data/value.ts';
import { decodeValue, encodeValue, typeOf } from '../data/value.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, OK, status, syntaxError } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { allKeys, noKeys, reading, unknownSubcommand, withTtl, writing } from './command.ts';
import { parseDatabase } from './databases.ts';
import { countLongBytes } from './strings.ts';

const exists = reading(-2, (draft, keys) => keys.filter((key) => draft.has(key)).length, allKeys);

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
  exists,
  // Nothing is evicted, so a key has no time of last access.
  touch: exists,
  keys: reading(2, (draft, [pattern]) => draft.names(pattern), noKeys),
  type: reading(2, (draft, [key]) => {
    const value = draft.value(key);
    return status(value === undefined ? 'none' : typeOf(value));
  }),
  rename: withTtl(writing(3, rename, allKeys)),
  renamenx: withTtl(writing(3, renameIfAbsent, allKeys)),
  copy: withTtl(writing(-3, copy, (args) => args.slice(0, 2))),
  move: withTtl(writing(3, move)),
  memory: { ...reading(-2, memoryUsage, (args) => args.slice(1, 2)), subcommands: ['usage'] },
};

function rename(draft: Draft, [from, to]: Arguments): Reply {
  const value = draft.value(from) ?? fail('ERR no such key');
  if (from === to) return OK;
  // The TTL of an overdue key is 0, so such a key ends here.
  draft.set(to, value, draft.deadlineOf(from));
  draft.delete(from);
  return OK;
}

function renameIfAbsent(draft: Draft, args: Arguments): Reply {
  if (args.every((key) => draft.has(key))) return 0;
  rename(draft, args);
  return 1;
}

function copy(draft: Draft, [from, to, ...words]: Arguments): Reply {
  const selected = draft.database;
  let [target, replaces] = [selected, false];
  for (let at = 0; at < words.length; at += 1) {
    const option = words[at]?.toLowerCase();
    if (option === 'replace') replaces = true;
    else if (option === 'db') {
      at += 1;
      target = parseDatabase(words[at] ?? syntaxError());
    } else syntaxError();
  }
  if (from === to && target === selected) fail('ERR source and destination objects are the same');
  const value = draft.value(from);
  if (value === undefined) return 0;
  const ttl = draft.deadlineOf(from);
  draft.database = target;
  try {
    if (!replaces && draft.has(to)) return 0;
    if (typeOf(value) !== 'string') draft.host.expectWork?.(0, bytesOf(value));
    // The copy must share neither entries nor pages with its source.
    const copied = value instanceof LongText ? value.slice() : decodeValue(encodeValue(value));
    if (hasLongValue(copied)) countLongBytes(draft, to, bytesOf(copied));
    draft.set(to, copied, ttl);
    return 1;
  } finally {
    draft.database = selected;
  }
}

function move(draft: Draft, [key, database]: Arguments): Reply {
  const selected = draft.database;
  const target = parseDatabase(database);
  if (target === selected) fail('ERR source and destination objects are the same');
  const value = draft.value(key);
  if (value === undefined) return 0;
  const ttl = draft.deadlineOf(key);
  draft.database = target;
  try {
    if (draft.has(key)) return 0;
    draft.set(key, value, ttl);
  } finally {
    draft.database = selected;
  }
  draft.delete(key);
  return 1;
}

function hasLongValue(value: Value): boolean {
  if (typeof value === 'string') return value.length > VALUE_BYTES_MAX;
  if (value.type === 'zset') return false;
  const entries = 'fields' in value ? value.fields : value.entries;
  return entries.slice().some(([, text]) => text.length > VALUE_BYTES_MAX);
}

/** MEMORY USAGE. A tree knows its size, so no page is read and SAMPLES has no effect. */
function memoryUsage(draft: Draft, args: Arguments): Reply {
  const [subcommand, key, ...words] = args;
  if (subcommand.toLowerCase() !== 'usage') unknownSubcommand(subcommand, 'memory');
  if (args.length < 2) arityError('memory|usage');
  for (let at = 0; at < words.length; at += 2)
    if (words[at]?.toLowerCase() !== 'samples' || parseInteger(words[at + 1] ?? syntaxError()) < 0) syntaxError();
  const value = draft.value(key);
  return value === undefined ? null : key.length + bytesOf(value);
}

function bytesOf(value: Value | LongText): number {
  if (typeof value === 'string' || value instanceof LongText) return value.length;
  if (value.type === 'zset') return value.scores.bytes + value.order.top.bytes;
  if (value.type === 'stream') return treesOfStream(value).reduce((sum, { top }) => sum + top.bytes, 0);
  return 'fields' in value ? value.fields.bytes : value.entries.top.bytes;
}
