import { describe, expect, it, vi } from 'vitest';
import { newClient, objectsOf, start, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import type { HistoryFlags } from '../src/cluster/history-commands.ts';
import { runPurgeHistory, runSetHistory } from '../src/cluster/history-commands.ts';
import { runClusterCommand } from '../src/cluster/run-command.ts';
import { Output } from '../src/output/output.ts';

const { cluster, run } = useCluster();

/** The lines without their times. */
const rowsOf = (out: string) =>
  out
    .trimEnd()
    .split('\n')
    .map((line) => line.replace(/\t\d{4}-[\d-]+T[\d:.]+Z/, ''));

describe('history', () => {
  it('lists puts, deletions and expiries, newest first, with previous values', async () => {
    const client = await newClient();
    const first = await client.put('k', 'old');
    await client.cluster.purgeHistory();
    await client.cluster.setHistory({ keepPrevious: ['k'] });
    await client.delete('k');
    await client.cluster.setHistory({ keepPrevious: [] });
    const brief = await client.put('k', 'brief', { ttlMs: 100 });
    await client.waitFor('k', (entry) => entry === undefined);
    expect(rowsOf((await start(['history', 'k'], { client }).done).out)).toEqual([
      expect.stringMatching(`^\\d+\t-\texpired\tk\t\twas version ${brief.version}: brief$`),
      `${brief.version}\t-\tput\tk\tbrief`,
      expect.stringMatching(`^\\d+\t-\tdelete\tk\t\twas version ${first.version}: old$`),
    ]);
    const objects = objectsOf((await start('history k --json', { client }).done).out);
    expect(objects[2]).toMatchObject({ type: 'delete', previous: { value: 'old', version: first.version } });
  });

  it('escapes control characters, and marks bytes that are not UTF-8', async () => {
    const { version } = await cluster().client.put('esc\t\x1b[2J', Uint8Array.of(0x0a, 0xff));
    expect(rowsOf((await run('history esc --prefix')).out)).toEqual([
      `${version}\t-\tput\tesc\\x09\\x1b[2J\t\\x0a\\xff`,
    ]);
    expect(objectsOf((await run('history esc --prefix --json')).out)).toMatchObject([
      { command: 'history', type: 'put', key: 'esc\t\x1b[2J', value: 'Cv8=', encoding: 'base64', version },
    ]);
  });

  it('pages across partitions with --limit and --cursor', async () => {
    for (let i = 0; i < 6; i += 1) await cluster().client.put(`page/${i}`, `${i}`);
    const all = await run('history page/ --prefix');
    const first = await run('history page/ --prefix --limit 3');
    const [cursor] = /--cursor \S+/.exec(first.err) ?? [];
    const second = await run(`history page/ --prefix --limit 3 ${cursor}`);
    expect(rowsOf(all.out)).toHaveLength(6);
    expect(first.out + second.out).toBe(all.out);
    expect(second.err).toBe('');
  });

  it('leaves out what is older than --since, and says why a result may be empty', async () => {
    await cluster().client.put('recent', '1');
    expect((await run('history recent --since 1h')).out).toContain('recent');
    const later = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 2 * 3_600_000);
    const empty = await run('history recent --since 1h').finally(() => later.mockRestore());
    expect(empty).toMatchObject({ status: 0, out: '' });
    expect(empty.err).toMatch(/older than --since.*trimmed or purged, or history is off.*add --prefix/);
    expect((await run('history rec* --prefix')).err).toContain('try "history rec --prefix"');
  });

  it.each([
    ['history', 'history needs KEY'],
    ['history --since 1h', 'history needs KEY'],
    ['history a b', 'too many arguments'],
    ['history k --since 60', '--since needs a unit'],
    ['history k --limit 0', '--limit takes a whole number from 1'],
    ['history k --cursor x', 'Start again without --cursor'],
    ['txn; history k; commit', 'cannot be part of a transaction'],
    ['revert k', 'revert needs VERSION'],
    ['revert k --to 10m', 'revert --prefix PREFIX --to MOMENT'],
    ['revert --prefix k', 'revert --prefix PREFIX --to MOMENT'],
    ['revert --prefix --to 10m', 'add --all'],
    ['revert --prefix k --to 10', 'a duration such as 10m'],
    ['revert --prefix k --to 1s --if-version 1', 'not both'],
    ['revert k v2', 'VERSION takes a whole number from 1'],
    ['revert k 2 --if-version x', '--if-version takes a whole number from 0'],
  ])('refuses %s', async (line, message) => {
    expect(await run(line)).toEqual({ status: 1, out: '', err: expect.stringContaining(message) });
  });
});

