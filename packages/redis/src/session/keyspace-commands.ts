/** The commands on all keys. They go through the partitions page by page, and are not atomic. */
import { randomInt } from 'node:crypto';
import type { Arguments } from '../commands/command.ts';
import { INVALID_CURSOR, parseCursor, parseScanOptions } from '../commands/scan-options.ts';
import { Glob } from '../data/glob.ts';
import { decodeValue, typeOf } from '../data/value.ts';
import { ARGUMENT_BYTES, KEY_BYTES_MAX } from '../limits.ts';
import { checkResultBytes } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, OK, syntaxError, toBytes } from '../resp/reply.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import type { Session } from './session.ts';

const SCAN_KEYS_MAX = 10_000;
/** Below 2^53, because some clients make a cursor a number. Random, so that a cursor of another node is unknown here. */
const CURSOR_END = 2 ** 48;

const flush: SessionCommand = {
  arity: -1,
  writes: true,
  run: async ({ client }, args) => {
    if (!/^(?:a?sync)?$/i.test(args.join(' ')) || args.includes('')) syntaxError();
    await client.deletePrefix('', { all: true });
    return OK;
  },
};

export const keyspaceCommands: SessionCommands = {
  scan: { arity: -2, run: scan },
  keys: { arity: 2, run: keys },
  dbsize: { arity: 1, run: ({ client }) => client.count() },
  flushdb: flush,
  flushall: flush,
};

/** A token that is limited to prefixes may use the patterns that begin with one. */
function prefixOf({ prefix }: Glob): Buffer {
  return toBytes(prefix.slice(0, KEY_BYTES_MAX));
}

async function keys({ client }: Session, [pattern]: Arguments): Promise<Reply> {
  const glob = new Glob(pattern);
  const names: string[] = [];
  let bytes = 0;
  for await (const { key } of client.keys({ prefix: prefixOf(glob) })) {
    const name = fromBytes(key);
    if (!glob.matches(name)) continue;
    checkResultBytes((bytes += ARGUMENT_BYTES + name.length));
    names.push(name);
  }
  return names;
}

async function scan({ client, shared, callerId }: Session, [given, ...words]: Arguments): Promise<Reply> {
  const cursor = parseCursor(given);
  const { glob, count, type } = parseScanOptions(words, true);
  const after = cursor === 0 ? undefined : (shared.cursors.get(`${callerId} ${cursor}`) ?? fail(INVALID_CURSOR));
  const limit = Math.min(count, SCAN_KEYS_MAX);
  const options = { prefix: prefixOf(glob), limit, cursor: after === undefined ? undefined : toBytes(after) };
  const names: string[] = [];
  let [seen, name] = [0, ''];
  for await (const entry of type === undefined ? client.keys(options) : client.scan(options)) {
    [seen, name] = [seen + 1, fromBytes(entry.key)];
    const found = 'value' in entry ? typeOf(decodeValue(fromBytes(entry.value as Uint8Array))) : undefined;
    if (found === type && glob.matches(name)) names.push(name);
  }
  if (seen < limit) return ['0', names];
  const next = randomInt(1, CURSOR_END);
  shared.cursors.set(`${callerId} ${next}`, name);
  return [String(next), names];
}
