/** Volumes that fill up: growing writes are refused, everything else works, and deletes give the space back. */
import type { Client } from '@kvorum/client';
import { expect, it } from 'vitest';
import { until, WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { fill } from '@kvorum/test-support/servers/disks';
import { onVolumes, usedShare } from '@kvorum/test-support/servers/volumes';

const VALUE = 'v'.repeat(50_000);
const REFUSAL = {
  code: 'too-large',
  outcome: 'not-applied',
  message: expect.stringMatching(/disks? of n\d/) as string,
};

const keyOf = (number: number): string => `k/${number % 5}/${number}`;

/** Writes with 16 writers until each is refused. Returns the number of keys that were written. */
async function writeUntilRefused(client: Client): Promise<number> {
  let [next, written] = [0, 0];
  const writer = async (): Promise<void> => {
    for (; next < 4000; written += 1) await client.put(keyOf((next += 1)), VALUE);
  };
  await Promise.all(Array.from({ length: 16 }, () => expect(writer()).rejects.toMatchObject(REFUSAL)));
  return written;
}

async function deleteTwoFifths(client: Client): Promise<void> {
  await client.deletePrefix('k/0/');
  await client.deletePrefix('k/1/');
}

function writesResume(client: Client): Promise<unknown> {
  return until('writes to resume', WAIT_MS_MAX, () => client.put('resumed', VALUE));
}

async function backupBytes(client: Client): Promise<number> {
  let bytes = 0;
  for await (const { length } of client.backup()) bytes += length;
  return bytes;
}

it('a full node serves all but growing writes, restarts, and resumes after deletes', async ({ skip }) => {
  const { cluster, client, disks } = await onVolumes(skip, [32]);
  const [disk = ''] = disks;
  const request = (method: string, key: string, idempotencyKey: string): Promise<Response> =>
    fetch(`http://127.0.0.1:${cluster.address(0).port}/v1/kv/${key}`, {
      method,
      headers: { 'idempotency-key': idempotencyKey },
    });
  const first = await request('PUT', 'early', 'before');
  const lease = await client.lease({ ttlMs: 60_000 });
  const lock = await client.mutex('lock').acquire();
  await client.put('{t}/a', 'a');
  await client.put('expiring', 'soon');

  expect((await writeUntilRefused(client)) * VALUE.length).toBeGreaterThan(0.75 * 32 * 2 ** 20);
  expect(await cluster.server(0).status()).toMatchObject({ diskLow: true, diskFull: false });
  expect(await (await cluster.server(0).http('/metrics')).text()).toMatch(/^kvorum_disk_low 1$/m);
  expect((await request('PUT', 'late', 'after')).status).toBe(507);
  expect(await (await request('PUT', 'early', 'before')).text()).toBe(await first.text());
  expect((await request('DELETE', 'early', 'deletion')).status).toBe(200);
  const [put, deleted] = await Promise.allSettled([client.put('batched', 'x'), client.delete(keyOf(2))]);
  expect([put.status, deleted.status]).toEqual(['rejected', 'fulfilled']);
  await client.atomic().delete('{t}/a').commit();
  await client.touch('expiring', 100);
  await until('the key to expire', WAIT_MS_MAX, async () => (await client.get('expiring')) === undefined);
  await client.leases.renew(lease.id);
  await lease.revoke();
  await lock.release();

  // Another program takes what is left.
  fill(disk);
  await cluster.server(0).end('SIGKILL');
  cluster.start(0, { flags: ['--log-level', 'debug'] });
  await cluster.healthy();
  await expect(client.put('late', VALUE)).rejects.toMatchObject(REFUSAL);
  expect((await client.get(keyOf(3)))?.text).toBe(VALUE);
  expect(await backupBytes(client)).toBeGreaterThan(0.7 * 32 * 2 ** 20);

  await deleteTwoFifths(client);
  await cluster.server(0).logged(/reclaimed \S+ MiB/);
  await writesResume(client);
  await until('free space', WAIT_MS_MAX, () => usedShare(disk) < 0.72);
  expect((await client.get(keyOf(3)))?.text).toBe(VALUE);
});

it('three volumes that fill together recover together', async ({ skip }) => {
  const { cluster, client, disks } = await onVolumes(skip, [32, 32, 32], 3);
  await writeUntilRefused(client);
  await deleteTwoFifths(client);
  await writesResume(client);
  await cluster.caughtUp();
  await until('free space', WAIT_MS_MAX, () => disks.every((disk) => usedShare(disk) < 0.72));
});

it('growing writes continue with one of three disks full, and are refused with two', async ({ skip }) => {
  const { cluster, client } = await onVolumes(skip, [16, 32, 256], 3);
  const writtenBytes = (await writeUntilRefused(client)) * VALUE.length;
  expect(writtenBytes).toBeGreaterThan(16 * 2 ** 20);
  expect(await cluster.statuses()).toMatchObject([{ diskLow: true }, { diskFull: false }, { diskLow: false }]);
  expect(await backupBytes(client)).toBeGreaterThan(writtenBytes);
  await deleteTwoFifths(client);
  await writesResume(client);
});

it('deletes of small values leave the compaction its space, although their tombstones exceed the reserve', async ({
  skip,
}) => {
  const { cluster, client, disks } = await onVolumes(skip, [16]);
  const put = (number: number): Promise<unknown> => client.put(keyOf(number).padEnd(150, '.'), 'small');
  const writeAll = async (): Promise<void> => {
    for (let from = 0; from < 200_000; from += 500)
      await Promise.all(Array.from({ length: 500 }, (_, place) => put(from + place)));
  };
  await expect(writeAll()).rejects.toMatchObject({ code: 'too-large' });
  await deleteTwoFifths(client);
  await writesResume(client);
  await until('free space', WAIT_MS_MAX, () => disks.every((disk) => usedShare(disk) < 0.8));
  expect(await cluster.server(0).status()).toMatchObject({ diskFull: false });
});

it('a mass expiry leaves the compaction its space, although renewals keep adding log entries', async ({ skip }) => {
  const { cluster, client, disks } = await onVolumes(skip, [16]);
  const lease = await client.lease({ ttlMs: 600_000 });
  const deadlineMs = performance.now() + 6000;
  const put = (number: number): Promise<unknown> =>
    client.put(keyOf(number).padEnd(150, '.'), 'small', {
      ttlMs: Math.max(100, Math.round(deadlineMs - performance.now())),
    });
  const putAll = (from: number, count: number): Promise<unknown> =>
    Promise.all(Array.from({ length: count }, (_, place) => put(from + place)));
  // A slow machine may reach the deadline before the volume is full. The expiry must be harmless then too.
  for (let from = 0, isFull = false; !isFull && performance.now() < deadlineMs; from += 500)
    await putAll(from, 500).catch((error: unknown) => {
      expect(error).toMatchObject({ code: 'too-large' });
      isFull = true;
    });
  await until('free space after the expiry', 2 * WAIT_MS_MAX, async () => {
    for (let renewals = 0; renewals < 10; renewals += 1) await client.leases.renew(lease.id);
    return disks.every((disk) => usedShare(disk) < 0.5);
  });
  await writesResume(client);
  expect(await cluster.server(0).status()).toMatchObject({ diskLow: false, diskFull: false });
}, 120_000);
