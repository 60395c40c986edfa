/** The last release derives an error's reason from its message, and this one sends it. Each understands the other. */
import { beforeAll, expect, it } from 'vitest';
import { Release } from '@kvorum/test-support/servers/release';
import { form } from './procedure.ts';

const { current } = Release;
const OVER_QUOTA = 'v'.repeat(2000);
const keys = Array.from({ length: 30 }, (_, index) => `q/${index}`);
let last: Release;

beforeAll(async () => {
  last = await Release.of('0.8');
});

it('gives the clients of both releases the reason of a refusal in a mixed cluster', async () => {
  const cluster = await form(last, current, current);
  const clients = [await cluster.connect({}, last), await cluster.connect({}, current)];
  await clients[0]!.cluster.setQuota('q/', { bytes: 1000 });
  const overQuota = { code: 'too-large', reason: 'quota' };
  // The keys lie in partitions with leaders of either release, and so each pair has another coordinator.
  for (const client of clients) {
    for (const key of keys) {
      await expect(client.put(key, OVER_QUOTA)).rejects.toMatchObject(overQuota);
      await expect(client.atomic().put(`other/${key}`, '').put(key, OVER_QUOTA).commit()).rejects.toMatchObject(
        overQuota,
      );
    }
  }
  expect((await cluster.statuses()).map(({ badFrames }) => badFrames)).toEqual([0, 0, 0]);
});
