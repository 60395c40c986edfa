/** Transactions, guards and snapshot reads whose keys are in several partitions. */
import type { Layout } from '@kvorum/common';
import { encodeUtf8, groupOfKey } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { expect, it } from 'vitest';
import { skippableTime } from '@kvorum/test-support/skippable-time';
import type { Client, Transaction } from '../../src/index.ts';
import { parseToken } from '../../src/index.ts';
import { refusal, sharedCluster } from '../shared-cluster.ts';

const skipping = skippableTime();
const cluster = await sharedCluster();
const { client } = cluster;

const groupOf = (key: string, of = client): number => groupOfKey(of.layout as Layout, encodeUtf8(key));

/** One key in each partition, in the order of the groups. */
function spread(prefix: string, of = client): [string, string, string, ...string[]] {
  const keys: string[] = [];
  const count = (of.layout as Layout).groups.length - 1;
  for (let n = 0; keys.length < count; n += 1)
    if (groupOf(`${prefix}${n}`, of) === keys.length + 1) keys.push(`${prefix}${n}`);
  return keys as ReturnType<typeof spread>;
}

const numberAt = async (tx: Transaction, key: string): Promise<number> => Number((await tx.get(key))?.text ?? 0);
const sumOf = (values: readonly ({ text: string } | undefined)[]) =>
  values.reduce((sum, found) => sum + Number(found?.text ?? 0), 0);

/** Runs `read` while transfers among the keys never stop. */
async function underTransfers<Result>(keys: readonly string[], read: () => Promise<Result>): Promise<Result> {
  let isOver = false;
  const writer = await cluster.connect();
  const load = keys.map(async (from, index) => {
    while (!isOver)
      await writer
        .atomic()
        .add(from, -1)
        .add(keys.at(index - 1)!, 1)
        .commit();
  });
  try {
    return await read();
  } finally {
    isOver = true;
    await Promise.all(load);
  }
}

it('reports the true version of every key, and that of the first written key for the commit', async () => {
  const [checked, ...written] = spread('version');
  const atomic = client.atomic().check(checked, { absent: true });
  for (const key of written) atomic.put(key, '1');
  const result = await atomic.commit();
  const versions = (await client.getMany(written)).map((found) => found?.version);
  expect(result).toMatchObject({ version: versions[0], results: versions.map((version) => ({ version })) });
});

it('guards every kind of write with a lock in another partition', async () => {
  const [name, key] = spread('guard');
  const guard = await client.mutex(name).acquire();
  const put = await client.put(key, '1', { guard });
  expect(await client.cas(key, { expectedVersion: 0 }, '', { guard })).toMatchObject({
    version: put.version,
    text: '1',
  });
  const swapped = await client.cas(key, { expectedVersion: put.version }, '2', { guard });
  expect(await client.get(key)).toMatchObject({ version: swapped.version });
  const added = await client.add(key, 1, { guard });
  expect(await client.touch(key, 60_000, { guard })).toMatchObject({ existed: true });
  expect(await client.persist(key, { guard })).toMatchObject({ existed: true });
  expect(await client.ttl(key)).toMatchObject({ version: added.version, expiresInMs: undefined });
  expect(await client.delete(key, { guard })).toMatchObject({ existed: true });
  await guard.release();
  await expect(client.put(key, 'late', { guard })).rejects.toMatchObject(refusal('lock-lost'));
  expect(await client.get(key)).toBeUndefined();
});

it('writes TTLs and leased keys in any partition', async () => {
  const [timed, ...leased] = spread('lease');
  // The TTL outlasts the poll, so only the revocation removes the keys.
  const lease = await client.lease({ ttlMs: 3_600_000 });
  await client.transaction((tx) => {
    for (const key of leased) tx.put(key, '', { lease });
    tx.put(timed, '', { ttlMs: 60_000 });
  });
  expect((await client.ttl(timed))?.expiresInMs).toBeGreaterThan(0);
  for (const key of leased) expect(await client.ttl(key)).toMatchObject({ lease: lease.id });
  await lease.revoke();
  await expect.poll(() => client.getMany(leased, { snapshot: true })).toEqual(leased.map(() => undefined));
});

it("reading a transaction's key advances the session token to the commit's version", async () => {
  const [home, other] = spread('causal');
  const fresh = await cluster.connect();
  for (let n = 0; n < 5; n += 1) await fresh.put(home, '');
  const { version } = (await client.atomic().put(home, '1').put(other, '1').commit()) as { version: number };
  for (const read of [(by: Client) => by.get(other), (by: Client) => by.cas(other, { expected: '' }, '')]) {
    const reader = await cluster.connect();
    expect((await read(reader))?.version).toBeLessThan(version);
    expect(Math.max(...parseToken(reader.session.token()!).revisions.values())).toBeGreaterThanOrEqual(version);
  }
});

