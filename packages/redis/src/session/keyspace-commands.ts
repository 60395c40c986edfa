/** The commands on all keys. They go through the partitions page by page, and are not atomic. */
import { hiddenKinds } from '@kvorum/common/internal';
import { databasePrefix } from '../data/names.ts';
import { failAfterDeleting } from '../execution/failures.ts';
import { RETRY_MS_MAX } from '../limits.ts';
import { fail, OK, syntaxError, toBytes } from '../resp/reply.ts';
import { scanKeys } from './scan.ts';
import type { SessionCommand, SessionCommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

const FLUSH_REFUSED =
  "NOPERM FLUSHALL, and FLUSHDB in database 0, would also delete the keys of Kvorum's own clients; keep caches in " +
  'another database, or allow these commands with --redis-allow-flush (for open(), with redisAllowFlush: true)';

export const keyspaceCommands: SessionCommands = {
  scan: {
    arity: -2,
    run: async (session, args) => {
      const prefix = databasePrefix(session.database);
      const { budget, account } = session.store;
      return session.list('scan', () =>
        budget.run(account, performance.now() + RETRY_MS_MAX, (hold) => scanKeys(session, prefix, args, hold)),
      );
    },
  },
  dbsize: {
    arity: 1,
    run: (session) =>
      session.list('dbsize', () => session.client.count({ prefix: toBytes(databasePrefix(session.database)) })),
  },
  flushdb: flushing(({ database }) => [databasePrefix(database)]),
  flushall: flushing(() => [databasePrefix(0), hiddenKinds.named]),
};

function flushing(prefixesOf: (session: SessionContext) => string[]): SessionCommand {
  const run: SessionCommand['run'] = async (session, args) => {
    if (!/^(?:a?sync)?$/i.test(args.join(' ')) || args.includes('')) syntaxError();
    const { client, shared } = session;
    const prefixes = prefixesOf(session);
    if (prefixes.includes(databasePrefix(0)) && shared.refusesFlush()) fail(FLUSH_REFUSED);
    let deleted = 0;
    try {
      for (const prefix of prefixes) deleted += (await client.deletePrefix(toBytes(prefix), { all: true })).deleted;
    } catch (cause) {
      failAfterDeleting(deleted, cause);
    }
    return OK;
  };
  return { arity: -1, writes: true, run };
}
