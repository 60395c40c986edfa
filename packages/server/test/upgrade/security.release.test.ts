/**
 * A client of the oldest release, which knows neither TLS nor tokens, while its cluster is being secured.
 */
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { Release } from '@kvorum/test-support/servers/release';
import { secureLiveCluster } from '@kvorum/test-support/servers/secure-live-cluster';

it('a 0.1 client works throughout the security transition, and is told to use TLS after enforcement', async () => {
  const oldest = await Release.of('0.1');
  const cluster = await Cluster.form(testBench(), 1, { partitions: 3 });
  await secureLiveCluster(cluster, await cluster.connect({ timeoutMs: WAIT_MS_MAX / 2 }, oldest));
  // That release retries until its deadline.
  const refused = oldest.library.connect({ servers: cluster.endpoints, timeoutMs: 3000 });
  await expect(refused).rejects.toThrow('requires TLS');
});
