/** `client du`, `cluster set quota`, and the quotas in `cluster status`. */
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Ran } from '@kvorum/test-support/cli/cluster-session';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import type { QuotaFlags } from '../src/cluster/quota-commands.ts';
import { runSetQuota } from '../src/cluster/quota-commands.ts';
import type { ClusterAction } from '../src/cluster/run-command.ts';
import { runClusterCommand } from '../src/cluster/run-command.ts';
import { runStatus } from '../src/cluster/status-command.ts';
import { Output } from '../src/output/output.ts';

const { cluster, run } = useCluster();
const quotas = () => cluster().client.cluster.quotas();
const setQuota = (flags: QuotaFlags, isJson = false) => administer((context) => runSetQuota(context, flags), isJson);
const rowsOf = ({ out }: Ran) => out.trimEnd().replaceAll(/ {2,}/g, '|').split('\n');

async function administer(action: ClusterAction, isJson = false): Promise<Ran> {
  const streams = new Streams();
  const output = new Output(streams.output, streams.error, {});
  const { signal } = new AbortController();
  const context = { client: cluster().client, isJson, timeoutMs: 5000, input: streams.input, output, signal };
  return { status: await runClusterCommand(context, action), out: streams.out, err: streams.err };
}

beforeAll(() => run(String.raw`put logs/a.1 vv; put logs/a.2 vv; put user:1 v; put "\xfe\x1b" v`));
afterEach(async () => {
  vi.restoreAllMocks();
  for (const { prefix } of await quotas()) await cluster().client.cluster.setQuota(prefix, null);
});

describe('du', () => {
  it.each([
    ['du', ['20 B|2|logs/', '7 B|1|user:', String.raw`3 B|1|\xfe\x1b`, '30 B|4|(total)']],
    ['du --limit 1', ['20 B|2|logs/', '10 B|2|(2 more)', '30 B|4|(total)']],
    ['du logs/ --separator .', ['20 B|2|logs/a.', '20 B|2|(total)']],
    ['du none', ['0 B|0|(total)']],
  ])('"%s" prints sizes and key counts with a total', async (line, rows) => {
    expect(rowsOf(await run(line))).toEqual(['SIZE|KEYS|NAME', ...rows]);
  });

  it('prints JSON', async () => {
    const entries = [{ name: 'logs/', database: 0, keys: 2, bytes: 20 }];
    const others = { entries: 2, keys: 2, bytes: 10 };
    expect(objectsOf((await run('du --limit 1 --json')).out)).toEqual([
      { command: 'du', keys: 4, bytes: 30, entries, others, isEstimate: false },
    ]);
  });

  it('marks other databases and an estimate', async () => {
    const report = await cluster().client.du({ prefix: 'user' });
    const entries = report.entries.map((entry) => ({ ...entry, database: 3 }));
    vi.spyOn(cluster().client, 'du').mockResolvedValue({ ...report, entries, isEstimate: true });
    expect(rowsOf(await run('du'))).toEqual([
      'SIZE|KEYS|DB|NAME',
      '7 B|1|3|user:',
      expect.stringContaining('an estimate'),
    ]);
  });

  it('explains that a prefix is no pattern', async () => {
    expect((await run('du logs/*')).err).toContain('pattern');
  });

  it.each([
    ['du --limit 0', 'limit'],
    ['du --limit 10001', 'limit'],
    ['du --separator ""', 'separator'],
    ['du a b', 'du'],
  ])('refuses %s', async (line, word) => {
    expect(await run(line)).toEqual({ status: 1, out: '', err: expect.stringContaining(word) as string });
  });
});

