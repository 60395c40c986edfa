/** The commands that name no key, and that a MULTI or a script may contain. */
import { parseInteger } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { arityError, fail, OK, status } from '../resp/reply.ts';
import type { Commands } from './command.ts';
import { noKeys, reading } from './command.ts';

export const keylessCommands: Commands = {
  ping: reading(-1, (_, args) => (args.length > 1 ? arityError('ping') : (args.at(0) ?? status('PONG'))), noKeys),
  echo: reading(2, (_, [text]) => text, noKeys),
  select: reading(2, (_, [index]) => select(parseInteger(index)), noKeys),
  time: reading(1, ({ nowMs }) => [String(Math.floor(nowMs / 1000)), String((nowMs % 1000) * 1000)], noKeys),
};

function select(index: number): Reply {
  if (index !== (index | 0)) fail('ERR value is out of range, value must between -2147483648 and 2147483647');
  return index === 0 ? OK : fail('ERR DB index is out of range');
}