it('advances no group for sequential reads of an idle cluster', async () => {
  await using idle = await startTestCluster({ nodes: 1, partitions: 2 });
  const keys = spread('idle', idle.client);
  for (const key of keys) await idle.client.put(key, '');
  const revisions: unknown[] = [];
  for (const key of [...keys, ...keys, ...keys])
    revisions.push((await idle.client.get(key, { level: 'sequential' }))?.served.revision);
  expect(revisions.slice(4)).toEqual(revisions.slice(2, 4));
});

it('finishes 100 concurrent transfers among ten accounts with the default options', { tags: 'release' }, async () => {
  const accounts = Array.from({ length: 10 }, (_, index) => `hot${index}`);
  const transfers = Array.from({ length: 100 }, (_, n) =>
    client.transaction(async (tx) => {
      const [from, to] = [accounts[n % 10]!, accounts[(n + 1 + (n % 9)) % 10]!];
      const [a, b] = await Promise.all([numberAt(tx, from), numberAt(tx, to)]);
      tx.put(from, String(a - n));
      tx.put(to, String(b + n));
      return tx.attempt;
    }),
  );
  expect(Math.max(...(await Promise.all(transfers)))).toBeLessThan(8);
  expect(sumOf(await client.getMany(accounts))).toBe(0);
});

it('does not deadlock if a retried transaction awaits another one on the same key', async () => {
  const increment = async (tx: Transaction) => tx.put('nested', String((await numberAt(tx, 'nested')) + 1));
  await client.transaction(async (tx) => {
    await increment(tx);
    if (tx.attempt <= 2) await client.outsideTransaction(() => client.transaction(increment));
  });
  expect(await client.get('nested')).toMatchObject({ text: '3' });
});

it('reads one instant with getMany and with a transaction while the keys keep changing', async () => {
  const keys = spread('bank');
  await underTransfers(keys, async () => {
    for (let round = 0; round < 3; round += 1) {
      expect(sumOf(await client.getMany([...keys, 'absent'], { snapshot: true }))).toBe(0);
      const audit = await client.transaction(async (tx) => {
        let sum = 0;
        for (const key of keys) sum += await numberAt(tx, key);
        return sum;
      });
      expect(audit).toBe(0);
    }
  });
});

it('retries a transaction that read two keys as absent which were never absent together', async () => {
  const [a, b] = spread('token');
  await client.put(b, '');
  const found = await client.transaction(async (tx) => {
    const first = await tx.get(a);
    if (tx.attempt === 1) await client.outsideTransaction(() => client.atomic().put(a, '').delete(b).commit());
    const second = await tx.get(b);
    if (tx.attempt === 1) await client.outsideTransaction(() => client.atomic().put(b, '').delete(a).commit());
    return [first, second].filter(Boolean).length;
  });
  expect(found).toBe(1);
});

it('reads a snapshot of a bucket, and refuses a weak level or invalid arguments', async () => {
  const bucket = client.bucket('snapshot');
  await client.atomic().in(bucket).put('a', 1).put('b', 2).commit();
  expect(await bucket.getMany(['a', 'c', 'b'], { snapshot: true })).toMatchObject([
    { value: 1 },
    undefined,
    { value: 2 },
  ]);
  expect(await client.getMany([], { snapshot: true })).toEqual([]);
  for (const options of [{ snapshot: true, level: 'session' }, { snapshot: 'yes' }])
    await expect(client.getMany(['k'], options as never)).rejects.toMatchObject(refusal('bad-request', /snapshot/));
  await expect(client.getMany(['k', ''], { snapshot: true })).rejects.toMatchObject(refusal('bad-request'));
});

it('refuses too many keys or bytes, and leaves no lock', async () => {
  const keys = spread('large');
  const [many, large] = [client.atomic(), client.atomic()];
  for (let n = 0; n < 2000; n += 1) many.put(keys[n % keys.length]!, '');
  for (const key of keys) large.put(key, new Uint8Array(500_000));
  for (const atomic of [many, large]) await expect(atomic.commit()).rejects.toMatchObject(refusal('too-large'));
  await Promise.all(keys.map((key) => client.put(key, new Uint8Array(500_000))));
  const reads = keys.reduce((atomic, key) => atomic.get(key), client.atomic());
  await expect(reads.commit()).rejects.toMatchObject(refusal('too-large'));
  await Promise.all(keys.map((key) => client.delete(key)));
});

it.each(['kill', 'partition'] as const)('says that nothing was applied after a %s of a participant', async (fault) => {
  await using split = await startTestCluster({ nodes: 2, partitions: 6, replication: 1 });
  const keys = spread('quorum', split.client);
  const nodes = await Promise.all(keys.map((key) => split.leaderOf(key)));
  const [a, b] = keys.filter((_, index) => nodes[index] === 1) as [string, string];
  const lost = keys[nodes.indexOf(2)]!;
  if (fault === 'kill') split.kill(2);
  else split.partition([2]);
  const commit = split.client.atomic().put(a, '1').put(b, '1').put(lost, '1').commit({ timeoutMs: 2000 });
  await expect(skipping(commit)).rejects.toMatchObject(refusal('unavailable', /did not vote/));
  expect(await split.client.getMany([a, b], { snapshot: true })).toEqual([undefined, undefined]);
});
