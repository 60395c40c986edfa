/** Options that would make a call unsafe if it ignored them. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { createClient, json } from '../src/index.ts';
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
    await expect(write(options as never)).rejects.toMatchObject(refusal('bad-request', /guard/));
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

const calls: Calls = {
  bucket: (options) => client.bucket('b', options),
  watch: (options) => client.watch(options),
  mirror: (options) => client.mirror('p', options),
  ttl: (options) => client.ttl(KEY, options),
  mutex: (options) => client.mutex('m', options),
  acquire: (options) => client.mutex('m').acquire(options),
  'leases.list': (options) => client.leases.list(options),
  'bucket.get': (options) => bucket.get('k', options),
  'bucket.scan': (options) => collect(bucket.scan(options)),
  'atomic().put': (options) => client.atomic().put(KEY, '1', options),
};

it.each(Object.entries(calls))('%s refuses unknown options and misplaced arguments', async (_, call) => {
  for (const options of [{ leaseId: 'x' }, json(), 5, [1], AbortSignal.abort()])
    await expect(outcomeOf(() => call(options as never))).rejects.toMatchObject(
      refusal('bad-request', /its options are \w+/),
    );
});

const lifetimes = 'ttl TTL ttlMS keepTTL EX px exat expireIn expiresAt ttlSeconds expiresIn maxAge ttl_ms';
const existence = 'NX xx ifNotExists onlyIfAbsent';
const comparisons = 'ifVersion ifMatch version versionstamp expectedVersion expected prevValue cas';
const bounds = 'min max';
const always = 'fencingToken dryRun dry-run';
/** The other writes refuse every unknown option. */
const riskyFor = {
  put: [always, lifetimes, existence, comparisons],
  cas: [always, lifetimes],
  delete: [always, comparisons],
};

it.each(Object.entries(writes))('%s refuses unknown options that are unsafe to ignore', async (method, write) => {
  const held = await client.mutex('misplaced').acquire();
  onTestFinished(() => held.release());
  const names = (riskyFor[method] ?? [always, lifetimes, existence, comparisons, bounds]).join(' ').split(' ');
  const misplaced = [1000, 'EX', null, ['EX', 1], new Map([['ttlMs', 1]]), Uint8Array.of(1), held];
  if (method !== 'delete') misplaced.push(new Date(), held.lease);
  for (const options of [...names.map((name) => ({ [name]: 1000 })), ...misplaced])
    await expect(write(options as never), JSON.stringify(options)).rejects.toMatchObject(refusal('bad-request'));
  expect(await client.get(KEY)).toBeUndefined();
});

it('only warns of harmless options', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const names = [
    'timeoutSeconds',
    'maxRetries',
    'requestId',
    'traceId',
    'label',
    'level',
    'comment',
    'throttle',
    'foo',
    'build',
    'leese',
  ];
  for (const name of names) await client.put('harmless', '1', { [name]: 1 });
  expect(warn).toHaveBeenCalledTimes(names.length);
  warn.mockRestore();
});

it('accepts harmless values in shared options, but refuses unsafe values of the same options', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const shared = { ttlMs: 60_000, nx: 0, overwrite: true, dryRun: false, appVersion: '1.2', token: 'kvorum_abc' };
  for (const options of [shared, new AbortController()]) {
    await client.put('shared', '1', options);
    expect(await client.delete('shared', options)).toMatchObject({ existed: true });
  }
  // The earlier warning must not let another value pass.
  for (const options of [
    { nx: 1 },
    { overwrite: false },
    { dryRun: true },
    { expectedVersion: 0 },
    { keepTtl: true, ex: 60 },
  ])
    await expect(client.put('shared', '1', options as never)).rejects.toMatchObject(refusal('bad-request'));
  warn.mockRestore();
});

it("takes the servers from a program's configuration", async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const config = { servers: '127.0.0.1:7', port: 3000, nodeEnv: 'test', name: 'worker:1' };
  const module = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } }) as object;
  for (const created of [config, Object.assign(module, config)].map(createClient)) {
    expect(created.servers).toEqual([{ host: '127.0.0.1', port: 7 }]);
    await created.close();
  }
  expect(() => createClient({ port: 3000 } as never)).toThrow(/no option "port"/);
  warn.mockRestore();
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
