/** Commands at a gateway whose cluster is unavailable for longer than a call of its client lasts. */
import { transactionPartsOf } from '@kvorum/client/internal';
import { defaultTimings, KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, afterEach, expect, it, vi } from 'vitest';
import { serveRedis } from '@kvorum/test-support/redis/gateway';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import { ClientContext } from '../../client/src/calls/context.ts';
import { Store } from '../src/execution/transaction/store.ts';
import { ORPHAN_MS_MAX, OrphanedJobs } from '../src/services/orphaned-jobs.ts';
import { OwnCluster } from '../src/services/cluster/own-cluster.ts';
import { OutageWait } from '../src/session/outage-wait.ts';

const skipping = skippableTime();
const cluster = await startTestCluster({ nodes: 1, partitions: 3 });
afterAll(() => cluster.close());
afterEach(() => void vi.restoreAllMocks());

const UNAVAILABLE = new KvorumError('unavailable', 'no quorum');
const UNKNOWN = new KvorumError('timeout', 'no quorum');

const SOON = { interval: 1 };

type Gateway = Awaited<ReturnType<typeof serveRedis>>;

/** Makes the running jobs older. */
function jobAging(): (ms: number) => void {
  const begin = vi.spyOn(OutageWait.prototype, 'begin');
  return (ms) => begin.mock.calls.forEach(([job]) => Object.assign(job, { startMs: job.startMs - ms }));
}

/** The next call of the method is lost on its way. Resolves after its deadline. */
function loseNext({ client }: Gateway, method: string): Promise<unknown> {
  const target = method === 'commit' ? Object.getPrototypeOf(transactionPartsOf(client)) : client;
  const send = target[method];
  return new Promise((resolve) => {
    vi.spyOn(target, method).mockImplementationOnce(function (this: unknown, ...args) {
      cluster.partition([client]);
      vi.spyOn(ClientContext.prototype, 'timeoutOf').mockReturnValueOnce(20);
      const result = send.apply(this, args);
      resolve(client.count({ timeoutMs: 60 }).catch(() => undefined));
      return result;
    });
  });
}

it.each([
  ['incr count', 'add', ':2'],
  ['rpush list a', 'commit', ':2'],
  ['mset p 1 q 1 r 1 s 1 t 1', 'commit', '+OK'],
])('answers "%s" although it is in flight at its deadline', async (command, method, reply) => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await redis.call(...command.split(' '));
  const overdue = loseNext(gateway, method);
  const replied = redis.call(...command.split(' '));
  await overdue;
  cluster.heal();
  expect(await skipping(replied)).toBe(`${reply}\r\n`);
});

it('retries a WATCH and an EXEC that failed without being applied', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  for (const method of ['read', 'commit'] as const)
    vi.spyOn(Store.prototype, method).mockRejectedValueOnce(UNAVAILABLE);
  const replies = await redis.pipeline([['watch', 'watched'], ['multi'], ['incr', 'watched'], ['exec']]);
  expect(replies.at(-1)).toBe('*1\r\n:1\r\n');
});

it('does not retry a write with an unknown outcome, or a script that returns TRYAGAIN', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  vi.spyOn(Store.prototype, 'commit').mockRejectedValueOnce(UNKNOWN);
  const replies = await redis.pipeline([
    ['get', 'a'],
    ['incr', 'a'],
  ]);
  expect(replies.join('')).toMatch(/^-TRYAGAIN .*\r\n-UNKNOWN /);
  const script = "return {err = 'TRYAGAIN the command was not applied: ' .. redis.call('incr', 'runs')}";
  expect(await redis.call('eval', script, 0)).toMatch(/: 1\r\n$/);
});

it.each([
  [0, /^\+OK/],
  [1, /^-UNKNOWN /],
])('retries a failed FLUSHALL only if it has deleted nothing: %i keys', async (deleted, reply) => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  vi.spyOn(gateway.client, 'deletePrefix').mockResolvedValueOnce({ deleted }).mockRejectedValueOnce(UNAVAILABLE);
  expect(await redis.call('flushall')).toMatch(reply);
});

it.each([
  { cause: UNAVAILABLE, commands: ['multi', 'incr a', 'exec'], replies: 'closed closed closed' },
  { cause: UNKNOWN, commands: ['multi', 'incr a', 'exec'], replies: 'OK QUEUED closed' },
  { cause: UNKNOWN, commands: ['rpush b 1'], replies: 'UNKNOWN' },
  { cause: UNKNOWN, commands: ['blpop full 0'], replies: 'closed' },
  { cause: UNAVAILABLE, commands: ['blpop full 0'], replies: 'closed' },
  { cause: UNAVAILABLE, commands: ['blpop full 0'], replies: 'TRYAGAIN', waitMs: 0 },
])('answers $commands with $replies in a shutdown', async ({ cause, commands, replies, waitMs }) => {
  await using gateway = await serveRedis(cluster, {}, undefined, waitMs);
  using redis = await gateway.open();
  await redis.call('rpush', 'full', 1);
  vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(() => (void gateway.close(60_000), Promise.reject(cause)));
  const received = await redis.pipeline(commands.map((command) => command.split(' ')));
  expect(received.map((reply) => /\w+/.exec(reply)).join(' ')).toBe(replies);
});

