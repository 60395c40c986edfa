/** The SCRIPT command. */
import { requestOf } from '../commands/request.ts';
import { compilingOnly } from '../commands/scripts.ts';
import type { Reply } from '../resp/reply.ts';
import { error, fail, OK } from '../resp/reply.ts';
import type { SessionCommands } from './session-command.ts';
import { withSubcommands } from './session-command.ts';
import type { SessionContext } from './session-context.ts';

export const scriptCacheCommands: SessionCommands = {
  script: withSubcommands('script', {
    load: { arity: 3, run: (session, [source]) => load(session, source) },
    exists: { arity: -3, run: exists },
    flush: {
      arity: -2,
      run: async ({ shared, client, callerId }, args) => {
        if (!/^(?:a?sync)?$/i.test(args.join(' ')) || args.includes(''))
          fail('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
        await shared.services.scripts.flush(client, callerId);
        return OK;
      },
    },
  }),
};

async function load(session: SessionContext, source: string): Promise<Reply> {
  const request = requestOf([['eval', compilingOnly(source), '0']], { protocol: 2, database: 0 });
  const [reply = ''] = await session.execute([request]);
  return reply.startsWith('-')
    ? error(reply.slice(1, -2))
    : session.shared.services.scripts.load(source, session.callerId);
}

/** SCRIPT EXISTS. One script is read at a time, because each may be large. */
async function exists({ shared }: SessionContext, shas: readonly string[]): Promise<Reply> {
  const found: number[] = [];
  for (const sha of shas) found.push((await shared.services.scripts.fetch(sha.toLowerCase())) ? 1 : 0);
  return found;
}
