import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { listExports } from '../../../scripts/api/src/exports.ts';
import { checkList } from '../../../scripts/api/src/list.ts';

it('fails on a removal, also after the list was regenerated', () => {
  const file = path.join(temporaryDirectory(), 'flags.txt');
  writeFileSync(file, '--kept\n--old\n');
  const items = ['--kept', '--new'];
  expect(checkList(file, items, false)).toEqual(['removed: --old', 'not recorded: --new']);
  expect(checkList(file, items, true)).toEqual(['removed: --old']);
  expect(checkList(file, items, false)).toEqual(['removed: --old']);
  expect(checkList(file, [...items, '--old'], false)).toEqual([]);
});

it('leaves out the exports and members that are tagged @internal', () => {
  const packageDirectory = temporaryDirectory();
  const declarations = path.join(packageDirectory, 'index.d.ts');
  const source = `
    /** @internal */
    export declare function hidden(): void;
    export interface Seat {
      readonly group: number;
      /** Asks for a step. @internal */
      wake?(): void;
    }`;
  writeFileSync(declarations, source);
  const items = [...listExports([{ specifier: 'p', packageDirectory, declarations }])];
  expect(items).toEqual(['p', 'p type Seat', 'p type Seat.group']);
});