describe('revert', () => {
  it('writes an earlier value or deletion again', async () => {
    const { client } = cluster();
    const { version } = await client.put('undo', 'a');
    await client.delete('undo');
    const [removal] = objectsOf((await run('history undo --json')).out);
    expect((await run(`revert undo ${version} --if-version 0; get undo`)).out).toMatch(/^OK version \d+\na\n$/);
    expect((await run(`revert undo ${Number(removal?.['version'])}`)).out).toMatch(/^OK deleted, version \d+\n$/);
    expect(await client.get('undo')).toBeUndefined();
  });

  it('previews the revert of a prefix, and applies that plan except for a key that has changed', async () => {
    const { client } = cluster();
    await Promise.all([client.put('app/a', 'old'), client.put('app/b', 'old')]);
    const to = new Date();
    await vi.waitUntil(() => Date.now() > to.getTime(), { interval: 1 });
    await run('delete app/ --prefix; put app/c new');
    const preview = await run(`revert --prefix app/ --to ${to.toISOString()} --dry-run`);
    expect(preview.out).toContain('restore\tapp/a\told\n');
    expect(preview.out).toMatch(/delete\tapp\/c\n.*restore 2 keys, delete 1 and skip 0, in one transaction.*Dry run/s);
    await client.put('app/b', 'foreign');
    const applied = await run(/revert --prefix app\/ --plan \S+/.exec(preview.err)?.[0] ?? '');
    expect(applied).toMatchObject({
      status: 3,
      out: expect.stringContaining('skip\tapp/b\tchanged after the preview'),
    });
    expect((await client.getMany(['app/a', 'app/b', 'app/c'])).map((entry) => entry?.text)).toEqual([
      'old',
      'foreign',
      undefined,
    ]);
    const again = await run(`revert --prefix app/ --to ${to.toISOString()} --json`);
    expect([again.status, objectsOf(again.out).at(-1)]).toMatchObject([0, { preview: false, restored: 1, skipped: 0 }]);
    expect(await run('revert --prefix app/ --to 30d')).toMatchObject({
      status: 3,
      err: expect.stringMatching(/earliest moment is (\S+Z)\. To preview.* revert --prefix \S+ --to \1 --dry-run/),
    });
  });

  it('changes nothing if the version is not retained or the key has changed', async () => {
    const { client } = cluster();
    const { version } = await client.put('race', 'a');
    await client.put('race', 'b');
    for (const [args, code] of [
      ['999999', 'not-in-history'],
      [`${version} --if-version ${version}`, 'conflict'],
    ]) {
      const { status, out } = await run(`revert race ${args} --json`);
      expect(status).toBe(3);
      expect(objectsOf(out)).toMatchObject([{ error: { code, message: expect.stringContaining('history') } }]);
    }
    expect((await client.get('race'))?.text).toBe('b');
  });
});

