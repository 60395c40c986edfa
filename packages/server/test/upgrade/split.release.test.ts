/** `kvorum cluster set partitions` on real servers, beside a client or a spare of the last release. */
import { expect, it } from 'vitest';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import { admin, form, restart, seed, start, status } from './procedure.ts';

const { current } = Release;
const UPGRADE = /split its partitions.*upgrade the client/;

it('lists a client of 0.7 in the plan, and tells it to upgrade after the split', async () => {
  const last = await Release.of('0.7');
  const cluster = await form(current, current, current);
  const old = await cluster.connect({ name: 'old-shop' }, last);
  const watch = old.watch({ prefix: '' });
  await old.put('kept', 'yes');
  const partitions = 2 * ((old.layout?.groups.length ?? 1) - 1);

  const refused = await admin(cluster, 'set', 'partitions', String(partitions + 1), '--yes');
  expect(refused).toMatchObject({ status: 1, output: expect.stringContaining('by a whole number') });
  const output = await outputOf(admin(cluster, 'set', 'partitions', String(partitions), '--yes'));
  expect(output).toMatch(
    new RegExp(`clients of release 0.7.*old-shop.*OK the cluster has ${partitions} partitions`, 's'),
  );
  expect(await status(cluster)).toMatchObject({ partitions, formerPartitions: [partitions / 2] });

  await expect(old.get('kept')).rejects.toThrow(UPGRADE);
  await expect(old.put('kept', 'no')).rejects.toThrow(UPGRADE);
  await expect(async () => {
    for await (const { type } of watch) expect(['put', 'reset']).toContain(type);
  }).rejects.toThrow(UPGRADE);
  expect((await last.kvorum('client', '-s', seed(cluster), 'get', 'kept')).output).toMatch(UPGRADE);
  expect(await (await cluster.connect({}, current)).get('kept')).toMatchObject({ text: 'yes' });
});

it('still names a spare of 0.7 after a split', async () => {
  const last = await Release.of('0.7');
  const cluster = await form(last);
  await restart(cluster, 0, current);
  const spare = await cluster.spare(cluster.node(0), { program: last.server });
  await outputOf(admin(cluster, 'finalize'));
  const { partitions } = (await status(cluster)) as { partitions: number };
  await outputOf(admin(cluster, 'set', 'partitions', String(2 * partitions), '--yes'));

  // The restart makes the node forget what it heard before the split.
  await cluster.server(0).end('SIGTERM');
  start(cluster, 0, current);
  await expect
    .poll(async () => (await admin(cluster, 'status')).output)
    .toContain(`the spare at ${spare.endpoint} runs an older release`);
});
