/** A restore brings back more than keys: the cluster's settings, the deadlines of TTLs, and a count that users know. */
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { IncompleteRestoreError, UniqueViolationError, verifyBackup } from '@kvorum/client';
import { isHidden, SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { objectsOf, start } from '@kvorum/test-support/cli/cluster-session';
import { fixturePath } from '@kvorum/test-support/fixture';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { encodeBlock, readBlocks } from '../../client/src/backup/backup-file.ts';
import { SETTINGS } from '../../client/src/core/backup-settings.ts';
import { fileOf, items, startRig } from './partial-restore/rig.ts';

const FIXTURE = fixturePath('settings.backup');
const SAVED = { ageMs: 7_200_000, bytes: 2 ** 24, keepPrevious: ['orders/'], exclude: ['secrets/'] };
const HOUR_MS = 3_600_000;

const run = (client, ...words) => start(words, { client }).done;
const eventsOf = async (redis) => (await redis.call('config', 'get', 'notify-keyspace-events')).split('\r\n')[4];

const hoursLeft = async ({ client }, key) => Math.ceil((await client.ttl(key)).expiresInMs / HOUR_MS);

async function changesOf(client) {
  const keys = [];
  for await (const { keyText } of client.history({ prefix: '' })) keys.push(keyText);
  return keys;
}

/** Takes a backup that claims to have begun `ms` earlier. */
async function agedBackup({ client }, ms) {
  const blocks = [];
  for await (const block of readBlocks(client.backup()))
    blocks.push(block.type === 'begin' ? { ...block, madeMs: block.madeMs - ms } : block);
  return fileOf(blocks.map(encodeBlock));
}

it('a whole restore sets the saved settings before its first key, and a partial restore sets none', async () => {
  const [source, target, other] = await Promise.all([startRig(), startRig(3), startRig()]);
  await source.client.cluster.setHistory(SAVED);
  await source.redis.call('config', 'set', 'notify-keyspace-events', 'Ex');
  await source.client.atomic().put('secrets/a', 'hunter2').put('public', '1').commit();
  const file = await source.backUp();

  const { status, out, err } = await run(target.client, 'restore', file);
  expect([status, out]).toEqual([0, 'OK 2 keys, from a snapshot\n']);
  expect(err).toMatch(/^restored the settings: .*history --exclude, notify-keyspace-events\n$/);
  expect(await target.client.cluster.setHistory({})).toMatchObject({ ...SAVED, isUniform: true });
  expect(await eventsOf(target.redis)).toBe('xE');
  expect(await changesOf(target.client)).toEqual(['public']);

  expect(await other.restore(file, '--database 0')).toMatchObject({ status: 0 });
  expect(await other.client.cluster.setHistory({})).toMatchObject({ exclude: [], keepPrevious: [] });
  expect(await eventsOf(other.redis)).toBe('');
});

it('a restore keeps and names the settings that the target has changed, and sets the others', async () => {
  const { client, redis } = await startRig();
  await client.cluster.setHistory({ ageMs: HOUR_MS, bytes: SAVED.bytes });
  await redis.call('config', 'set', 'notify-keyspace-events', 'Kx');
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => emitWarning.mockRestore());
  expect(await client.restore(() => Readable.from([readFileSync(FIXTURE)]))).toBe(2);
  expect(emitWarning.mock.calls).toEqual([
    [
      expect.stringContaining('history --age, notify-keyspace-events were not restored'),
      expect.objectContaining({ code: 'KVORUM_SETTINGS_OMITTED' }),
    ],
  ]);
  expect(await client.cluster.setHistory({})).toMatchObject({ ...SAVED, ageMs: HOUR_MS });
  expect(await eventsOf(redis)).toBe('xK');
});

