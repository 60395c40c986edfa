import { expect, it } from 'vitest';
import { recoveryLines } from '../src/cluster/change-text.ts';

it('warns that a recovery commits a split', () => {
  const plan = { clusterId: 'c', lost: [], groups: [] };
  expect(recoveryLines({ ...plan, splitsInto: 4 }).join(' ')).toMatch(/split into 4 partitions.*never merge/);
  expect(recoveryLines(plan).join(' ')).not.toContain('split');
});
