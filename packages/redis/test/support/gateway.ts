/** A gateway on a loopback port, over a cluster in this process. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import type { TestCluster } from '@kvorum/testing/cluster';
import { RedisGateway } from '../../src/index.ts';
import { RespClient } from './resp-client.ts';

/** Each call stands for another node. Closing it throws the unexpected errors that it has had. */
export async function serveRedis(cluster: TestCluster) {
  const client = await cluster.connect();
  const metrics = new MetricsRegistry();
  const errors: unknown[] = [];
  const gateway = new RedisGateway({
    // The one client must outlive the test.
    settings: { ...defaultSettings, timings: { ...defaultSettings.timings, httpIdleMs: 3_600_000 } },
    metrics,
    release: '0.0.0',
    startThread: (program) => new Worker(program, { eval: true, execArgv: [] }),
    onError: (error) => errors.push(error),
  });
  const peer = { takesTokens: false, authenticate: () => ({ id: 'anonymous', connect: () => client }) };
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => gateway.serve(socket, peer));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    port,
    metrics,
    open: () => RespClient.open(port),
    close: (graceMs: number) => gateway.close(graceMs),
    async [Symbol.asyncDispose]() {
      server.close();
      await gateway.close(0);
      if (errors.length > 0) throw new AggregateError(errors);
    },
  };
}
