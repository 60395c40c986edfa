/**
 * A client of the oldest release, which knows neither TLS nor tokens, while its cluster is being secured.
 */
import { expect, it } from 'vitest';
import { testBench } from '../process/support/bench.ts';
import { Release } from '../process/support/release.ts';
import { secureLiveCluster } from '../process/support/secure-live-cluster.ts';
import { SecuredCluster } from '../process/support/secured-cluster.ts';

it('serves the client throughout the transition, and tells it the cause after enforcement', async () => {
  const oldest = await Release.oldest();
  const cluster = new SecuredCluster(testBench());
  await cluster.form(1, 'open');
  await secureLiveCluster(cluster, await cluster.connectPlain(oldest));
  // That release retries until its deadline.
  const refused = oldest.library.connect({ servers: cluster.addresses, timeoutMs: 3000 });
  await expect(refused).rejects.toThrow('requires TLS');
});