it('a restore gives the saved values of the settings that it does not set', async () => {
  const { client, redis } = await startRig();
  await client.cluster.setHistory({ ageMs: HOUR_MS, bytes: 2 ** 20, keepPrevious: ['a/'], exclude: ['b/'] });
  await redis.call('config', 'set', 'notify-keyspace-events', 'Kx');
  expect((await run(client, 'restore', FIXTURE)).err).toContain(
    '(--age 7200000ms --size 16777216B --keep-previous "orders/" --exclude "secrets/") and CONFIG SET (xE)',
  );
});

it('a refused restore sets nothing, and the history stays off in a restored cluster', async () => {
  const [source, target] = await Promise.all([startRig(), startRig()]);
  await source.client.cluster.setHistory({ enabled: false });
  await Promise.all([source.client.put('a', '1'), target.client.put('b', '1')]);
  const file = await source.backUp();
  expect((await run(target.client, 'restore', file)).err).toContain('Nothing was changed');
  expect(await target.client.cluster.setHistory({})).toMatchObject({ enabled: true });
  await target.client.delete('b');
  const [{ settings }] = objectsOf((await start(['restore', file], { client: target.client, json: true }).done).out);
  expect(settings).toEqual(['history off']);
  expect(await changesOf(target.client)).toEqual([]);
});

it('a restore that omits tokens ends with status 3 or an error, unless it was asked to', async () => {
  const { client, restore } = await startRig();
  const file = fixturePath('backup-3.kvorum');
  const read = () => Readable.from([readFileSync(file)]);
  const empty = async () => expect(await client.deletePrefix('', { all: true })).toMatchObject({ deleted: 2 });
  expect(await run(client, 'restore', file)).toEqual({
    status: 3,
    out: expect.stringMatching(/^2 keys, .*, but the restore is incomplete \(tokens\)\n$/),
    err: expect.stringMatching(/^.*not secured.*--no-tokens.*\n$/),
  });
  await empty();
  expect(await restore(file, '--no-tokens')).toMatchObject({ status: 0 });
  await empty();
  const error = await client.restore(read).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(IncompleteRestoreError);
  expect(error.omissions).toMatchObject([{ part: 'tokens', code: 'unsupported' }]);
  await empty();
  expect(await client.restore(read, { onTokens: vi.fn() })).toBe(3);
});

it('a restore replaces the settings and quotas of an earlier restore, but not later changes', async () => {
  const [source, target] = await Promise.all([startRig(), startRig(3)]);
  const { cluster } = target.client;
  const plain = await source.backUp();
  await source.client.cluster.setHistory({ ageMs: 3 * HOUR_MS });
  const longer = await source.backUp();
  await source.client.cluster.setHistory({ ...SAVED, enabled: false });
  await source.redis.call('config', 'set', 'notify-keyspace-events', 'Ex');
  for (const prefix of ['a/', 'b/']) await source.client.cluster.setQuota(prefix, { keys: 1 });
  const defaults = await cluster.setHistory({});

  // Without keys, the target stays empty and takes one restore after another.
  await run(target.client, 'restore', await source.backUp());
  await cluster.setHistory({ bytes: 2 ** 20, exclude: SAVED.exclude });
  await cluster.setQuota('b/', { keys: 2 });
  const { status, err } = await run(target.client, 'restore', longer);
  expect([status, err]).toEqual([0, expect.stringMatching(/earlier restore: history off, .*quota "a\/"\n$/)]);
  const own = { enabled: true, keepPrevious: [], bytes: 2 ** 20, exclude: SAVED.exclude, isUniform: true };
  expect(await cluster.setHistory({})).toMatchObject({ ...own, ageMs: 3 * HOUR_MS });
  expect(await cluster.quotas()).toMatchObject([{ prefix: 'b/', keysMax: 2 }]);
  expect(await eventsOf(target.redis)).toBe('');

  await run(target.client, 'restore', plain);
  expect(await cluster.setHistory({})).toMatchObject({ ...own, ageMs: defaults.ageMs });
  expect(await run(target.client, 'restore', plain)).toMatchObject({ status: 0, err: '' });
});

