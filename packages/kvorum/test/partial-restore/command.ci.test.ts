/** The preview, the guards and the bad input of `restore --prefix`. */
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { start } from '@kvorum/test-support/cli/cluster-session';
import type { Block } from '../../../client/src/core/backup-blocks.ts';
import { ALL_ATTACHMENTS_SAVED, encodeBlock, SALVAGED } from '../../../client/src/core/backup-blocks.ts';
import { fileOf, items, startRig } from './rig.ts';

const LINK = '\xff\0kvorum:a{0123456789abcdef}redis-2:list';

function attempt(values: Record<string, string>): Block[] {
  const bytes = (text: string) => Buffer.from(text, 'latin1');
  const entries = Object.entries(values).map(([key, value]) => ({ key: bytes(key), value: bytes(value), version: 1 }));
  return [
    { type: 'group', group: 0 },
    { type: 'entries', entries },
  ];
}

/** Writes a backup with one complete section, which follows the blocks `before`. */
function backupOf(values: Record<string, string>, before: Block[] = []): Promise<string> {
  const keys = Object.keys(values).length;
  const blocks: Block[] = [
    { type: 'begin', clusterId: 'old', madeMs: 0 },
    ...before,
    ...attempt(values),
    { type: 'group-end', revision: 1, keys },
    { type: 'end', groups: 1, keys },
  ];
  return fileOf(blocks.map(encodeBlock));
}

test('by default it lists the differences, creates the missing keys and ignores abandoned attempts', async () => {
  const { client, contents } = await startRig();
  const saved = { 'a/differs': '1', 'a/equal': '1', 'a/gone': '1', b: '1', '\xff\0kvorum:n3a/x': '1' };
  const file = await backupOf(saved, attempt({ 'a/abandoned': '9', 'a/gone': '9' }));
  await client.atomic().put('a/differs', '2').put('a/equal', '1').put('a/new', '2').commit();
  const input = Readable.from([await readFile(file)]);
  const { status, out, err } = await start(['restore', '-', '--prefix', 'a/'], { client, input }).done;
  expect(out.trimEnd().split('\n')).toEqual([
    'keep\ta/differs\tdiffers from the backup',
    'create\ta/gone',
    'keep\ta/new\tnot in the backup',
    'Restore "a/" in database 0 from a snapshot taken 1970-01-01T00:00:00.000Z: create 1 key, overwrite 0, delete 0 and skip 0; 1 unchanged.',
    'Keep 1 key with another value; --overwrite replaces such keys.',
    'Keep 1 key that the backup lacks; --delete removes such keys.',
    'OK 1 key created, 0 overwritten, 0 deleted',
  ]);
  expect(err).toMatch(/is of cluster old.*\n.*--database 3/);
  expect(status).toBe(0);
  expect(await contents()).toEqual({ 'a/differs': '2', 'a/equal': '1', 'a/gone': '1', 'a/new': '2' });
});

test('the records that were unsettled in a restored index are unsettled again', async () => {
  const [source, { client, restore }] = await Promise.all([startRig(), startRig()]);
  const indexes = { team: { key: (user: { team: string }) => user.team } };
  for (const prefix of ['a/', 'b/']) {
    await source.client.namespace(prefix).bucket('users', { indexes }).put('aware', { team: 'red' });
    await source.client.namespace(prefix).bucket('users', { indexes }).reindex();
    await source.client.put(`${prefix}users/unaware`, '{"team":"red"}');
  }
  expect(await restore(await source.backUp(), '--prefix a/')).toMatchObject({ status: 0 });
  const { out } = await start(['status'], { client }).done;
  expect(out).toContain(' 1 unsettled record,');
  const found = await client.namespace('a/').bucket('users', { indexes }).index('team').getAll('red');
  expect(found.map(({ key }) => key)).toEqual(['aware', 'unaware']);
});