describe('set quota', () => {
  const prefix = 'logs/';

  it('sets, lists and removes each limit, and the quota', async () => {
    expect((await setQuota({})).out).toBe('no quota is set\n');
    expect((await setQuota({ prefix, size: '1KiB' })).out).toContain('the quota of "logs/" is set');
    await setQuota({ prefix, keys: '4' });
    expect(rowsOf(await setQuota({}))).toEqual(['QUOTA|SIZE|KEYS|FULL', 'logs/|20 B of 1 KiB|2 of 4|50 %']);
    expect(objectsOf((await setQuota({ prefix, size: 'off' }, true)).out)).toEqual([
      { command: 'set quota', dryRun: false, quotas: [{ prefix, keys: 2, keysMax: 4, bytes: 20, isEstimate: false }] },
    ]);
    expect((await setQuota({ prefix, state: 'off' })).out).toContain('is removed');
    expect(await setQuota({ prefix, state: 'off' })).toMatchObject({
      status: 0,
      out: 'the prefix "logs/" has no quota\n',
    });
  });

  it.each([
    ['16G', '16 GiB'],
    ['1Gi', '1 GiB'],
    ['16GB', '14.9 GiB'],
  ])('confirms --size %s as %s', async (size, shown) => {
    expect((await setQuota({ prefix, size })).out).toContain(`of ${shown}`);
  });

  it('has library equivalents that also take sizes with a unit', async () => {
    const admin = cluster().client.cluster;
    expect(await admin.setQuota(prefix, { bytes: '512M' })).toMatchObject({ bytesMax: 2 ** 29 });
    expect(await admin.setHistory({ bytes: '2G' })).toMatchObject({ bytes: 2 ** 31 });
    await expect(admin.setQuota(prefix, { bytes: '512' })).rejects.toThrow('a size with a unit');
  });

  it('changes nothing with --dry-run', async () => {
    await setQuota({ prefix, keys: '4' });
    for (const flags of [{ keys: '9' }, { state: 'off' }, { prefix: 'new/', keys: '1' }] as const)
      expect((await setQuota({ prefix, dryRun: true, ...flags })).out).toMatch(/dry run/i);
    expect(await quotas()).toMatchObject([{ prefix, keysMax: 4 }]);
  });

  it('warns of a quota below current usage, which then refuses a put', async () => {
    expect((await setQuota({ prefix, keys: '1' })).err).toContain('at or above its quota: "logs/"');
    expect((await run('put logs/b v')).err).toContain('"logs/" holds 2 keys, and its limit of 1 key');
  });

  it.each<[string, QuotaFlags]>([
    ['needs a prefix', { keys: '1' }],
    ['is empty', { prefix: '', keys: '1' }],
    ['256', { prefix: 'x'.repeat(257), keys: '1' }],
    ['--size', { prefix, size: 'much' }],
    ['--size', { prefix, size: '' }],
    ['--keys', { prefix, keys: '-1' }],
    ['--keys', { prefix, keys: '1.5' }],
    ['takes neither', { prefix, state: 'off', keys: '1' }],
  ])('refuses bad input with "%s"', async (message, flags) => {
    expect(await setQuota(flags)).toEqual({ status: 1, out: '', err: expect.stringContaining(message) as string });
    expect(await quotas()).toEqual([]);
  });
});

it('status lists the quotas, and warns from 80 % on', async () => {
  expect((await administer(runStatus)).out).not.toMatch(/quota/i);
  for (const [prefix, bytes] of Object.entries({ 'a\n': 0, log: 26, 'logs/': 25 }))
    await cluster().client.cluster.setQuota(prefix, { bytes });
  const json = async () => objectsOf((await administer(runStatus, true)).out)[0];
  await expect.poll(async () => (await json())?.['quotas']).toEqual(await quotas());
  const warnings = ((await json())?.['warnings'] as string[]).filter((warning) => warning.includes('quota'));
  expect(warnings).toEqual([
    expect.stringContaining(String.raw`"a\x0a" is reached`),
    expect.stringContaining('"logs/" is 80 % full'),
  ]);
  const text = await administer(runStatus);
  expect(text.status).toBe(0);
  expect(rowsOf(text)).toEqual(expect.arrayContaining([`warning|${warnings[1]}`, 'log|20 B of 26 B|2|76 %']));
});
