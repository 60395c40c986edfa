/** The commands that name no key, and that a MULTI or a script may contain. */
import { readServerClock } from '../data/server-clock.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, status } from '../resp/reply.ts';
import type { Commands } from './command.ts';
import { noKeys, reading } from './command.ts';
import { select } from './databases.ts';

export const keylessCommands: Commands = {
  ping: reading(-1, (_, args) => (args.length > 1 ? arityError('ping') : (args.at(0) ?? status('PONG'))), noKeys),
  echo: reading(2, (_, [text]) => text, noKeys),
  select: reading(2, (_, [index]) => select(index), noKeys),
  time: reading(1, ({ clock }) => time(readServerClock(clock)), noKeys),
};

function time(nowUs: bigint): Reply {
  return [String(nowUs / 1_000_000n), String(nowUs % 1_000_000n)];
}
