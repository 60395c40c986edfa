/** Real servers with more to do than they can at once: everybody is served. Times are printed, docs/benchmarks.md has them. */
import { expect, it } from 'vitest';
import { testBench } from './support/bench.ts';
import { Cluster } from './support/cluster.ts';
import { SteadyLoad } from './support/load.ts';
import { isPosix } from './support/platform.ts';
import { print } from './support/print.ts';

/** That of the client library. */
const DEFAULT_TIMEOUT_MS = 5000;

it('10,000 puts at once, and then as many gets, all succeed in the default time', async () => {
  const client = (await Cluster.form(testBench(), 3)).client();
  const keys = Array.from({ length: 10_000 }, (_, n) => `key-${n}`);
  const startMs = performance.now();
  await Promise.all(keys.map((key) => client.put(key, key, DEFAULT_TIMEOUT_MS)));
  print(`10,000 puts at once took ${Math.round(performance.now() - startMs)} ms`);
  const found = await Promise.all(keys.map((key) => client.get(key, DEFAULT_TIMEOUT_MS)));
  expect(found.map((each) => each?.value)).toEqual(keys);
});

it('values of 1 MiB and small ones of one client do not starve each other', async () => {
  const client = (await Cluster.form(testBench(), 3)).client();
  const small = await SteadyLoad.start(client, 120, 'small');
  await small.progress(20);
  small.takeGap();
  const [before, value] = [small.acked.size, 'v'.repeat(1024 * 1024)];
  const writeLarge = async (_: unknown, writer: number): Promise<void> => {
    for (let n = 0; n < 10; n += 1) await client.put(`large-${writer}-${n}`, value, 20_000);
  };
  await Promise.all(Array.from({ length: 8 }, writeLarge));
  const meanwhile = small.acked.size - before;
  print(`${meanwhile} small puts beside 80 of 1 MiB: ${small.takeGap().text}`);
  await small.stop();
  expect(small.failed).toEqual([]);
  expect(meanwhile).toBeGreaterThan(4 * 120);
});

it.runIf(isPosix)(
  'a follower that reads nothing holds nobody up, though more is written than may wait for it',
  async () => {
    const cluster = await Cluster.form(testBench(), 3, [], ['--partitions', '1']);
    const client = cluster.client();
    await client.put('first', 'v');
    const statuses = await cluster.statuses();
    const follower = cluster.server(statuses.findIndex(({ groups }) => groups[1]?.leading === false));
    const putMs = async (): Promise<string> => {
      const startMs = performance.now();
      for (let n = 0; n < 600; n += 1) await client.put(`key-${n % 10}`, 'v'.repeat(64 * 1024));
      return ((performance.now() - startMs) / 600).toFixed(1);
    };
    const usual = await putMs();
    follower.signal('SIGSTOP');
    print(`a put of 64 KiB takes ${usual} ms, and ${await putMs()} ms while a follower reads nothing`);
    follower.signal('SIGCONT');
    expect((await cluster.caughtUp()).get(1)).toHaveLength(3);
  },
);
