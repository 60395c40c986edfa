/** Options that would make a call unsafe if it ignored them. */
import { expect, it } from 'vitest';
import { json } from '../src/index.ts';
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
  for (const options of [{ leaseId: 'x' }, json(), 5, [], AbortSignal.abort()])
    await expect(outcomeOf(() => call(options as never))).rejects.toMatchObject(
      refusal('bad-request', /its options are \w+/),
    );
});
