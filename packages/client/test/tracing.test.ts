/** The tracing channel `kvorum:call`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { tracingChannel } from 'node:diagnostics_channel';
import { inspect } from 'node:util';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { CallTrace } from '../src/index.ts';
import { collect, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();
const channel = tracingChannel<unknown, CallTrace>('kvorum:call');
const caller = new AsyncLocalStorage<string>();

/** Records the calls that start in a `caller` context, which leaves out those of the servers' own clients. */
async function record(work: () => Promise<unknown>) {
  const calls = new Map<CallTrace, string[]>();
  const on = (event: string) => (trace: CallTrace) => {
    if (event === 'start' && caller.getStore() !== undefined) calls.set(trace, []);
    calls.get(trace)?.push(`${event} ${caller.getStore()}`);
  };
  const handlers = {
    start: on('start'),
    end: on('end'),
    asyncStart: on('asyncStart'),
    asyncEnd: on('asyncEnd'),
    error: on('error'),
  };
  channel.subscribe(handlers);
  await caller.run('test', work).finally(() => channel.unsubscribe(handlers));
  const traces = [...calls.keys()];
  return {
    traces,
    events: [...calls.values()],
    summary: traces.map(({ operation, outcome }) => `${operation} ${outcome}`),
  };
}

it("publishes each of a batch's calls in its caller's context", async () => {
  const names = ['a', 'b', 'c'];
  const { traces, events } = await record(() =>
    Promise.all(names.map((name) => caller.run(name, () => client.put('k', name)))),
  );
  const address = client.layout?.nodes[0]?.address;
  expect(traces).toEqual(names.map(() => ({ operation: 'put', node: 1, address, attempts: 1, outcome: 'ok' })));
  expect(events).toEqual(
    names.map((name) => ['start', 'end', 'asyncStart', 'asyncEnd'].map((event) => `${event} ${name}`)),
  );
});

const bucket = client.bucket<number>('bucket');

it.each<[string, () => Promise<unknown>]>([
  ['get', () => client.get('k', { signal: new AbortController().signal })],
  ['getMany', () => client.getMany(['a', 'b'])],
  ['getMany', () => client.getMany(['a', 'b', 'c'], { snapshot: true })],
  ['put', () => client.put('k', '', { ttlMs: 60_000 })],
  ['scan', () => collect(client.scan())],
  ['history', () => collect(client.history({ key: 'k' }))],
  ['atomic.commit', () => client.atomic().put('a', '').put('b', '').commit()],
  ['transaction', () => client.transaction(async (tx) => tx.put('a', (await tx.get('b'))?.value ?? ''))],
  ['mutex.run', () => client.mutex('m').run(() => undefined)],
  ['bucket.put', () => bucket.put('k', 1)],
  ['bucket.update', () => bucket.update('k', (n = 0) => n + 1)],
  ['bucket.scan', () => collect(bucket.scan())],
  ['bucket.count', () => bucket.count()],
])('publishes %s once, without its steps', async (operation, call) => {
  const { traces, events } = await record(call);
  expect(traces).toMatchObject([{ operation, node: 1, attempts: 1, outcome: 'ok' }]);
  expect(events).toEqual([['start test', 'end test', 'asyncStart test', 'asyncEnd test']]);
});

it('ends the call of an iterator that is left early, and that of a watch when it is ready', async () => {
  await client.put('k', '');
  const { summary } = await record(async () => {
    for await (const { version } of client.keys()) if (version > 0) break;
    await using watch = bucket.watch();
    await watch.ready;
  });
  expect(summary).toEqual(['keys ok', 'watch ok']);
});

it("counts a transaction's attempts, and runs its function in a bound store", async () => {
  const parent = new AsyncLocalStorage<unknown>();
  channel.start.bindStore(parent, ({ operation }) => operation);
  onTestFinished(() => void channel.start.unbindStore(parent));
  const parents: unknown[] = [];
  const { traces } = await record(() =>
    client.transaction(async (tx) => {
      await tx.get('contended');
      if (parents.push(parent.getStore()) === 1)
        await client.outsideTransaction(() => client.put('contended', 'other'));
      tx.put('contended', 'own');
    }),
  );
  expect(traces).toMatchObject([
    { operation: 'transaction', attempts: 2 },
    { operation: 'put', attempts: 1 },
  ]);
  expect(parents).toEqual(['transaction', 'transaction']);
});

it('finds the node of calls that have waited in a queue', { tags: 'release' }, async () => {
  await using cluster = await startTestCluster({ nodes: 1, partitions: 1 });
  const { traces } = await record(() =>
    Promise.all(Array.from({ length: 1100 }, () => cluster.client.lease({ ttlMs: 60_000 }))),
  );
  expect(traces.filter(({ node }) => node === 1)).toHaveLength(1100);
});

it('reveals no value through results or errors, and leaves the caller its own error', async () => {
  const secret = '73519';
  const own = new Error(secret);
  const { traces, summary, events } = await record(async () => {
    await client.put('secret/k', secret);
    await client.get('secret/k');
    await expect(client.bucket('secret', { schema: z.literal(0) }).get('k')).rejects.toHaveProperty('raw');
    await expect(client.atomic().add('secret/k', 1, { max: 0 }).commit()).rejects.toThrow(secret);
    await expect(client.put('k', '', secret as never)).rejects.toThrow(/options/);
    await expect(client.transaction(() => Promise.reject(own))).rejects.toBe(own);
  });
  expect(summary).toEqual([
    'put ok',
    'get ok',
    'bucket.get invalid-value',
    'atomic.commit out-of-range',
    'put bad-request',
    'transaction error',
  ]);
  expect(traces[3]).toMatchObject({ node: 1, attempts: 1, error: { code: 'out-of-range', outcome: 'not-applied' } });
  expect(events[4]).toEqual(['start test', 'end test', 'error test', 'asyncStart test', 'asyncEnd test']);
  for (const trace of traces)
    expect(inspect(trace, { depth: Infinity, showHidden: true })).not.toMatch(/73519|Uint8Array/);
});

it("keeps the caller in an error's stack", async () => {
  await client.put('word', 'x');
  async function theCaller(): Promise<void> {
    await client.add('word', 1);
  }
  await record(() => expect(theCaller()).rejects.toHaveProperty('stack', expect.stringContaining('theCaller')));
});

it('reports the retries and the new leader after a failover', async () => {
  await using cluster = await startTestCluster({ nodes: 3, partitions: 1 });
  const { node: leader } = (await cluster.client.put('k', '')).served;
  cluster.kill(leader);
  let node = leader;
  const { traces } = await record(
    async () => ({ node } = (await cluster.client.put('k', '', { timeoutMs: 20_000 })).served),
  );
  expect(node).not.toBe(leader);
  expect(traces).toMatchObject([{ node, outcome: 'ok' }]);
  expect(traces[0]?.attempts).toBeGreaterThan(1);
});
