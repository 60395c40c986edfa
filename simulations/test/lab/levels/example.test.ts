/** One example of `kvorum levels`. run-levels-file.release.test.ts has the others. */
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { labTimes } from '../../../src/lab/lab-world.ts';
import { readLevelsFile } from '../../../src/lab/levels/levels-file.ts';
import { runLevelsFile } from '../../../src/lab/levels/run-levels-file.ts';

it('an example levels file runs and satisfies its consistency level', () => {
  const file = readLevelsFile(fileURLToPath(new URL('../../../examples/levels/t1-1.json', import.meta.url)), {});
  const { clients, complaints } = runLevelsFile(file, 1, labTimes(10));
  expect(complaints).toEqual([]);
  expect(clients.flatMap(({ requests }) => requests).length).toBeGreaterThan(3);
});
