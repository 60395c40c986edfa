/** A revert gives values their deadlines back, and says which keys it cannot give theirs. */
import { expect, it, vi } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, run } = useCluster();
const MINUTE_MS = 60_000;
const ttlMs = 10 * MINUTE_MS;

async function moment(): Promise<string> {
  const to = new Date();
  await vi.waitUntil(() => Date.now() > to.getTime() + 1, { interval: 1 });
  return to.toISOString();
}

/** The time that each key under the prefix has left, rounded to ten minutes. */
async function minutesLeft(prefix: string): Promise<Record<string, number | undefined>> {
  const { client } = cluster();
  const left = {};
  for await (const { keyText } of client.keys({ prefix })) {
    const { expiresInMs } = await client.ttl(keyText);
    left[keyText.slice(prefix.length)] = expiresInMs && 10 * Math.round(expiresInMs / ttlMs);
  }
  return left;
}

async function expire(key: string): Promise<void> {
  await cluster().client.touch(key, 100);
  await cluster().client.waitFor(key, (found) => found === undefined);
}

it('gives each key of a prefix the deadline that its value had when it was replaced', async () => {
  const { client } = cluster();
  for (const key of ['deleted', 'overwritten', 'persisted', 'same-value', 'touched'])
    await client.put(`a/${key}`, 'old', { ttlMs });
  await client.put('a/permanent', 'old');
  await client.touch('a/touched', 3 * ttlMs);
  await client.persist('a/persisted');
  const words = ['revert', '--prefix', 'a/', '--to', await moment()];
  for (const key of ['deleted', 'touched']) await client.delete(`a/${key}`);
  await client.put('a/overwritten', 'new');
  for (const key of ['permanent', 'persisted', 'same-value']) await client.put(`a/${key}`, 'old', { ttlMs: 5 * ttlMs });

  expect(await run(words)).toMatchObject({ status: 0, out: expect.stringContaining('OK 6 keys restored, 0 deleted') });
  expect(await minutesLeft('a/')).toStrictEqual({
    deleted: 10,
    overwritten: 10,
    permanent: undefined,
    persisted: undefined,
    'same-value': 10,
    touched: 30,
  });
  expect((await run(words)).out).toContain('OK 0 keys restored');
});

it('skips the expired keys of a prefix, and revives them on request', async () => {
  const { client } = cluster();
  await client.put('b/session', 'old', { ttlMs });
  await client.put('b/touched', 'old');
  const words = ['revert', '--prefix', 'b/', '--to', await moment()];
  await Promise.all(['b/session', 'b/touched'].map(expire));

  const skipped = await run(words);
  expect(skipped).toMatchObject({ status: 3, out: expect.stringMatching(/skip\tb\/session\t.*--restore-ttl/) });
  expect(await minutesLeft('b/')).toEqual({});
  const preview = await run([...words, '--restore-ttl', '--dry-run'], { json: true });
  expect(objectsOf(preview.out).at(-1)).toMatchObject({ restored: 2, withoutDeadline: 1, withoutTtl: 1 });
  const { out } = await run([...words, '--restore-ttl']);
  expect(out).toContain('1 key had a TTL, and would come back without one');
  expect(out).toContain('OK 2 keys restored (1 without TTL), 0 deleted');
  expect(await minutesLeft('b/')).toStrictEqual({ session: 10, touched: undefined });
});

it('gives one key its deadline, and refuses a version that has expired', async () => {
  const { client } = cluster();
  const { version } = await client.put('c/k', 'old', { ttlMs });
  await client.touch('c/k', 3 * ttlMs);
  await client.put('c/k', 'new');
  const reverted = await client.revert('c/k', version);
  expect(reverted).not.toHaveProperty('isDeadlineUnknown');
  expect(await minutesLeft('c/')).toEqual({ k: 30 });

  const brief = await client.put('c/k', 'brief', { ttlMs });
  await expire('c/k');
  const words = ['revert', 'c/k', String(brief.version)];
  expect(await run(words)).toMatchObject({ status: 3, err: expect.stringMatching(/has expired.*--restore-ttl/s) });
  expect(await minutesLeft('c/')).toEqual({});
  expect(await run([...words, '--restore-ttl'])).toMatchObject({ status: 0 });
  expect(await minutesLeft('c/')).toEqual({ k: 10 });
});

it('makes the value of an ended lease permanent only on request', async () => {
  const { client } = cluster();
  const lease = await client.lease({ ttlMs });
  const { version } = await client.put('d/k', 'v', { lease });
  await lease.revoke();
  await expect(client.revert('d/k', version)).rejects.toMatchObject({ code: 'not-in-history', outcome: 'not-applied' });
  expect(await client.revert('d/k', version, { restoreTtl: true })).toMatchObject({ type: 'put' });
});

it('says so if one key comes back without its TTL', async () => {
  const { version } = await cluster().client.put('e/k', 'v');
  await expire('e/k');
  const { out } = await run(['revert', 'e/k', String(version), '--restore-ttl']);
  expect(out).toMatch(/^OK version \d+, without the TTL that it had/);
});
