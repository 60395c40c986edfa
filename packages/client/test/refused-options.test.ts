/** Unknown and misplaced options. */
import { inspect } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { connect, createClient, json } from '../src/index.ts';
import { collect, outcomeOf, refusal, sharedCluster } from './shared-cluster.ts';

const { client } = await sharedCluster();
const bucket = client.bucket('{r}');
const KEY = '{r}/k';

/** `never` lets a test pass what the types forbid. */
type Calls = Record<string, (options: never) => unknown>;

const writes: Calls = {
  put: (options) => client.put(KEY, '1', options),
  cas: (options) => client.cas(KEY, { expectedVersion: 0 }, '1', options),
  add: (options) => client.add(KEY, 1, options),
  delete: (options) => client.delete(KEY, options),
  touch: (options) => client.touch(KEY, 1000, options),
  persist: (options) => client.persist(KEY, options),
  deletePrefix: (options) => client.deletePrefix(KEY, options),
  commit: (options) => client.atomic().put(KEY, '1').commit(options),
  transaction: (options) => client.transaction((tx) => tx.put(KEY, '1'), options),
  'bucket.put': (options) => bucket.put('k', 1, options),
  'bucket.update': (options) => bucket.update('k', () => 1, options),
};

it.each(Object.entries(writes))('%s rejects a missing guard and the option lock', async (_, write) => {
  for (const options of [{ guard: undefined }, { guard: null }, { lock: { name: 'r', token: 1 } }])
    await expect(write(options as never)).rejects.toMatchObject(refusal('bad-request', /guard|no option "lock"/));
  expect(await client.get(KEY)).toBeUndefined();
});

const steps: [method: string, ...args: unknown[]][] = [
  ['put', 'k', '1'],
  ['add', 'k', 1],
  ['delete', 'k'],
  ['get', 'k'],
  ['check', 'k', { absent: true }],
];

it.each(steps)('the step %s refuses a guard', async (method, ...args) => {
  await client.transaction((tx) => {
    const targets = [client.atomic(), client.atomic().in(bucket), tx, tx.in(bucket)] as unknown as Record<
      string,
      (...args: unknown[]) => unknown
    >[];
    const attempts = targets
      .filter((target) => method in target)
      .flatMap((target) =>
        [{ name: 'r', token: 1 }, undefined].map((guard) => outcomeOf(() => target[method]?.(...args, { guard }))),
      );
    const expected = refusal('bad-request', /commit\(\{ guard \}\)/);
    return Promise.all(attempts.map((attempt) => expect(attempt).rejects.toMatchObject(expected)));
  });
});

const indexed = client.bucket('{i}', { indexes: { name: { key: String, unique: true } } });
const index = indexed.index('name');
const REBALANCE = { type: 'rebalance' } as const;
const LEASE_ID = '00000000000001';

const calls: Calls = {
  ...writes,
  connect: (options) => connect('127.0.0.1:7', options),
  namespace: (options) => client.namespace('n/', options),
  get: (options) => client.get(KEY, options),
  getMany: (options) => client.getMany([KEY], options),
  scan: (options) => collect(client.scan(options)),
  keys: (options) => collect(client.keys(options)),
  count: (options) => client.count(options),
  du: (options) => client.du(options),
  ttl: (options) => client.ttl(KEY, options),
  history: (options) => collect(client.history(options)),
  revert: (options) => client.revert(KEY, 1, options),
  revertPrefix: (options) => client.revertPrefix(KEY, options),
  watch: (options) => client.watch(options),
  mirror: (options) => client.mirror('p', options),
  waitFor: (options) => client.waitFor(KEY, () => true, options),
  backup: (options) => collect(client.backup(options)),
  restore: (options) => client.restore(() => [], options),
  verify: (options) => client.verify(options),
  inspect: (options) => client.inspect(client.servers[0], options),
  ready: (options) => client.ready(options),
  lease: (options) => client.lease(options),
  mutex: (options) => client.mutex('m', options),
  acquire: (options) => client.mutex('m').acquire(options),
  run: (options) => client.mutex('m').run(() => 1, options),
  campaign: (options) => client.election('e').campaign('me', options),
  'leases.list': (options) => client.leases.list(options),
  'leases.revoke': (options) => client.leases.revoke(LEASE_ID, options),
  'locks.list': (options) => client.locks.list(options),
  'tokens.create': (options) => client.tokens.create({ name: 'n', role: 'reader' }, options),
  'tokens.list': (options) => client.tokens.list(options),
  'tokens.revoke': (options) => client.tokens.revoke('n', options),
  'cluster.plan': (options) => client.cluster.plan(REBALANCE, options),
  'cluster.change': (options) => client.cluster.change(REBALANCE, options),
  'cluster.progress': (options) => client.cluster.progress(options),
  'cluster.canStop': (options) => client.cluster.canStop(1, options),
  'cluster.planRecovery': (options) => client.cluster.planRecovery(options),
  'cluster.recover': (options) => client.cluster.recover({}, options),
  'cluster.finalize': (options) => client.cluster.finalize(options),
  'cluster.enforceSecurity': (options) => client.cluster.enforceSecurity(options),
  'cluster.purgeHistory': (options) => client.cluster.purgeHistory(options),
  'cluster.setHistory': (options) => client.cluster.setHistory({}, options),
  bucket: (options) => client.bucket('b', options),
  'bucket.get': (options) => bucket.get('k', options),
  'bucket.scan': (options) => collect(bucket.scan(options)),
  'bucket.page': (options) => bucket.page(options),
  'bucket.history': (options) => collect(bucket.history(options)),
  'bucket.watch': (options) => bucket.watch(options),
  'bucket.revert': (options) => bucket.revert('k', 1, options),
  'bucket.clear': (options) => bucket.clear(options),
  'bucket.migrate': (options) => bucket.migrate({}, options),
  'indexed.touch': (options) => indexed.touch('k', 1000, options),
  'index.getAll': (options) => index.getAll('a', options),
  'index.count': (options) => index.count(options),
  'atomic().put': (options) => client.atomic().put(KEY, '1', options),
};