describe('kvorum cluster', () => {
  async function setUp() {
    const client = await newClient();
    await client.put('k', 'v');
    /** With an `answer`, the input is a terminal. */
    const admin = async (command: typeof runSetHistory, flags: HistoryFlags, answer?: string) => {
      const streams = new Streams();
      const input = Object.assign(streams.input, { isTTY: answer !== undefined });
      input.end(`${answer}\n`);
      const output = new Output(streams.output, streams.error, {});
      const context = { client, isJson: false, timeoutMs: 1000, input, output, signal: new AbortController().signal };
      const status = await runClusterCommand(context, (each) => command(each, flags));
      return { status, out: streams.out, err: streams.err };
    };
    const hasHistory = async () => (await client.history({ key: 'k' }).next()).done !== true;
    return { client, admin, hasHistory };
  }

  it('shows the settings, and raises them without asking', async () => {
    const { client, admin } = await setUp();
    expect((await admin(runSetHistory, {})).out).toMatch(
      /^history +on\nage +1d\nsize +1 GiB\nkeep previous +none\nexclude +none\nretained +\d+ B\n$/,
    );
    await admin(runSetHistory, { age: '7d', dryRun: true });
    expect(await client.cluster.setHistory({})).toMatchObject({ ageMs: 86_400_000 });
    const { out } = await admin(runSetHistory, {
      age: '366d',
      size: '1.5GB',
      keepPrevious: ['a/', '\\x1b'],
      escapes: true,
    });
    expect(out).toContain('keep previous  "a/" "\\x1b"');
    expect(await client.cluster.setHistory({})).toMatchObject({ ageMs: 366 * 86_400_000, bytes: 1.5e9 });
    expect((await admin(runSetHistory, { exclude: ['cache/'] })).out).toMatch(/exclude +"cache\/"/);
    expect((await admin(runSetHistory, { keepPrevious: false })).out).toContain('keep previous  none');
  });

  it.each<[string, typeof runSetHistory, HistoryFlags]>([
    ['off', runSetHistory, { state: 'off' }],
    ['a purge', runPurgeHistory, {}],
  ])('%s drops the history only once it is confirmed', async (_name, command, flags) => {
    const { admin, hasHistory } = await setUp();
    expect(await admin(command, flags)).toMatchObject({ status: 1, err: expect.stringContaining('add --yes') });
    expect(await admin(command, flags, 'n')).toMatchObject({ status: 1 });
    expect((await admin(command, { ...flags, dryRun: true })).out).toMatch(/drop the whole history.*Dry run/is);
    expect(await hasHistory()).toBe(true);
    expect(await admin(command, flags, 'y')).toMatchObject({ status: 0 });
    expect(await hasHistory()).toBe(false);
  });

  it('exits with status 3 if a node keeps the values of a whole purge, unless it is not to wait', async () => {
    const { client, admin } = await setUp();
    const holder = { node: 1, address: 'db-1:45678', kind: 'unreachable', reason: 'it does not answer' } as const;
    const settings = await client.cluster.setHistory({});
    expect(await admin(runPurgeHistory, { yes: true, wait: false } as HistoryFlags)).toMatchObject({
      status: 0,
      out: expect.stringContaining('go on erasing'),
    });
    vi.spyOn(client.cluster, 'purgeHistory').mockResolvedValueOnce({ ...settings, holders: [holder] });
    expect(await admin(runPurgeHistory, { yes: true })).toMatchObject({
      status: 3,
      out: expect.stringContaining('n1 (db-1:45678): it does not answer'),
    });
  });

  it('purges one key, and refuses an empty one', async () => {
    const { client, admin } = await setUp();
    await client.put('leak', 'secret');
    for (const flags of [{ key: '' }, { prefix: true }])
      expect(await admin(runPurgeHistory, { ...flags, yes: true })).toMatchObject({ status: 1 });
    await expect(client.cluster.purgeHistory({ key: undefined as never })).rejects.toMatchObject({
      code: 'bad-request',
    });
    await client.put('leak2', 'kept');
    const purged = await admin(runPurgeHistory, { key: 'leak', yes: true } as HistoryFlags);
    expect(purged).toMatchObject({ status: 0, out: expect.stringContaining('erased on all nodes') });
    expect(rowsOf((await start('history leak --prefix', { client }).done).out)).toEqual([
      expect.stringMatching(/kept$/),
    ]);
  });

  it.each([{ age: '1s' }, { size: '1MiB' }])('asks before lowering to %j', async (flags) => {
    const { admin } = await setUp();
    expect(await admin(runSetHistory, flags)).toMatchObject({ status: 1, out: expect.stringContaining('Drop the') });
    expect(await admin(runSetHistory, { ...flags, yes: true })).toMatchObject({ status: 0 });
  });

  it.each([
    [{ size: '500' }, 'is a size with a unit'],
    [{ size: '2X' }, 'is a size with a unit'],
    [{ size: '-1GiB' }, 'is a size with a unit'],
    [{ size: '1KiB' }, 'must be from 1 MiB to 1 TiB'],
    [{ size: '2TiB' }, 'must be from 1 MiB to 1 TiB'],
    [{ age: '24' }, 'needs a unit'],
    [{ age: '367d' }, 'must be from 1s to 366d'],
  ])('refuses %j before it sends anything', async (flags, message) => {
    const { client, admin } = await setUp();
    const sent = vi.spyOn(client.cluster, 'setHistory');
    expect(await admin(runSetHistory, flags)).toEqual({ status: 1, out: '', err: expect.stringContaining(message) });
    expect(sent).not.toHaveBeenCalled();
  });

  it('shows that a revert holds the history', async () => {
    const { client, admin } = await setUp();
    const shown: string[] = [];
    const show = async () => void shown.push((await admin(runSetHistory, {})).out);
    await client.revertPrefix('unused/', { to: new Date(), onProgress: show });
    await show();
    expect(shown[0]).toMatch(/\nheld +by a revert, for up to 60m; /);
    expect(shown.at(-1)).not.toContain('held');
  });

  it('reports an interrupted change, and asks before any limit while the partitions differ', async () => {
    const { client, admin } = await setUp();
    const settings = { ...(await client.cluster.setHistory({})), isUniform: false };
    vi.spyOn(client.cluster, 'setHistory').mockResolvedValue(settings);
    expect((await admin(runSetHistory, {})).err).toContain('repeat that change');
    expect(await admin(runSetHistory, { age: '7d' })).toMatchObject({ status: 1 });
  });
});