it('a restore ends the exclusions of an earlier restore, also after FLUSHALL', async () => {
  const { client, redis, backUp } = await startRig();
  const plain = await backUp();
  await run(client, 'restore', FIXTURE);
  await redis.call('flushall');
  await run(client, 'restore', plain);
  expect(await client.cluster.setHistory({})).toMatchObject({ exclude: [], keepPrevious: [] });
  expect(await client.du()).toMatchObject({ keys: 0, bytes: 0 });
});

it('--no-settings leaves the settings alone', async () => {
  const { client, restore } = await startRig();
  expect(await restore(FIXTURE, '--no-settings')).toMatchObject({ status: 0, err: '' });
  expect(await client.cluster.setHistory({})).toMatchObject({ exclude: [] });
});

it('a backup of a cluster with the default settings has no section for them', async () => {
  const { client } = await startRig();
  expect((await buffer(client.backup())).includes(encodeBlock({ type: 'group', group: SETTINGS }))).toBe(false);
  expect(readFileSync(FIXTURE).includes(encodeBlock({ type: 'group', group: SETTINGS }))).toBe(true);
});

it.each([
  ['history', 'x', 'invalid or corrupt backup'],
  ['keyspace-events', '\n', 'malformed flags'],
  ['of a later release', 'x', undefined],
])('checks the setting "%s" with the value %j', async (name, value, problem) => {
  const entries = [{ key: Buffer.from(name), value: Buffer.from(value), version: 0 }];
  const blocks = [
    { type: 'begin', clusterId: 'old', madeMs: 0 },
    { type: 'group', group: SETTINGS },
    { type: 'entries', entries },
    { type: 'end', groups: 0, keys: 0 },
  ].map(encodeBlock);
  if (problem === undefined) expect(await verifyBackup(blocks)).toMatchObject({ keys: 0 });
  else await expect(verifyBackup(blocks)).rejects.toThrow(problem);
});

it.each(['', ' --ttls-from-backup'])(
  'a restore%s shortens TTLs, and omits expired keys with their pages',
  async (flag) => {
    const [source, whole, part] = await Promise.all([startRig(), startRig(), startRig()]);
    for (const [name, hours] of Object.entries({ short: 1, long: 3 })) {
      await source.client.put(name, 'text', { ttlMs: hours * HOUR_MS });
      await source.redis.call('rpush', `${name}-list`, ...items(101));
      await source.redis.call('pexpire', `${name}-list`, String(hours * HOUR_MS));
    }
    await source.client.put('lasting', 'text');
    const file = await agedBackup(source, 2 * HOUR_MS);
    const members = await source.redis.call('lrange', 'long-list', '0', '-1');
    const pagesOf = ({ client }) => client.count({ from: SAVED_HIDDEN_KEYS.start, to: SAVED_HIDDEN_KEYS.end });

    expect((await whole.restore(file, `--no-tokens${flag}`)).out).toBe(
      'OK 3 keys, from a snapshot; 2 keys had expired\n',
    );
    expect((await part.restore(file, `--database 0${flag}`)).out).toContain('Omit 2 keys whose TTL');
    for (const rig of [whole, part]) {
      expect(Object.keys(await rig.contents())).toEqual(['lasting', 'long', 'long-list']);
      expect([await hoursLeft(rig, 'long'), await hoursLeft(rig, 'long-list')]).toEqual([1, 1]);
      expect(await rig.redis.call('lrange', 'long-list', '0', '-1')).toBe(members);
    }
    expect(await pagesOf(whole)).toBe((await pagesOf(source)) / 2);
  },
);

