/** Real servers with more to do than they can at once: everybody is served. */
import { beforeAll, expect, it } from 'vitest';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Load } from '@kvorum/test-support/servers/load';
import { isPosix } from '@kvorum/test-support/servers/platform';
import type { TestClient } from '@kvorum/test-support/servers/test-client';

const bench = sharedBench();
let client: TestClient;

beforeAll(async () => {
  client = (await Cluster.form(bench, 3)).client();
}, WAIT_MS_MAX);

it('10,000 puts at once, and then as many gets, all succeed', async () => {
  const keys = Array.from({ length: 10_000 }, (_, n) => `key-${n}`);
  await Promise.all(keys.map((key) => client.put(key, key)));
  const found = await Promise.all(keys.map((key) => client.get(key)));
  expect(found.map((each) => each?.value)).toEqual(keys);
});

it('values of 1 MiB and small ones of one client do not starve each other', async () => {
  const small = await Load.onEveryGroup(bench, client, 120, 'small');
  await small.progressOfEach();
  const value = 'v'.repeat(1024 * 1024);
  // Each kind of write keeps going until the other has made its progress.
  let isWaiting = true;
  const writeLarge = async (_: unknown, writer: number): Promise<void> => {
    for (let n = 0; n < 5 || isWaiting; n += 1) await client.put(`large-${writer}-${n % 5}`, value);
  };
  const large = Array.from({ length: 8 }, writeLarge);
  await Promise.all([...large, small.progressOfEach(10).finally(() => (isWaiting = false))]);
  await small.check(client);
});

it.runIf(isPosix)('a paused follower blocks none of 900 large writes, and catches up afterwards', async () => {
  const cluster = await Cluster.form(testBench(), 3, { partitions: 1 });
  const writer = cluster.client();
  await writer.put('first', 'v');
  const statuses = await cluster.statuses();
  const follower = cluster.server(statuses.findIndex(({ groups }) => groups[1]?.leading === false));
  follower.signal('SIGSTOP');
  for (let n = 0; n < 900; n += 1) await writer.put(`key-${n % 10}`, 'v'.repeat(64 * 1024));
  follower.signal('SIGCONT');
  // The replica snapshot has the history of all those writes, and a node that is short of CPU fetches it more slowly.
  expect((await cluster.caughtUp(4 * WAIT_MS_MAX)).get(1)).toHaveLength(3);
});
