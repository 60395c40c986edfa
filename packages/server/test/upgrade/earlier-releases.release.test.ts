/** Upgrades from the releases before the last. rolling.release.test.ts has those from 0.3 and before. */
import { expect, it } from 'vitest';
import { Release } from '@kvorum/test-support/servers/release';
import { admin, expectEveryCall, expectUpgradeFrom, form } from './procedure.ts';

it.each(['0.4', '0.5', '0.6'] as const)('upgrades from release %s under load, with one rollback', async (name) => {
  await expectUpgradeFrom(await Release.of(name));
});

it('serves the clients of every release while it has a single leader', async () => {
  const { current } = Release;
  const cluster = await form(current, current, current);
  expect(await admin(cluster, 'set', 'leaders', 'single', 'n2', '--yes')).toMatchObject({ status: 0 });
  for (const name of ['0.1', '0.2', '0.3', '0.4', '0.5', '0.6', '0.7'] as const)
    await expectEveryCall(cluster, await Release.of(name), current);
});