it('restarts TTLs on request, and refuses contradicting options', async () => {
  const rig = await startRig();
  await rig.client.put('timed', 'text', { ttlMs: 3 * HOUR_MS });
  const file = await agedBackup(rig, 5 * HOUR_MS);
  const restore = (options) => rig.client.restore(() => Readable.from([readFileSync(file)]), options);
  for (const restart of [
    () => rig.restore(file, '--restart-ttls'),
    () => rig.restore(file, '--restart-ttls --prefix t'),
    () => restore({ restartTtls: true }),
    () => restore({ ttlsFromBackup: false }),
  ]) {
    await rig.client.delete('timed');
    await restart();
    expect(await hoursLeft(rig, 'timed')).toBe(3);
  }
  await expect(restore({ restartTtls: true, ttlsFromBackup: true })).rejects.toThrow('contradict');
  expect((await rig.restore(file, '--restart-ttls --ttls-from-backup')).err).toContain('contradict');
});

it('a restored index entry outlives its record', async () => {
  const [source, target] = await Promise.all([startRig(), startRig(3)]);
  const usersOf = ({ client }) =>
    client.bucket('users', { indexes: { email: { key: (user) => user.email, unique: true } } });
  await usersOf(source).create('ada', { email: 'a@example.test' }, { ttlMs: 3 * HOUR_MS });
  await run(target.client, 'restore', await agedBackup(source, 2 * HOUR_MS));
  const ttlsMs = [];
  for await (const { key, text } of target.client.scan({ prefix: 'users#index#' }))
    if (text === 'ada') ttlsMs.push((await target.client.ttl(key)).expiresInMs);
  expect(await hoursLeft(target, 'users/ada')).toBe(1);
  expect(ttlsMs.map((ms) => Math.ceil(ms / HOUR_MS))).toEqual([2]);
  await expect(usersOf(target).create('eve', { email: 'a@example.test' })).rejects.toThrow(UniqueViolationError);
});

it('a restore opens a backup with an expired collection only twice', async () => {
  const [source, target] = await Promise.all([startRig(1), startRig(1)]);
  await source.redis.call('rpush', 'list', ...items(101));
  await source.redis.call('pexpire', 'list', String(HOUR_MS));
  const bytes = readFileSync(await agedBackup(source, 2 * HOUR_MS));
  const read = vi.fn(() => Readable.from([bytes]));
  await target.client.restore(read);
  expect(read).toHaveBeenCalledTimes(2);
  expect(await target.client.du()).toMatchObject({ keys: 0, bytes: 0 });
});

it('a partial restore deletes a renewed key only with --overwrite and --delete', async () => {
  const rig = await startRig();
  await rig.client.put('session', 'text', { ttlMs: HOUR_MS });
  const file = await agedBackup(rig, 2 * HOUR_MS);
  for (const flag of ['--overwrite', '--delete']) await rig.restore(file, `--prefix s ${flag}`);
  expect(await rig.contents()).toEqual({ session: 'text' });
  await rig.restore(file, '--prefix s --overwrite --delete');
  expect(await rig.contents()).toEqual({});
});

it('a partial restore omits a key that expires before the preview is confirmed', async () => {
  const rig = await startRig();
  await rig.client.put('session', 'text', { ttlMs: HOUR_MS });
  const file = await rig.backUp();
  await rig.client.delete('session');
  const confirm = await rig.preview(file, '--prefix s');
  const laterMs = Date.now() + 2 * HOUR_MS;
  const now = vi.spyOn(Date, 'now').mockReturnValue(laterMs);
  onTestFinished(() => now.mockRestore());
  expect(await confirm('y')).toMatchObject({ status: 0, out: expect.stringContaining('OK 0 keys created') });
});

