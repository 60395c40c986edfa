/**
 * A checked-in list of interface items, one per line. Invariant: updating never drops a line and never creates the
 * file, so regenerating cannot hide a removal.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** Returns one message for each difference that fails the check. With `update`, additions are recorded instead. */
export function checkList(file: string, items: Iterable<string>, update: boolean): string[] {
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const recorded = new Set(text.split(/\r?\n/).filter((line) => line !== ''));
  if (recorded.size === 0) return [`${file} is missing or empty; restore it from git`];
  const current = new Set(items);
  const removals = [...recorded].filter((item) => !current.has(item)).map((item) => `removed: ${item}`);
  const added = [...current].filter((item) => !recorded.has(item));
  if (!update) return [...removals, ...added.map((item) => `not recorded: ${item}`)];
  writeFileSync(file, `${[...recorded, ...added].sort().join('\n')}\n`);
  return removals;
}
