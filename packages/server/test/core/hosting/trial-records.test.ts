import { expect, it } from 'vitest';
import { TrialRecords } from '../../../src/core/hosting/transfer/trial-records.ts';
import { SIDE_RECORD, sideKinds } from '../../../src/core/state/side-records.ts';

it('keeps one leased key for each lease that still has any', () => {
  const records = new TrialRecords();
  const keyOf = (name: number) => Uint8Array.of(SIDE_RECORD, sideKinds.leasedKey, name);
  for (const [name, lease] of [7, 7, 7, 8, 9].entries())
    records.write({ key: keyOf(name), value: Uint8Array.of(lease) });
  for (const name of [0, 3]) records.write({ key: keyOf(name), value: undefined });
  expect(records.inOrder().map(({ value }) => value?.[0])).toEqual([7, 9]);
});