it('a rerun completes an expired collection that the first run has written', async () => {
  const [source, target] = await Promise.all([startRig(1), startRig(1)]);
  await source.redis.call('rpush', 'list', ...items(101));
  await source.redis.call('pexpire', 'list', String(HOUR_MS));
  const bytes = readFileSync(await agedBackup(source, 2 * HOUR_MS));
  // The first run loses its source between the key and its pages.
  const hasWritten = async () =>
    (await target.client.inspect(target.client.layout.nodes[0].address)).groups.some(
      ({ restore }) => restore?.restored > 0,
    );
  let passes = 0;
  async function* read() {
    passes += 1;
    for await (const block of readBlocks(Readable.from([bytes]))) {
      if (passes === 2 && block.type === 'entries' && block.entries.some(({ key }) => isHidden(key))) {
        await vi.waitUntil(hasWritten, { timeout: WAIT_MS_MAX });
        throw new Error('the source has gone');
      }
      yield encodeBlock(block);
    }
  }
  await expect(target.client.restore(read, { restartTtls: true })).rejects.toThrow('the source has gone');

  await target.client.restore(read);
  expect(await target.redis.call('lrange', 'list', '0', '-1')).toBe(
    await source.redis.call('lrange', 'list', '0', '-1'),
  );
});

it('a restore omits a key that expires while the restore runs', async () => {
  const [source, target] = await Promise.all([startRig(), startRig()]);
  await source.client.put('session', 'text', { ttlMs: HOUR_MS });
  const bytes = readFileSync(await source.backUp());
  const now = vi.spyOn(Date, 'now');
  onTestFinished(() => now.mockRestore());
  const laterMs = Date.now() + 2 * HOUR_MS;
  let passes = 0;
  const read = () => {
    passes += 1;
    if (passes === 2) now.mockReturnValue(laterMs);
    return Readable.from([bytes]);
  };
  await target.client.restore(read, { ttlsFromBackup: true });
  expect(await changesOf(target.client)).toEqual([]);
});

it('ttlsFromBackup is ignored unless it is a boolean', async () => {
  const [source, target] = await Promise.all([startRig(), startRig()]);
  await source.client.put('timed', 'text', { ttlMs: HOUR_MS });
  const bytes = readFileSync(await agedBackup(source, 2 * HOUR_MS));
  await target.client.restore(() => Readable.from([bytes]), { ttlsFromBackup: 'no' });
  expect(await target.client.get('timed')).toBeUndefined();
});

it('a backup from a clock that is ahead lengthens no TTL', async () => {
  const [source, target] = await Promise.all([startRig(), startRig()]);
  await source.client.put('timed', 'text', { ttlMs: HOUR_MS });
  const bytes = readFileSync(await agedBackup(source, -HOUR_MS));
  await target.client.restore(() => Readable.from([bytes]), { ttlsFromBackup: true });
  expect((await target.client.ttl('timed')).expiresInMs).toBeLessThanOrEqual(HOUR_MS);
});

it('the summaries count keys as du does, and the field keys still counts pages', { tags: 'release' }, async () => {
  const [source, target] = await Promise.all([startRig(), startRig()]);
  await source.client.put('text', '1');
  await source.redis.call('rpush', 'list', ...items(101));
  await source.redis.pipeline([
    ['select', '11'],
    ['set', 'other', '1'],
  ]);
  expect(await source.client.du()).toMatchObject({ keys: 3 });
  const file = `${await fileOf('')}.kvorum`;
  expect((await run(source.client, 'backup', file)).out).toMatch(/^OK 3 keys, /);
  expect((await run(source.client, 'verify', file)).out).toMatch(/^OK 3 keys in /);
  expect((await run(target.client, 'restore', file)).out).toMatch(/^OK 3 keys, /);
  const keys = 2 + (await source.client.count({ from: SAVED_HIDDEN_KEYS.start, to: SAVED_HIDDEN_KEYS.end }));
  expect(await verifyBackup(file)).toMatchObject({ keys, userKeys: 3 });
  for (const words of [
    ['verify', file],
    ['backup', `${file}.2`],
  ])
    expect(objectsOf((await start(words, { client: source.client, json: true }).done).out)).toMatchObject([
      { keys, userKeys: 3 },
    ]);
});
