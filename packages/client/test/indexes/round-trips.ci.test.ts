/** The walks of an index on one partition and a long link, in virtual time. */
import { BackupRig, CLIENT } from '@kvorum/test-support/core/backup-rig';
import { expect, it } from 'vitest';
import { indexes, keysOf, schema } from './support.ts';

const KEYS = Array.from({ length: 256 }, (_, place) => String(1000 + place));
const ROUND_TRIP_MS = 200;

it('a scan of large records takes about one round trip for 64 of them', async () => {
  const rig = new BackupRig(1);
  const users = rig.client.bucket('users', { schema, indexes: { email: indexes.email } });
  await rig.wait(Promise.all(KEYS.map((key) => users.put(key, { email: key, team: 'x'.repeat(8000) }))));
  await rig.wait(users.reindex());
  rig.delayMs = (from, to) => (from === CLIENT || to === CLIENT ? ROUND_TRIP_MS / 2 : 0);
  const startMs = rig.nowMs;
  expect(await rig.wait(keysOf(users.index('email').scan()))).toEqual(KEYS);
  expect((rig.nowMs - startMs) / ROUND_TRIP_MS).toBeLessThan(KEYS.length / 64 + 5);
});
