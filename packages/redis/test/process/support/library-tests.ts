/**
 * Redis libraries run unchanged on real servers: each alone with keys in any partition, and then all at once while the
 * leader of their keys is killed. None may see an error, a lost write or a repeated one.
 */
import { groupOfKey } from '@kvorum/common';
import { beforeAll, expect, it } from 'vitest';
import type { Program } from '@kvorum/test-support/redis/library';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { sharedBench, testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { print } from '@kvorum/test-support/servers/print';
import { Workers } from '@kvorum/test-support/servers/workers';

/** Keys with this tag share a partition. */
const TAG = '{libraries}';
const ATTEMPTS_MAX = 5;

export interface Library {
  readonly name: string;
  readonly program: Program;
  readonly isEnabled?: boolean;
}

export function testLibraries(clients: readonly Library[]): void {
  const shared = sharedBench();
  let servers: Awaited<ReturnType<typeof formRedisCluster>>;

  beforeAll(async () => {
    servers = await formRedisCluster(shared, 3, { partitions: 4 });
  }, 2 * WAIT_MS_MAX);

  for (const [index, { name, program, isEnabled = true }] of clients.entries()) {
    it.runIf(isEnabled)(`${name} works`, async () => {
      const port = servers.ports[index % servers.ports.length] as number;
      const round = await program({ bench: testBench(), port, prefix: `alone:${index}:` });
      for (const n of [1, 2]) await round(n);
    });
  }

  it('all libraries keep working when the leader of their keys is killed', { timeout: 5 * WAIT_MS_MAX }, async () => {
    const { cluster, ports } = servers;
    const bench = testBench();
    const group = groupOfKey(await cluster.node(0).layout(), Buffer.from(TAG));

    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
      const leader = await cluster.leaderOf(group);
      const survivors = ports.filter((_, place) => cluster.node(place) !== leader);
      const starting = clients
        .filter(({ isEnabled = true }) => isEnabled)
        .map(async ({ name, program }, index) => {
          const port = survivors[index % survivors.length] as number;
          return [name, await program({ bench, port, prefix: `${TAG}:${attempt}:${index}:` })] as const;
        });
      const rounds = await Promise.all(starting);
      const workers = new Workers(bench);
      for (const [name, round] of rounds) workers.repeat(name, 0, round);
      await workers.progress();

      // On a busy machine another node may lead by now.
      const isLeading = (await cluster.leaderOf(group)) === leader;
      if (isLeading) await leader.kill();
      await workers.progress(3);
      await workers.stop();
      if (isLeading)
        return print(`rounds: ${[...workers.steps].map(([name, steps]) => `${name} ${steps}`).join(', ')}`);
    }
    expect.fail(`the leader changed by itself in each of ${ATTEMPTS_MAX} attempts`);
  });
}
