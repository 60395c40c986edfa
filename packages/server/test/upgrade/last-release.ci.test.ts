/** The upgrade that most users make. rolling.release.test.ts has those from the earlier releases. */
import { beforeAll, expect, it } from 'vitest';
import { Release } from '@kvorum/test-support/servers/release';
import { admin, coordinate, expectEveryCall, form, startLoad, status } from './procedure.ts';

const { current } = Release;
let last: Release;

beforeAll(async () => {
  last = await Release.of('0.4');
});

it('upgrades from the last release under load, with one rollback', async () => {
  const cluster = await form(last, last, last);
  await expectEveryCall(cluster, current, last);
  const expectCoordination = await coordinate(await cluster.connect({}, last));
  const { step, check } = await startLoad(cluster, [last, last, current, current]);
  await step(0, current);
  await step(1, current);
  await step(0, last);
  await step(2, current);
  await step(0, current);
  expect(await admin(cluster, 'finalize')).toMatchObject({ status: 0 });
  expect(await status(cluster, last)).toMatchObject({ upgrade: 'none' });
  await check();
  await expectCoordination();
  await expectEveryCall(await form(current, current, current), last, current);
});
