import { expect, it } from 'vitest';
import { layoutOf } from '@kvorum/test-support/core/values';
import { establish } from '../../../../src/core/cluster/membership/established.ts';
import type { LogView } from '../../../../src/core/replication/replication-protocol.ts';

const base = layoutOf(1);
const layout = {
  ...base,
  clusterVersion: 2,
  nodeIds: { founders: 3, last: 3 },
  groups: base.groups.map((group) => ({ ...group, move: { members: [1], state: 'copying' as const } })),
};

function proposes(serves: boolean, number: number, isConfigurationDurable: boolean): boolean {
  const log = { configuration: { number, members: [1], startIndex: 5 }, isConfigurationDurable } as unknown as LogView;
  return establish(layout, new Map([[1, { serves, log, applied: undefined }]])) !== undefined;
}

it('establishes only the next configuration, and only at its leader', () => {
  expect([proposes(true, 1, true), proposes(true, 0, true), proposes(false, 1, true)]).toEqual([true, false, false]);
});

it('does not establish a configuration that a crash of its lone member would undo', () => {
  expect(proposes(true, 1, false)).toBe(false);
});