test('keys and collections that change after the preview are skipped, with status 3', async () => {
  const { redis, backUp, preview } = await startRig();
  const setAll = (value: string, ...keys: string[]) => redis.pipeline(keys.map((key) => ['set', key, value]));
  const lists = ['a/list', 'a/new-list', 'a/retyped'];
  await setAll('saved', 'a/gone', 'a/text', 'a/retyped', 'a/quiet');
  await redis.call('rpush', 'a/list', ...items(101));
  const file = await backUp();
  await redis.call('del', 'a/gone', ...lists);
  await setAll('bad', 'a/text', 'a/new', 'a/quiet');
  await redis.pipeline(lists.map((key) => ['rpush', key, ...items(100)]));

  const decline = await preview(file, '--prefix a/ --overwrite --delete');
  expect(await decline('n')).toMatchObject({ status: 1, err: expect.stringContaining('nothing was changed') });
  const confirm = await preview(file, '--prefix a/ --overwrite --delete');
  await setAll('late', 'a/gone', 'a/text', 'a/new');
  await redis.pipeline(lists.map((key) => ['rpush', key, 'late']));
  const { status, out } = await confirm('y');
  expect(out).toContain('0 keys created, 1 overwritten, 0 deleted, 6 skipped');
  expect(status).toBe(3);
  const reads = [['mget', 'a/gone', 'a/text', 'a/new'], ...lists.map((key) => ['lindex', key, '-1'])];
  expect((await redis.pipeline(reads)).join().match(/late/g)).toHaveLength(6);
});

test('keys with a lease are neither deleted nor overwritten', async () => {
  const { client, restore, contents } = await startRig();
  const lease = await client.lease({ ttlMs: 60_000, renew: false });
  for (const key of ['a/1', 'a/2']) await client.put(key, 'leased', { lease });
  const file = await backupOf({ 'a/1': 'saved' });
  expect((await restore(file, '--prefix a/ --delete')).status).toBe(0);
  expect((await restore(file, '--prefix a/ --overwrite')).status).toBe(3);
  expect(await contents()).toEqual({ 'a/1': 'leased', 'a/2': 'leased' });
});

test('--delete is refused unless the backup proves that it covers the prefix and database', async () => {
  const { redis, restore, contents, backUp } = await startRig();
  const marked = await backUp();
  await redis.pipeline([
    ['set', 'a/1', 'live'],
    ['select', '3'],
    ['set', 'a/1', 'live'],
  ]);
  const unproven = [
    [await backupOf({}), 3, 'includes database 3'],
    [await backupOf({}, attempt({ '\xff\0kvorum:n3a/x': '1' })), 3, 'includes database 3'],
    [await backupOf({ 'a/list': LINK }), 0, 'lacks the members of "a/list"'],
    [await backupOf({}, [{ type: 'group', group: SALVAGED }]), 0, 'salvaged'],
    [await backupOf({ b: '1' }), 0, 'of another cluster'],
  ] as const;
  for (const [file, database, cause] of unproven) {
    const ran = await restore(file, `--prefix a/ --database ${database} --delete`);
    expect(ran).toMatchObject({ status: 1, err: expect.stringContaining(cause) });
  }
  expect((await restore(marked, '--database 3 --delete')).out).toContain('1 deleted');
  expect(await contents()).toEqual({ 'a/1': 'live' });
});

test('a link without pages replaces no value, and is created only if it was void in its cluster', async () => {
  const { client, restore, contents } = await startRig();
  await client.put('a/1', 'live');
  const links = { 'a/1': LINK, 'a/2': LINK };
  expect((await restore(await backupOf(links), '--prefix a/ --overwrite')).status).toBe(3);
  expect(await contents()).toEqual({ 'a/1': 'live' });
  const marked = await backupOf(links, [{ type: 'group', group: ALL_ATTACHMENTS_SAVED }]);
  expect((await restore(marked, '--prefix a/')).status).toBe(0);
  expect((await restore(marked, '--prefix a/ --overwrite')).out).toContain('0 deleted, 1 skipped');
  await restore(await backupOf({ 'a/2': 'saved' }), '--prefix a/');
  expect(await contents()).toEqual({ 'a/1': 'live', 'a/2': 'saved' });
});

test('bad files and flags fail with their cause and exit status, and change nothing', async () => {
  const { restore, contents } = await startRig();
  const file = await backupOf({ 'a/1': 'saved' });
  const cases = [
    [await fileOf((await readFile(file)).subarray(0, -1)), '--prefix a/', 1, 'truncated'],
    [await fileOf('{"key":"a/1"}\n'), '--prefix a/', 1, 'text, not a backup'],
    [`${file}.absent`, '--prefix a/', 1, 'cannot read'],
    [file, '--dry-run', 1, '--dry-run needs --prefix'],
    [file, '--prefix ', 1, 'the prefix is empty'],
    [file, '--database 1 --prefix ', 1, 'the prefix is empty'],
    [file, '--database 16', 1, '0 to 15'],
    [file, '--prefix a/*', 3, 'not a pattern'],
  ] as const;
  for (const [source, flags, status, cause] of cases)
    expect(await restore(source, flags)).toMatchObject({ status, err: expect.stringContaining(cause) });
  expect(await contents()).toEqual({});
});
