/** The commands that name no key, and that a MULTI or a script may contain. */
import type { Draft } from '../data/draft.ts';
import type { ChannelKind } from '../data/names.ts';
import { receiversQuery } from '../data/names.ts';
import { parseInt64 } from '../data/numbers.ts';
import { readServerClock } from '../data/server-clock.ts';
import { NAME_BYTES_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, OK, status } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { noKeys, reading, writing } from './command.ts';
import { parseDatabase } from './databases.ts';

export const keylessCommands: Commands = {
  ping: reading(-1, (_, args) => (args.length > 1 ? arityError('ping') : (args.at(0) ?? status('PONG'))), noKeys),
  echo: reading(2, (_, [text]) => text, noKeys),
  select: reading(2, select, noKeys),
  time: reading(1, ({ host }) => time(readServerClock(host.clock)), noKeys),
  wait: reading(3, countReplicas, noKeys),
};

export const publishCommands: Commands = { publish: publishing('channel'), spublish: publishing('shard') };

function publishing(kind: ChannelKind): Command {
  const runWithoutReply = (draft: Draft, [channel, message]: Arguments): null => {
    draft.publish(kind, channel, message);
    return null;
  };
  const run = (draft: Draft, args: Arguments): Reply => {
    runWithoutReply(draft, args);
    return draft.countReceivers(kind, args[0]);
  };
  return {
    ...writing(3, run, noKeys),
    runWithoutReply,
    queries: ([channel]) => (channel.length > NAME_BYTES_MAX ? [] : [receiversQuery(kind, channel)]),
  };
}

function select(draft: Draft, [index]: Arguments): Reply {
  draft.database = parseDatabase(index);
  return OK;
}

/**
 * WAIT. A write is acknowledged only when a quorum has stored it, and the gateway never hears from the other replicas,
 * so waiting would not raise the count. As in Redis, the count leaves out the primary's copy.
 */
function countReplicas({ host }: Draft, [wanted, timeout]: Arguments): Reply {
  parseInt64(wanted);
  const timeoutMs = parseInt64(timeout, 'ERR timeout is not an integer or out of range');
  if (timeoutMs < 0n) fail('ERR timeout is negative');
  return (host.layout.quorum ?? 1) - 1;
}

function time(nowUs: bigint): Reply {
  return [String(nowUs / 1_000_000n), String(nowUs % 1_000_000n)];
}
