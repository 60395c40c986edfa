/**
 * There is only database 0. Some clients go on after a refused SELECT, so a connection that has selected another database cannot access
 * keys until it selects 0 again.
 */
import { parseInteger } from '../data/numbers.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, OK } from '../resp/reply.ts';

/** The only argument that `select` accepts. */
export const DATABASE = '0';

export function select(text: string): Reply {
  const index = parseInteger(text);
  if (index !== (index | 0)) fail('ERR value is out of range, value must between -2147483648 and 2147483647');
  return text === DATABASE ? OK : fail('ERR DB index is out of range');
}

/** `selected` is the argument of the latest SELECT. */
export function checkDatabase(selected: string): void {
  if (selected === DATABASE) return;
  fail(
    `ERR SELECT ${selected.slice(0, 32)} was refused, because Kvorum has only database 0. Data that was written after a refused SELECT ` +
      'up to Kvorum 0.3 is in database 0. Use database 0, and keep programs apart with key prefixes',
  );
}
