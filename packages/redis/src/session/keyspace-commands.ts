/** The commands on all keys. They go through the partitions page by page, and are not atomic. */
import { hiddenKinds } from '@kvorum/common/internal';
import type { Arguments } from '../commands/command.ts';
import { INVALID_CURSOR, parseCursor, parseScanOptions } from '../commands/scan-options.ts';
import { cursorOf } from '../data/cursor.ts';
import { requireFinalized } from '../data/draft-host.ts';
import { databasePrefix } from '../data/names.ts';
import { storedTypeOf } from '../data/value.ts';
import type { Hold } from '../execution/read-budget.ts';
import { listedPrefix } from '../execution/store.ts';
import { ARGUMENT_BYTES, KEY_BYTES_MAX, LISTING_BYTES, RETRY_MS_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, OK, syntaxError, toBytes } from '../resp/reply.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import type { Session } from './session.ts';

const SCAN_KEYS_MAX = 10_000;

export const keyspaceCommands: SessionCommands = {
  scan: {
    arity: -2,
    run: (session, args) => {
      const { budget, account } = session.store;
      return session.list('scan', () =>
        budget.run(account, performance.now() + RETRY_MS_MAX, (hold) => scan(session, args, hold)),
      );
    },
  },
  dbsize: {
    arity: 1,
    run: (session) =>
      session.list('dbsize', async () => session.client.count({ prefix: toBytes(await prefixOf(session)) })),
  },
  flushdb: flushing(async (session) => [await prefixOf(session)]),
  flushall: flushing(() => Promise.resolve(['', hiddenKinds.named])),
};

/** The prefix of the selected database. */
async function prefixOf({ database, shared }: Session): Promise<string> {
  if (database > 0) requireFinalized(await shared.services.cluster.ready(), 'a database other than 0');
  return databasePrefix(database);
}

function flushing(prefixesOf: (session: Session) => Promise<string[]>): SessionCommand {
  const run: SessionCommand['run'] = async (session, args) => {
    if (!/^(?:a?sync)?$/i.test(args.join(' ')) || args.includes('')) syntaxError();
    const { client } = session;
    for (const prefix of await prefixesOf(session)) await client.deletePrefix(toBytes(prefix), { all: true });
    return OK;
  };
  return { arity: -1, writes: true, run };
}

async function scan(session: Session, [given, ...words]: Arguments, hold: Hold): Promise<Reply> {
  const { client, database } = session;
  const { cursors } = session.shared.services;
  const cursor = String(parseCursor(given));
  const { glob, count, type } = parseScanOptions(words, true);
  const prefix = await prefixOf(session);
  const after = cursor === '0' ? undefined : ((await cursors.find(cursor)) ?? '');
  if (after !== undefined && cursorOf(prefix, after) !== cursor) fail(INVALID_CURSOR);
  const limit = Math.min(count, SCAN_KEYS_MAX);
  const options = { prefix: listedPrefix(database, glob), limit, cursor: after && toBytes(prefix + after) };
  const names: string[] = [];
  let [seen, bytes, name] = [0, 0, ''];
  hold(type === undefined ? Math.min(limit * KEY_BYTES_MAX, LISTING_BYTES) : LISTING_BYTES);
  for await (const entry of type === undefined ? client.keys(options) : client.scan(options)) {
    [seen, name] = [seen + 1, fromBytes(entry.key).slice(prefix.length)];
    const found = 'value' in entry ? storedTypeOf(fromBytes(entry.value as Uint8Array)) : undefined;
    if (found !== type || !glob.matches(name)) continue;
    names.push(name);
    if ((bytes += ARGUMENT_BYTES + name.length) >= LISTING_BYTES) break;
  }
  if (seen < limit && bytes < LISTING_BYTES) return ['0', names];
  const next = cursorOf(prefix, name);
  await cursors.save([[next, name]]);
  return [next, names];
}