it.each([
  [true, /^:1/],
  [false, /^-TRYAGAIN /],
])('runs the slow command of a client that has left only if the cluster is available: %s', async (isUp, reply) => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  const age = jobAging();
  const probe = vi
    .spyOn(gateway.own, 'count')
    .mockImplementation(() => (isUp ? Promise.resolve(0) : Promise.reject(UNAVAILABLE)));
  vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(async () => {
    age(1000);
    redis.socket.end();
    await expect.poll(() => probe, SOON).toHaveBeenCalledWith(expect.objectContaining({ timeoutMs: 500 }));
    return [`left:${isUp}`];
  });
  expect(await redis.call('rpush', `left:${isUp}`, 1)).toMatch(reply);
  expect((await cluster.client.get(`left:${isUp}`)) !== undefined).toBe(isUp);
});

it('answers TRYAGAIN to the running and the next write of a client that half-closes in an outage', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  const age = jobAging();
  const probe = vi.spyOn(gateway.own, 'count').mockRejectedValue(UNAVAILABLE);
  let later: Promise<string> | undefined;
  vi.spyOn(Store.prototype, 'commit').mockImplementationOnce(async () => {
    age(1000);
    later = redis.call('rpush', 'withdrawn', 2);
    redis.socket.end();
    await expect.poll(() => probe, SOON).toHaveBeenCalledWith(expect.objectContaining({ timeoutMs: 500 }));
    return ['withdrawn'];
  });
  expect(await redis.call('rpush', 'withdrawn', 1)).toMatch(/^-TRYAGAIN /);
  expect(await later).toMatch(/^-TRYAGAIN /);
  expect(await cluster.client.get('withdrawn')).toBeUndefined();
});

it.each(['lpop full', 'blpop full 0'])(
  'closes the connection if "%s" fails at a node that is rejoining',
  async (command) => {
    await using gateway = await serveRedis(cluster);
    using redis = await gateway.open();
    vi.spyOn(OwnCluster.prototype, 'isRejoining', 'get').mockReturnValue(true);
    expect(await redis.call('rpush', 'full', 1)).toMatch(/^:/);
    vi.spyOn(Store.prototype, 'commit').mockRejectedValueOnce(UNAVAILABLE);
    expect(await redis.call(...command.split(' '))).toBe('closed');
  },
);

it('answers TRYAGAIN to the whole pipeline of a client that half-closes in an outage', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  vi.spyOn(gateway.client, 'add').mockImplementation(() => (redis.socket.end(), Promise.reject(UNAVAILABLE)));
  const replies = await redis.pipeline([['incr', 'gone'], ['flushall'], ['set', 'gone', 1]]);
  expect(replies.join('')).toMatch(/^(?:-TRYAGAIN .*\r\n){3}$/);
});

it('stops resending the write of a client that has left, unless another may be waiting for it', async () => {
  await using gateway = await serveRedis(cluster);
  const parts = transactionPartsOf(gateway.client);
  parts.awaitOutcomes(Infinity);
  await gateway.client.add('lost', 1);
  const jobOf = (startMs: number) => ({ steps: [{ keys: ['lost'] }], startMs, parts, isWithdrawn: false }) as never;
  const orphans = new OrphanedJobs({ client: gateway.own } as never);
  orphans.add(jobOf(-Infinity));
  const stop = vi.spyOn(parts, 'stopAwaiting');
  const overdue = loseNext(gateway, 'add');
  const ended = expect(gateway.client.add('lost', 1)).rejects.toThrow('the deadline passed');
  await overdue;
  for (const startMs of [-Infinity, Infinity])
    orphans.tick(performance.now() + ORPHAN_MS_MAX, [{ job: jobOf(startMs) }]);
  cluster.heal();
  await ended;
  expect(stop.mock.calls.map(([matches]) => matches([Buffer.from('lost')], 0))).toEqual([false, true]);
});

it('answers TRYAGAIN once an outage has lasted for redisWaitMs', async () => {
  await using gateway = await serveRedis(cluster);
  using redis = await gateway.open();
  await redis.call('rpush', 'queue', 1);
  const age = jobAging();
  vi.spyOn(Store.prototype, 'commit').mockImplementation(
    () => (age(defaultTimings.redisWaitMs), Promise.reject(UNAVAILABLE)),
  );
  expect(await redis.call('lpop', 'queue')).toMatch(/^-TRYAGAIN /);
  expect(await redis.call('blpop', 'queue', 0)).toMatch(/^-TRYAGAIN /);
});
