/** The TTLs of an import count from the export. */
import { Readable } from 'node:stream';
import { afterEach, expect, test, vi } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const HOUR_MS = 3_600_000;
const { cluster, run } = useCluster();
const pipe = (text: string, ...flags: string[]) =>
  run(['import', '-', ...flags], { input: Readable.from([Buffer.from(text)]) });

async function hoursLeft(...keys: string[]): Promise<(number | 'absent')[]> {
  const lifetimes = await Promise.all(keys.map((key) => cluster().client.ttl(key)));
  return lifetimes.map((found) => (found ? Math.round((found.expiresInMs ?? Infinity) / HOUR_MS) : 'absent'));
}

/** Exports three keys as if two hours ago, and deletes them. */
async function earlierExport(...flags: string[]): Promise<string> {
  await run('put session 1 --ttl 1h; put cache 2 --ttl 5h; put setting 3');
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() - 2 * HOUR_MS);
  const { out } = await run(['export', ...flags]);
  clock.mockRestore();
  await cluster().client.deletePrefix('', { all: true });
  return out;
}

afterEach(() => cluster().client.deletePrefix('', { all: true }));

test.each([[[]], [['--no-snapshot']]])('the time since an export with the flags %j counts', async (flags) => {
  expect(await pipe(await earlierExport(...flags))).toMatchObject({
    status: 0,
    out: 'OK 2 keys imported from jsonl, 1 expired\n',
    err: expect.stringContaining('--restart-ttls') as string,
  });
  expect(await hoursLeft('session', 'cache', 'setting')).toEqual(['absent', 3, Infinity]);
});

test('--restart-ttls counts from the import', async () => {
  expect(await pipe(await earlierExport(), '--restart-ttls')).toMatchObject({ status: 0, err: '' });
  expect(await hoursLeft('session', 'cache', 'setting')).toEqual([1, 5, Infinity]);
});

test('an expired record overwrites nothing, and a dry run counts it', async () => {
  const file = await earlierExport();
  await run('put session new');
  expect(objectsOf((await pipe(file, '--dry-run', '--json')).out)).toMatchObject([{ keys: 3, written: 2, expired: 1 }]);
  await pipe(file, '--overwrite');
  expect((await cluster().client.get('session'))?.text).toBe('new');
});

test('a table may have deadlines, and TTLs of any allowed length', async () => {
  const nowMs = Date.now();
  const rows = [`a,1,,${nowMs - HOUR_MS}`, `b,2,,${nowMs + HOUR_MS}`, `c,3,${87_000_000 * HOUR_MS},`];
  expect((await pipe(['key,value,ttlMs,Expires at (ms)', ...rows].join('\n'))).status).toBe(0);
  expect(await hoursLeft('a', 'b', 'c')).toEqual(['absent', 1, 87_000_000]);
});

test.each(['1798761600', '1798761600000000', '1.79876E+12', '2027-01-01'])(
  'the deadline %s is refused',
  async (text) => {
    const { status, err } = await pipe(`key,value,expiresAtMs\na,1,\nb,2,${text}\n`);
    expect([status, await hoursLeft('a')]).toEqual([1, ['absent']]);
    expect(err).toContain(`line 3: "expiresAtMs" is "${text}"; give whole milliseconds since 1970`);
  },
);
