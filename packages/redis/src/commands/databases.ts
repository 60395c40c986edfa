/**
 * The checks of a database number. Some clients go on after a refused SELECT, and would then use the keys of another
 * program. So a connection cannot access keys until it has selected a database that exists.
 */
import { DATABASES } from '../data/names.ts';
import { parseInteger } from '../data/numbers.ts';
import { fail } from '../resp/reply.ts';

export function parseDatabase(text: string): number {
  const index = parseInteger(text);
  if (index !== (index | 0)) fail('ERR value is out of range, value must between -2147483648 and 2147483647');
  return isDatabase(text) ? index : fail('ERR DB index is out of range');
}

export function isDatabase(text: string): boolean {
  return /^(?:0|[1-9]\d?)$/.test(text) && Number(text) < DATABASES;
}

/** Fails unless `selected`, the argument of the latest SELECT, names a database. */
export function checkDatabase(selected: string): void {
  if (!isDatabase(selected))
    fail(`ERR SELECT ${selected.slice(0, 32)} was refused; select a database from 0 to ${DATABASES - 1}`);
}
