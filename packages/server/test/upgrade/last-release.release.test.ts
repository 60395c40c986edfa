/** The rolling upgrade from the last release. */
import { beforeAll, it } from 'vitest';
import { Release } from '@kvorum/test-support/servers/release';
import { expectUpgradeFrom } from './procedure.ts';

let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

it('upgrades from the last release under load, with one rollback', () => expectUpgradeFrom(last));
