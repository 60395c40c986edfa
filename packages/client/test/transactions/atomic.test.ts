/** `client.atomic()` against a real cluster. */
import { expect, it } from 'vitest';
import type { Atomic } from '../../src/index.ts';
import { outcomeOf, refusal, sharedCluster } from '../shared-cluster.ts';

const { client } = await sharedCluster();

it('applies operations in order at one version, with one result each', async () => {
  await client.put('{a}/old', 'x');
  const result = await client
    .atomic()
    .check('{a}/old', { value: 'x' })
    .check('{a}/new', { absent: true })
    .put('{a}/new', '40')
    .add('{a}/new', 2)
    .get('{a}/new')
    .delete('{a}/old')
    .get('{a}/old')
    .commit();
  const version = (await client.get('{a}/new'))?.version;
  expect(result).toMatchObject({
    applied: true,
    version,
    results: [
      { type: 'put', version },
      { type: 'add', value: 42n, version },
      { type: 'get', keyText: '{a}/new', text: '42', version },
      { type: 'delete', existed: true },
      { type: 'get', value: undefined, version: 0 },
    ],
  });
  expect(JSON.stringify(result)).toContain('"value":"42"');
});

it('writes nothing if a check fails, and reports each failed check', async () => {
  const { version } = await client.put('{b}/x', 'one');
  const atomic = client.atomic().check('{b}/x', { version }).check('{b}/y', { exists: true });
  expect(await atomic.check('{b}/x', { value: 'two' }).put('{b}/z', '').commit()).toMatchObject({
    applied: false,
    failed: [
      { keyText: '{b}/y', version: 0, text: undefined },
      { keyText: '{b}/x', version, text: 'one' },
    ],
  });
  expect(await client.get('{b}/z')).toBeUndefined();
});

it('writes nothing if a counter leaves its bounds', async () => {
  const commit = client.atomic().put('{c}/order', '').add('{c}/stock', -1, { min: 0 }).commit();
  await expect(commit).rejects.toMatchObject(refusal('out-of-range'));
  expect(await client.count({ prefix: '{c}' })).toBe(0);
});

it('names the counter, its value and the bound that it would cross', async () => {
  await client.put('seats', '2');
  const spread = ['a', 'b', 'c', 'd'].reduce(
    (atomic, key) => atomic.add(`bounded/${key}`, 1, { max: 9 }),
    client.atomic(),
  );
  await expect(spread.add('seats', -3, { min: 0, max: 5 }).commit()).rejects.toMatchObject({
    key: 'seats',
    detail: 'counter "seats": adding -3 to 2 gives -1, which is below min 0; nothing was changed',
  });
  const key = Uint8Array.of(0xff);
  const twice = client.transaction((tx) => [1, 2].forEach(() => tx.add(key, 4, { max: 5 })));
  await expect(twice).rejects.toMatchObject({
    key,
    ...refusal('out-of-range', /"\\xff": adding 4 to 4 gives 8, which is above max 5/),
  });
});

it('copies keys and values when a step is added, and refuses reuse after commit', async () => {
  const [key, value] = [Buffer.from('{d}/k'), Buffer.from('v')];
  const atomic = client.atomic().put(key, value).add('{d}/n', 1);
  key.fill(0);
  value.fill(0);
  const first = atomic.commit();
  await expect(atomic.commit()).rejects.toMatchObject(refusal('bad-request', /already/));
  expect(() => atomic.delete('{d}/k')).toThrow(/already/);
  await first;
  expect(await client.getMany(['{d}/k', '{d}/n'])).toMatchObject([{ text: 'v' }, { text: '1' }]);
});

it('obeys a guard, given as a step or as an option', async () => {
  const held = await client.mutex('e').acquire();
  expect(await client.atomic().guard(held).put('{e}/k', '1').commit()).toMatchObject({ applied: true });
  await held.release();
  await expect(client.atomic().guard(held).delete('{e}/k').commit()).rejects.toMatchObject(refusal('lock-lost'));
  await expect(client.atomic().delete('{e}/k').commit({ guard: held })).rejects.toMatchObject(refusal('lock-lost'));
});

const repeat = (atomic: Atomic, count: number, value: Uint8Array): Atomic =>
  Array.from({ length: count }).reduce<Atomic>((each, _, index) => each.put(`{f}/${index}`, value), atomic);

it.each<[string, string, (atomic: Atomic) => Atomic]>([
  ['no step', 'bad-request', (atomic) => atomic],
  ['an empty key', 'bad-request', (atomic) => atomic.get('')],
  ['no condition', 'bad-request', (atomic) => atomic.check('k', undefined as never)],
  ['an undefined version', 'bad-request', (atomic) => atomic.check('k', { version: undefined as never })],
  ['two conditions', 'bad-request', (atomic) => atomic.check('k', { version: 1, value: '' })],
  ['exists: false', 'bad-request', (atomic) => atomic.check('k', { exists: false as never })],
  ['min above max', 'bad-request', (atomic) => atomic.add('k', 1, { min: 2, max: 1 })],
  ['a fractional bound', 'bad-request', (atomic) => atomic.add('k', 1, { max: 0.5 })],
  ['null as options', 'bad-request', (atomic) => atomic.put('k', '', null as never)],
  ['an undefined guard', 'bad-request', (atomic) => atomic.guard(undefined as never).put('k', '')],
  ['a name as a bucket', 'bad-request', (atomic) => atomic.in('users' as never) as never],
  ['1,001 operations', 'too-large', (atomic) => repeat(atomic, 1001, new Uint8Array())],
  ['2 MiB', 'too-large', (atomic) => repeat(atomic, 2, new Uint8Array(1024 * 1024))],
])('refuses %s, without disturbing the batch', async (_, code, build) => {
  const neighbour = client.put('{f}/neighbour', '');
  await expect(outcomeOf(() => build(client.atomic()).commit())).rejects.toMatchObject(refusal(code));
  await neighbour;
});
