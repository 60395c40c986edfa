/** `kvorum cluster set partitions` on real servers, beside a client of the last release. */
import { expect, it } from 'vitest';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { admin, form, status } from './procedure.ts';

const { current } = Release;

it('a client of 0.8 follows a split', async () => {
  const last = await Release.of('0.8');
  const cluster = await form(current, current, current);
  const old = await cluster.connect({}, last);
  await old.put('kept', 'yes');
  const partitions = 2 * ((old.layout?.groups.length ?? 1) - 1);

  const refused = await admin(cluster, 'set', 'partitions', String(partitions + 1), '--yes');
  expect(refused).toMatchObject({ status: 1, output: expect.stringContaining('by a whole number') });
  const output = await outputOf(admin(cluster, 'set', 'partitions', String(partitions), '--yes'));
  expect(output).toContain(`OK the cluster has ${partitions} partitions`);
  expect(await status(cluster)).toMatchObject({ partitions, formerPartitions: [partitions / 2] });

  expect(await old.get('kept')).toMatchObject({ text: 'yes' });
});
