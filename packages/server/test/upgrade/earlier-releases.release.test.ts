/** Upgrades from the releases before the last. rolling.release.test.ts has those from 0.3 and before. */
import { it } from 'vitest';
import { Release } from '@kvorum/test-support/servers/release';
import { expectUpgradeFrom } from './procedure.ts';

it.each(['0.4', '0.5'] as const)('upgrades from release %s under load, with one rollback', async (name) => {
  await expectUpgradeFrom(await Release.of(name));
});
