/** The commands that name no key, and that a MULTI or a script may contain. */
import type { Draft } from '../data/draft.ts';
import { queryOf } from '../data/names.ts';
import { readServerClock } from '../data/server-clock.ts';
import { NAME_BYTES_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, OK, status } from '../resp/reply.ts';
import type { Arguments, Command, Commands } from './command.ts';
import { noKeys, reading, writing } from './command.ts';
import { parseDatabase } from './databases.ts';

export const keylessCommands: Commands = {
  ping: reading(-1, (_, args) => (args.length > 1 ? arityError('ping') : (args.at(0) ?? status('PONG'))), noKeys),
  echo: reading(2, (_, [text]) => text, noKeys),
  select: reading(2, select, noKeys),
  time: reading(1, ({ host }) => time(readServerClock(host.clock)), noKeys),
};

export const publish: Command = {
  ...writing(3, (draft, [channel, message]) => draft.publish(channel, message), noKeys),
  queries: ([channel]) => (channel.length > NAME_BYTES_MAX ? [] : [queryOf('receivers', channel)]),
};

function select(draft: Draft, [index]: Arguments): Reply {
  draft.database = parseDatabase(index);
  return OK;
}

function time(nowUs: bigint): Reply {
  return [String(nowUs / 1_000_000n), String(nowUs % 1_000_000n)];
}
