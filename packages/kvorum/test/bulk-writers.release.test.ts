/** Writers of many keys know no index. After each of them, look-ups equal a filtered scan, and no stale entry stays. */
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { KvorumError } from '@kvorum/common';
import { describe, expect, it } from 'vitest';
import { beginRestoresAtVersion8 } from '@kvorum/test-support/core/old-restores';
import { start } from '@kvorum/test-support/cli/cluster-session';
import { entriesOf, eventually, registrationOf, verified } from '@kvorum/test-support/indexes';
import { sampleOf } from '@kvorum/test-support/sample';
import { fileOf, startRig } from './partial-restore/rig.ts';

const TEAMS = ['red', 'green', 'blue'];
const HOUR_MS = 3_600_000;

const indexes = { email: { unique: true, key: (user) => user.email }, team: { key: (user) => user.team } };

const collect = async (items) => Readable.from(await items).toArray();
const keysOf = async (records) => (await collect(records)).map(({ key }) => key);
const run = (client, ...words) => start(words, { client }).done;
const usersOf = (client, name = 'users') => client.bucket(name, { indexes });

async function fill(client, count = 12, options = {}): Promise<void> {
  const users = usersOf(client);
  const put = (at: number) => users.put(`u${at}`, { email: `e${at}`, team: TEAMS[at % 3] }, options);
  await Promise.all(Array.from({ length: count }, (_, at) => put(at)));
}

/** Changes, deletes and adds records, and moves unique values from one record to another. */
async function edit(client): Promise<void> {
  const users = usersOf(client);
  await users.put('u0', { email: 'changed', team: 'blue' });
  await users.delete('u1');
  await users.delete('u2');
  await users.put('heir', { email: 'e1', team: 'red' });
  await users.put('u3', { email: 'e0', team: 'red' });
  await users.put('new', { email: 'new', team: 'green' });
}

async function recordsOf(client, name = 'users') {
  return (await collect(client.bucket(name).scan())).map(({ key, value }) => ({ key, ...value }));
}

async function expectLookUps(client, name = 'users'): Promise<void> {
  const users = usersOf(client, name);
  const records = await recordsOf(client, name);
  const having = (field: string, value: string) =>
    records.filter((each) => each[field] === value).map(({ key }) => key);
  for (const team of TEAMS) expect(await keysOf(users.index('team').getAll(team))).toEqual(having('team', team));
  expect((await keysOf(users.index('email').scan())).sort()).toEqual(records.map(({ key }) => key).sort());
  for (const email of ['e0', 'e1', 'e2', 'e3', 'changed', 'new'])
    expect((await keysOf(users.index('email').getAll(email))).sort()).toEqual(having('email', email));
}

/** Look-ups are right at once. Their repairs and the sweep then leave one entry per record and index. */
async function expectIntact(client, name = 'users'): Promise<void> {
  await expectLookUps(client, name);
  const records = await recordsOf(client, name);
  const needed = records.length + new Set(records.map(({ email }) => email)).size;
  await eventually(async () => expect(await entriesOf(client, name)).toHaveLength(needed));
}

/** The first look-ups are right already, and start the build. */
async function expectRebuild(client): Promise<void> {
  const users = usersOf(client);
  await expectLookUps(client);
  await verified(client, users);
  await expectIntact(client);
  await client.bucket('users').put('unaware', { email: 'unaware', team: 'red' });
  await expectIntact(client);
}

/** Returns a time that is after all changes so far, and before all later ones. */
async function moment(): Promise<Date> {
  const after = async (ms: number): Promise<number> => {
    while (Date.now() <= ms) await setImmediate();
    return Date.now();
  };
  const nowMs = await after(Date.now());
  await after(nowMs);
  return new Date(nowMs);
}

