/** Answers the `command` queries, by which scripts call INFO and PUBSUB. Both only read, so a retry is harmless. */
import { argumentsOf, hasArity } from '../commands/command.ts';
import type { CommandAnswerer } from '../execution/transaction/store.ts';
import { error, ReplyError } from '../resp/reply.ts';
import { info } from './info.ts';
import { pubsubReports } from './pubsub-commands.ts';
import type { CallerContext } from './session-context.ts';

/** The result serves all connections of the caller, so it keeps no reference to the one that logs in. */
export function commandAnswererFor({
  shared,
  peer: { localAddress, takesTokens },
  seesAllKeys,
}: Omit<CallerContext, 'client'>): CommandAnswerer {
  return async (client, words) => {
    const caller = { shared, client, seesAllKeys, peer: { localAddress, takesTokens } };
    const args = argumentsOf(words);
    if (words[0] === 'info') return info(caller, args);
    const name = args[0].toLowerCase();
    const command = Object.hasOwn(pubsubReports, name) ? pubsubReports[name] : undefined;
    if (command === undefined) return error('ERR Unknown Redis command called from script');
    if (!hasArity(words, command.arity)) return error('ERR Wrong number of args calling Redis command from script');
    try {
      return await command.run(caller, argumentsOf(args));
    } catch (cause) {
      if (cause instanceof ReplyError) return error(cause.message);
      throw cause;
    }
  };
}
