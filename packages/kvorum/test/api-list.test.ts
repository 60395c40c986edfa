import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { checkList } from '../../../scripts/api/src/list.ts';
import { temporaryDirectory } from '../../cli/test/temporary-directory.ts';

it('fails on a removal, also after the list was regenerated', () => {
  const file = path.join(temporaryDirectory(), 'flags.txt');
  writeFileSync(file, '--kept\n--old\n');
  const items = ['--kept', '--new'];
  expect(checkList(file, items, false)).toEqual(['removed: --old', 'not recorded: --new']);
  expect(checkList(file, items, true)).toEqual(['removed: --old']);
  expect(checkList(file, items, false)).toEqual(['removed: --old']);
  expect(checkList(file, [...items, '--old'], false)).toEqual([]);
});
