/** A gateway on a loopback port, over a cluster in this process. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import type { Limits } from '@kvorum/common';
import { defaultTimings, MetricsRegistry, settingsWith } from '@kvorum/common';
import { unlistedAccount } from '@kvorum/common/internal';
import type { TestCluster } from '@kvorum/testing/cluster';
import { RedisGateway } from '../../packages/redis/src/index.ts';
import { RespClient } from './resp-client.ts';
import { setV8Flags } from '../../packages/server/src/adapters/process/v8-flags.ts';

/**
 * Each call stands for another node, which may see an earlier cluster version. Closing it throws the unexpected errors
 * that it has had.
 */
export async function serveRedis(
  cluster: TestCluster,
  limits: Partial<Limits> = {},
  clusterVersion?: number,
  redisWaitMs = defaultTimings.redisWaitMs,
) {
  const client = await cluster.connect();
  const own = await cluster.connect();
  const metrics = new MetricsRegistry();
  const errors: unknown[] = [];
  const announcements = { count: 0 };
  // The one client must outlive the test.
  const settings = settingsWith({ limits, timings: { httpIdleMs: 3_600_000, redisWaitMs } });
  const gateway = new RedisGateway({
    node: {
      layout: () => (clusterVersion === undefined ? own.layout : own.layout && { ...own.layout, clusterVersion }),
      connect: () => own,
      announceLargeRequest: () => (announcements.count += 1),
    },
    settings,
    metrics,
    release: '0.0.0',
    startThread: (program) => {
      setV8Flags();
      return new Worker(program, { eval: true, execArgv: [] });
    },
    onError: (error) => errors.push(error),
  });
  const refused: string[] = [];
  const accountOf = (token: string) => unlistedAccount([token], (resource) => refused.push(`${token} ${resource}`));
  const peer = {
    address: '127.0.0.1:1',
    localAddress: '127.0.0.1:2',
    takesTokens: false,
    seesAllKeys: () => true,
    authenticate: (token?: string) => ({
      id: token?.split('/')[0] ?? 'anonymous',
      account: token === undefined ? undefined : accountOf(token),
      connect: () => client,
    }),
  };
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => gateway.serve(socket, peer));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return {
    client,
    /** The client with the node's rights. */
    own,
    port,
    metrics,
    /** A node changes these in place while its memory is short. */
    limits: settings.limits,
    /** The token and the resource of each refusal. */
    refused,
    /** The announcements of large requests. */
    announcements,
    open: () => RespClient.open(port),
    /** Any text is a token with all rights. A suffix `/NAME` stands for one of its programs. */
    async openAs(token: string) {
      const redis = await RespClient.open(port);
      await redis.call('auth', 'default', token);
      return redis;
    },
    close: (graceMs: number) => gateway.close(graceMs),
    async [Symbol.asyncDispose]() {
      server.close();
      await gateway.close(0);
      if (errors.length > 0) throw new AggregateError(errors);
    },
  };
}