describe.each(sampleOf([1, 4], 2))('with %i partitions', (partitions) => {
  async function filled(count?: number, options?: object) {
    const rig = await startRig(partitions);
    await fill(rig.client, count, options);
    return rig;
  }

  it.each([
    ['users/', []],
    ['users', []],
    ['users', ['--overwrite']],
  ])('an import of %s %j into a used bucket', async (prefix, flags) => {
    const { client } = await filled();
    const file = await fileOf((await run(client, 'export', prefix)).out);
    await edit(client);
    await run(client, 'import', file, ...flags);
    expect((await usersOf(client).get('u2'))?.value.email).toBe('e2');
    await expectIntact(client);
  });

  it('an import into an empty cluster', async () => {
    const [source, target] = await Promise.all([filled(), startRig(partitions)]);
    await source.client.bucket('users').put('unsettled', { email: 'new', team: 'red' });
    const file = await fileOf((await run(source.client, 'export')).out);
    expect(await run(target.client, 'import', file)).toMatchObject({ status: 0 });
    await expectRebuild(target.client);
  });

  it.each(['users/ --overwrite --delete', 'users', 'users --overwrite --delete'])(
    'a partial restore of %s',
    async (flags) => {
      const { client, backUp, restore } = await filled();
      const file = await backUp();
      await edit(client);
      expect(await restore(file, `--prefix ${flags}`)).toMatchObject({ status: 0 });
      await expectIntact(client);
    },
  );

  it('a partial restore whose entry has been released since its preview', async () => {
    const { client, backUp, preview } = await filled();
    const [file, saved] = [await backUp(), await recordsOf(client)];
    await edit(client);
    await client.bucket('users').put('u1', { email: 'e1', team: 'green' });
    const answer = await preview(file, '--prefix users --overwrite --delete');
    await client.delete('users/heir');
    await eventually(async () => expect((await client.get('users#index#uemail,se1,'))?.text).not.toBe('heir'));
    expect(await answer('yes')).toMatchObject({ status: 0 });
    expect(await recordsOf(client)).toEqual(saved);
    await expectIntact(client);
  });

  it('a revert of a record, and of an entry', async () => {
    const { client } = await filled();
    const [record, entry] = await Promise.all([client.get('users/u0'), client.get('users#index#uemail,se1,')]);
    await usersOf(client).put('u0', { email: 'changed', team: 'blue' });
    await usersOf(client).put('u1', { email: 'new', team: 'blue' });
    await client.revert('users/u0', record.version);
    await client.revert('users#index#uemail,se1,', entry.version);
    await expectIntact(client);
  });

  it.each(['users/', 'users'])('a revert of the prefix %s', async (prefix) => {
    const { client } = await filled();
    const [saved, to] = [await recordsOf(client), await moment()];
    await edit(client);
    expect(await client.revertPrefix(prefix, { to })).toMatchObject({ skipped: 0 });
    expect(await recordsOf(client)).toEqual(saved);
    await expectIntact(client);
  });

  it('a revert of a prefix whose entry has been released since its preview', async () => {
    const { client } = await filled();
    const [saved, to] = [await recordsOf(client), await moment()];
    await edit(client);
    const { plan } = await client.revertPrefix('users', { to, dryRun: true });
    // An earlier batch of the revert deletes this record in the same way.
    await client.delete('users/heir');
    await eventually(async () => expect(await client.get('users#index#uemail,se1,')).toBeUndefined());
    expect(await client.revertPrefix('users', { plan })).toMatchObject({ skipped: 0 });
    expect(await recordsOf(client)).toEqual(saved);
    await expectIntact(client);
  });

  it('a deletePrefix over records, entries and markers, and its revert', async () => {
    const { client } = await filled();
    const to = await moment();
    await client.deletePrefix('users');
    await eventually(async () => expect((await registrationOf(client, usersOf(client))).states).toEqual(['absent']));
    await expectIntact(client);
    expect(await client.revertPrefix('users', { to })).toMatchObject({ skipped: 0 });
    await expectRebuild(client);
  });

  it('a deletePrefix over the entries alone', async () => {
    const { client } = await filled();
    await client.deletePrefix('users#index#uemail,s');
    await expectIntact(client);
  });

  it.each(['an empty', 'a used'])('a restore into %s cluster', async (kind) => {
    const [source, { client }] = await Promise.all([filled(), startRig(partitions)]);
    await edit(source.client);
    await source.client.bucket('users').put('u4', { email: 'unsettled', team: 'red' });
    if (kind === 'a used') {
      await fill(client, 20);
      await expectIntact(client);
      await client.deletePrefix('', { all: true });
    }
    expect(await run(client, 'restore', await source.backUp())).toMatchObject({ status: 0 });
    await expectRebuild(client);
  });

  it('a resumed restore of version 8 with --restart-ttls, beside a service that calls reindex()', async () => {
    beginRestoresAtVersion8();
    const [source, { client }] = await Promise.all([filled(12, { ttlMs: HOUR_MS }), startRig(partitions)]);
    const file = await source.backUp();
    const { core } = client.context();
    const submit = core.submit.bind(core);
    // The first run writes entries, and fails at the records.
    const written = eventually(async () => expect(await entriesOf(client, 'users')).not.toEqual([]));
    core.submit = (operation, timeoutMs, done, ...rest) => {
      const isRecord = operation.type === 'atomic' && Buffer.from(operation.key).toString().startsWith('users/');
      if (!isRecord) return submit(operation, timeoutMs, done, ...rest);
      const fail = () => done(new KvorumError('forbidden', 'the token was revoked'), 0);
      return submit({ type: 'get', key: operation.key }, timeoutMs, () => void written.then(fail, fail));
    };
    const first = client.restore(() => createReadStream(file), { restartTtls: true });
    await expect(first).rejects.toMatchObject({ code: 'forbidden' });
    core.submit = submit;

    expect(await usersOf(client).reindex()).toMatchObject({ records: 0, deleted: 0 });
    expect(await run(client, 'restore', file, '--restart-ttls')).toMatchObject({ status: 0 });
    await expectRebuild(client);
    for (const entry of await entriesOf(client, 'users')) {
      const holder = (await client.get(entry)).text;
      const [ofEntry, ofRecord] = await Promise.all([client.ttl(entry), client.ttl(`users/${holder}`)]);
      expect(ofEntry.expiresInMs ?? Infinity).toBeGreaterThanOrEqual(ofRecord.expiresInMs ?? Infinity);
    }
  });

  it('SET, DEL, RENAME and FLUSHDB of the Redis port', async () => {
    const { client, redis } = await filled();
    await redis.call('set', 'users/u0', JSON.stringify({ email: 'changed', team: 'blue' }));
    await redis.call('set', 'users/new', JSON.stringify({ email: 'new', team: 'red' }));
    await redis.call('del', 'users/u1');
    await redis.call('rename', 'users/u2', 'users/renamed');
    await redis.call('rename', 'users/u3', 'elsewhere');
    expect((await usersOf(client).index('email').get('e2'))?.key).toBe('renamed');
    await expectIntact(client);

    await redis.call('flushdb');
    expect(await recordsOf(client)).toEqual([]);
    await expectIntact(client);
    await fill(client, 3);
    await redis.call('set', 'users/new', JSON.stringify({ email: 'new', team: 'red' }));
    await expectIntact(client);
  });
});