it.each(Object.entries(calls))('%s refuses an unknown option, and lists its own', async (_, call) => {
  for (const options of [{ begin: 'a' }, { expiresInMs: 0 }, { nx: false }, { namespace: 'n/' }, json()])
    await expect(outcomeOf(() => call(options as never))).rejects.toMatchObject(
      refusal('bad-request', /has no option "\w+"; its options are \w+/),
    );
  expect(await client.get(KEY)).toBeUndefined();
});

it.each(Object.entries(calls))('%s refuses another argument in place of its options', async (_, call) => {
  const held = await client.mutex('misplaced').acquire();
  onTestFinished(() => held.release());
  const containers = [['EX', 1], new Map([['ttlMs', 1]]), Buffer.from('a/'), Promise.resolve({})];
  for (const options of [1000, 'EX', new Date(), AbortSignal.abort(), held, held.lease, ...containers])
    await expect(
      outcomeOf(() => call(options as never)),
      inspect(options),
    ).rejects.toMatchObject(refusal('bad-request'));
  expect(await client.get(KEY)).toBeUndefined();
});

it('takes an option whose value is undefined as absent', async () => {
  const unset = { start: undefined, ttl: undefined, lock: undefined, reverse: undefined } as never;
  await client.put('{u}/k', '1', unset);
  expect(await client.get('{u}/k', unset)).toMatchObject({ text: '1' });
  expect(await collect(client.keys({ ...unset, prefix: '{u}/' }))).toHaveLength(1);
  expect(await client.delete('{u}/k', unset)).toMatchObject({ existed: true });
});

it.each([1, 'true', null])('refuses %j as reverse', async (reverse) => {
  const options = { reverse } as never;
  for (const items of [client.scan(options), client.keys(options), bucket.scan(options), bucket.keys(options)])
    await expect(collect(items)).rejects.toMatchObject(refusal('bad-request', /reverse must be true or false/));
});

it('close refuses an unknown option, but not the arguments of an event listener', async () => {
  const other = createClient('127.0.0.1:7');
  await expect(other.close({ timeout: 5 } as never)).rejects.toMatchObject(refusal('bad-request', /"timeout"/));
  await other.close(new Event('abort') as never);
  await expect(other.get(KEY)).rejects.toMatchObject({ code: 'closed' });
});

it('refuses an option in the wrong place', async () => {
  const ttl = { ttlMs: 1000 };
  const call = (target: object, method: string, ...args: unknown[]): unknown =>
    (target as Record<string, (...args: unknown[]) => unknown>)[method]?.(...args);
  for (const misuse of [
    () => call(client, 'put', KEY, '1', undefined, ttl),
    () => call(client, 'delete', KEY, { recursive: true }),
    () => call(client, 'cas', KEY, { expectedVersion: 0, ...ttl }, '1'),
    () => call(client, 'mutex', 'm', {}, ttl),
    () => call(bucket, 'put', 'k', 1, {}, ttl),
    () => call(client.atomic(), 'put', KEY, '1', {}, ttl),
    () => call(client.atomic().put(KEY, '1').in(bucket), 'commit', {}, ttl),
    () => client.transaction((tx) => call(tx, 'put', KEY, '1', {}, ttl)),
    () => call(client, 'restore', () => [], { dryRun: true }),
    () => call(client.cluster, 'change', { type: 'rebalance' }, { dryRun: true }),
    () => call(client.cluster, 'change', { type: 'rebalance', dryRun: true }),
    () => call(client.tokens, 'create', { name: 'n', role: 'reader' }, { prefixes: ['a'] }),
  ])
    await expect(outcomeOf(misuse)).rejects.toMatchObject(refusal('bad-request', /no option|too many arguments/));
  expect(await client.get(KEY)).toBeUndefined();
});

it('takes the servers as an address, a list or a URL', async () => {
  const url = new URL('http://127.0.0.1:7');
  for (const servers of ['127.0.0.1:7', ['127.0.0.1:7'], 'ws://127.0.0.1:7', url.href, url, [url]]) {
    await using created = createClient(servers, { timeoutMs: 100 });
    expect(created.servers).toEqual([{ host: '127.0.0.1', port: 7 }]);
  }
  await using secure = createClient(new URL('wss://127.0.0.1:443'));
  expect(secure.servers).toEqual([{ host: '127.0.0.1', port: 443 }]);
  await using plain = createClient(new URL('http://localhost'));
  expect(plain.servers).toEqual([{ host: 'localhost', port: 80 }]);
});

it.each<unknown[]>([
  ...[null, 7, 'db:', 'redis://db:7', 'ws://db:7/2', 'ws://ann:hunter2@db:7', 'ws://db:7?token=hunter2'].map((each) => [
    each,
  ]),
  ...['host', 'port', 'url', 'endpoints', 'server', 'ssl', 'password', 'keyPrefix'].map((name) => [{ [name]: 'x' }]),
  [{ db: 2 }],
  [{}, 'db:7'],
  [{ servers: [] }],
  [{}, { tls: true }],
  [undefined, 'db:7'],
  ['db:7', { servers: 'db:8' }],
])('refuses to create a client of %j', (...args) => {
  expect(() => createClient(...(args as []))).toThrow(
    expect.objectContaining(refusal('bad-request', /^(?!.*hunter2)/)),
  );
});
