/** Look-ups and unique values while an index has no verified registration. */
import { KvorumError } from '@kvorum/common';
import { startTestCluster } from '@kvorum/testing';
import { eventually, forgetRegistrations, registrationOf, verified } from '@kvorum/test-support/indexes';
import { afterAll, afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Client } from '../../src/index.ts';
import { indexesOf } from '../../src/records/indexes/bucket-indexes.ts';
import { lacksRoom } from '../../src/records/indexes/background-builds.ts';
import { IndexBuild } from '../../src/records/indexes/index-build.ts';
import { KeySource } from '../../src/records/indexes/key-source.ts';
import { collect, refusal } from '../shared-cluster.ts';
import { indexes, keysOf, refuseRegistrations, schema } from './support.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 3 });
afterAll(() => cluster.close());
afterEach(() => void vi.restoreAllMocks());
const { client } = cluster;
let count = 0;

const RECORDS = { ada: { email: 'c', team: 'x' }, ben: { email: 'b', team: 'y' }, cy: { email: 'a', team: 'x' } };

/** Stores records past the indexes, and returns the bucket's name. */
async function existing(records: Record<string, object> = RECORDS): Promise<string> {
  count += 1;
  const name = `b${count}`;
  await Promise.all(Object.entries(records).map(([key, value]) => client.put(`${name}/${key}`, JSON.stringify(value))));
  return name;
}

async function connect(prepare: (other: Client) => void): Promise<Client> {
  const other = await cluster.connect();
  onTestFinished(() => other.close());
  prepare(other);
  return other;
}

function refuseWrites(other: Client): void {
  const context = other.context();
  const submit = context.submit.bind(context);
  context.submit = (operation, ...rest) =>
    ['cas-version', 'index-register', 'atomic'].includes(operation.type)
      ? Promise.reject(new KvorumError('forbidden', 'the token may only read'))
      : submit(operation, ...rest);
}

/** Holds each scan of the records back after its first record, until `release` is called. */
function holdScans(): { started: () => number; release: () => void } {
  let release: () => void;
  const gate = new Promise<void>((resolve) => (release = resolve));
  let started = 0;
  const { records } = KeySource.prototype;
  vi.spyOn(KeySource.prototype, 'records').mockImplementation(async function* (this: KeySource, ...args) {
    const isScan = args[1] !== 'keys';
    let isFirst = isScan;
    for await (const record of records.apply(this, args)) {
      if (isFirst) started += 1;
      isFirst = false;
      if (isScan) await gate;
      yield record;
    }
  });
  return { started: () => started, release: () => release() };
}

describe.each([
  ['may not write', refuseWrites],
  ['finds the table of registrations full', refuseRegistrations],
])('a client that %s', (_, prepare) => {
  it.each([{}, { snapshot: true }, { level: 'eventual' }])('gets right answers with %o', async (options) => {
    const other = await connect(prepare);
    const users = other.bucket(await existing(), { schema, indexes });
    const [email, team] = [users.index('email'), users.index('team')];
    expect([(await email.get('b', options))?.key, await email.get('d', options)]).toEqual(['ben', undefined]);
    expect(await keysOf(team.getAll('x', options))).toEqual(['ada', 'cy']);
    expect(await keysOf(email.scan({ ...options, from: 'b', reverse: true }))).toEqual(['ada', 'ben']);
    expect(await team.count({ ...options, value: 'x' })).toBe(2);
    const { cursor } = await email.page({ ...options, limit: 2 });
    expect(await email.page({ ...options, cursor })).toMatchObject({ records: [{ key: 'ada' }], cursor: undefined });
    await expect(email.get(1, options)).rejects.toMatchObject(refusal('bad-request', /holds strings/));
    expect((await registrationOf(client, users)).states).toEqual(['absent']);
  });
});

describe('an index that is not ready', () => {
  it('finds the records of a tenant that an old version has created, and builds itself', async () => {
    await client
      .namespace('late/')
      .bucket('users', { indexes: { email: indexes.email } })
      .put('ada', RECORDS.ada);
    const users = client.namespace('late/').bucket('users', { indexes });
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada']);
    await verified(client, users);
    // Clients of 0.8 ask the marker.
    expect((await client.get('late/users#index#nteam,'))?.text).toBe('built');
    const scans = vi.spyOn(KeySource.prototype, 'records');
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada']);
    expect(scans).not.toHaveBeenCalled();
  });

  it("is in the node's status during its build", async () => {
    const users = client.bucket(await existing(), { indexes: { team: indexes.team } });
    const reported = async () => (await client.inspect(client.servers[0])).groups.map((each) => each.unreadyIndexes);
    const scans = holdScans();
    const building = users.reindex();
    await eventually(async () => expect(await reported()).toContain(1));
    scans.release();
    await building;
    expect(await reported()).not.toContain(1);
  });

  it('is built by a write, although it has duplicates', async () => {
    const users = client.bucket(await existing({ ada: { email: 'a' }, twin: { email: 'a' } }), { schema, indexes });
    await users.put('ben', { email: 'b' });
    await verified(client, users);
    await expect(users.put('eve', { email: 'a' })).rejects.toMatchObject(refusal('unique-violation'));
  });

  it('stores nothing for a look-up in an empty bucket, and is built by a first record that it leaves out', async () => {
    const users = client.bucket(await existing({}), { schema, indexes });
    expect(await users.index('email').get('a')).toBeUndefined();
    // The builds of a client take turns.
    const later = client.bucket(await existing(), { indexes: { team: indexes.team } });
    await later.index('team').count();
    await verified(client, later);
    expect(await client.count({ prefix: `${users.name}#` })).toBe(0);
    await users.put('ada', {});
    expect((await registrationOf(client, users)).states).toEqual(['verified']);
  });

  it("lets a bucket's first write succeed although the marker is deleted during its build", async () => {
    const users = client.bucket(await existing({}), { indexes: { team: indexes.team } });
    const { finish } = IndexBuild.prototype;
    vi.spyOn(IndexBuild.prototype, 'finish').mockImplementationOnce(async function (this: IndexBuild, ...args) {
      await client.deletePrefix(`${users.name}#index#`);
      return finish.apply(this, args);
    });
    await users.put('ada', RECORDS.ada);
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada']);
  });

  it('answers a get whose entry is right without a scan', async () => {
    const other = await connect(refuseWrites);
    const users = client.bucket(await existing({}), { schema, indexes });
    await users.put('ada', RECORDS.ada);
    await forgetRegistrations(client, users);
    const scans = holdScans();
    expect((await other.bucket(users.name, { indexes }).index('email').get('c'))?.key).toBe('ada');
    expect(scans.started()).toBe(0);
  });

  it('shares one scan among the calls that wait, and none that began before them', async () => {
    const other = await connect(refuseWrites);
    const name = await existing();
    const get = (value: string) => other.bucket(name, { schema, indexes }).index('email').get(value);
    const scans = holdScans();
    const first = get('a');
    await eventually(async () => expect(scans.started()).toBe(1));
    await client.bucket(name).put('abe', { email: 'new' });
    const waits = vi.spyOn(KeySource.prototype, 'readsFromLeaders', 'get');
    const later = ['new', 'b', 'c'].map(get);
    await eventually(async () => expect(waits).toHaveBeenCalledTimes(later.length));
    scans.release();
    expect(await keysOf(Promise.all([first, ...later]))).toEqual(['cy', 'abe', 'ben', 'ada']);
    // The write has made the first call scan again, at a snapshot.
    expect(scans.started()).toBe(3);
  });

  it.each([false, true])('reads a range that is longer than one scan keeps, with reverse: %s', async (reverse) => {
    const other = await connect(refuseWrites);
    // The tags of one record fill the first scan, which keeps about 1,000 candidates beyond the limit.
    const tags = (start: string) => Array.from({ length: 800 }, (_, at) => start + at);
    const name = await existing({
      one: { tags: tags('b') },
      two: { tags: tags('c') },
      a: { tags: ['a'] },
      z: { tags: ['d'] },
    });
    const index = other.bucket(name, { indexes: { tag: { keys: (post) => post.tags } } }).index('tag');
    const scans = holdScans();
    scans.release();
    const expected = ['a', 'one', 'two', 'z'];
    expect(await keysOf(index.scan({ limit: 4, reverse }))).toEqual(reverse ? expected.reverse() : expected);
    expect(scans.started()).toBe(2);
  });

  it('is noticed by a scan during which the index is dropped', async () => {
    const keys = Array.from({ length: 200 }, (_, at) => String(100 + at));
    const plain = client.bucket('{dropped}', { indexes: {} });
    await Promise.all(keys.map((team) => plain.put(team, { team })));
    const users = client.bucket(plain.name, { indexes: { team: indexes.team } });
    await users.reindex();
    const scan = users.index('team').scan();
    const first = await scan.next();
    await plain.reindex({ drop: ['team'] });
    expect([first.value.key, ...(await keysOf(scan))]).toEqual(keys);
  });

  it('fails with index-not-built if the scan exceeds the timeout', async () => {
    const users = (await connect(refuseWrites)).bucket(await existing(), { schema, indexes });
    onTestFinished(holdScans().release);
    const error = await users
      .index('team')
      .count({ timeoutMs: 250 })
      .catch((thrown: unknown) => thrown);
    expect(error).toMatchObject(refusal('index-not-built', /not ready yet.*reindex\(\)/));
    expect(error).not.toHaveProperty('reason');
  });
});

describe.each([
  ['during', true],
  ['after', false],
])('a unique value that an unaware writer moves %s every scan', (_, isDuring) => {
  /** A scan reads the keys below `m` and the others separately, as if they were two pages. */
  async function bucketWithMovingValue(prepare: (other: Client) => void) {
    const name = await existing({ z: { email: 'v' } });
    const other = await connect(prepare);
    let holder = 'z';
    const moveTo = (key: string) => {
      const atomic = client.atomic().delete(`${name}/${holder}`).put(`${name}/${key}`, '{"email":"v"}');
      holder = key;
      return atomic.commit();
    };
    const { records } = KeySource.prototype;
    vi.spyOn(KeySource.prototype, 'records').mockImplementation(async function* (this: KeySource, ...args) {
      // A build's test for an empty bucket.
      if (args[2] !== undefined) return yield* records.apply(this, args);
      const page = async (isFirst: boolean) =>
        (await collect(records.apply(this, args))).filter(({ key }) => key < `${name}/m` === isFirst);
      await moveTo('y');
      const first = await page(true);
      if (isDuring) await moveTo('a');
      const second = await page(false);
      await moveTo('b');
      yield* [...first, ...second];
    });
    return other.bucket(name, { schema, indexes: { email: indexes.email } });
  }

  it.each([{}, { level: 'linearizable:any' }])('is found by a get with %o', async (options) => {
    const users = await bucketWithMovingValue(refuseWrites);
    expect((await users.index('email').get('v', options))?.value).toEqual({ email: 'v' });
  });

  it('cannot be claimed', async () => {
    const users = await bucketWithMovingValue(refuseRegistrations);
    await expect(users.create('eve', { email: 'v' })).rejects.toMatchObject(refusal('unique-violation'));
  });
});

describe('a scan for a unique value', () => {
  const snapshotsOf = ({ mock }: { mock: { calls: Parameters<typeof KeySource.open>[] } }) =>
    mock.calls.filter(([, { snapshot }]) => snapshot).length;

  it('pauses no writer for a small bucket that does not change', async () => {
    const users = (await connect(refuseWrites)).bucket(await existing(), { schema, indexes });
    const opens = vi.spyOn(KeySource, 'open');
    expect(await users.index('email').get('d')).toBeUndefined();
    expect(snapshotsOf(opens)).toBe(0);
  });

  it('reads a large bucket from a snapshot, and from another if that is lost', async () => {
    const large = { email: 'large', team: 'x'.repeat(600_000) };
    const name = await existing({ one: large, two: { ...large, email: 'b' } });
    const users = (await connect(refuseWrites)).bucket(name, { schema, indexes: { email: indexes.email } });
    const opens = vi.spyOn(KeySource, 'open');
    vi.spyOn(KeySource.prototype, 'keepAlive').mockImplementationOnce(() => {
      throw new KvorumError('snapshot-expired', 'a node has failed');
    });
    expect((await users.index('email').get('b'))?.key).toBe('two');
    expect(snapshotsOf(opens)).toBe(2);
  });
});

describe('beyond a full table of registrations', () => {
  it("a unique value of another writer's record is found, and is refused", async () => {
    const other = await connect(refuseRegistrations);
    const users = other.bucket(await existing({}), { schema, indexes });
    await users.put('ada', { email: 'a' });
    expect((await client.get(`${users.name}#index#uemail,`))?.text).toBe('built');
    await client.bucket(users.name).put('zoe', { email: 'z' });
    expect((await users.index('email').get('z'))?.key).toBe('zoe');
    expect((await other.transaction((tx) => tx.in(users).index('email').get('z')))?.key).toBe('zoe');
    await expect(users.create('eve', { email: 'z' })).rejects.toMatchObject({
      code: 'unique-violation',
      holder: 'zoe',
    });
    const signUps = await Promise.allSettled(['b', 'c', 'd'].map((key) => users.create(key, { email: 'same' })));
    expect(signUps.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
  });

  it('reindex() reports the cause, and still drops', async () => {
    const name = await existing();
    await client.bucket(name, { indexes: { old: indexes.team } }).reindex();
    const users = (await connect(refuseRegistrations)).bucket(name, { schema, indexes });
    await expect(users.reindex({ drop: ['old'] })).rejects.toMatchObject({ code: 'too-large', reason: 'table-full' });
    expect(await client.count({ prefix: `${name}#index#nold,` })).toBe(0);
  });

  it('a scan that exceeds the timeout reports the cause', async () => {
    const other = await connect(refuseRegistrations);
    const users = other.bucket(await existing(), { schema, indexes: { email: indexes.email } });
    await users.index('email').get('a');
    await eventually(async () => expect(lacksRoom(other.context(), indexesOf(users).all[0])).toBe(true));
    onTestFinished(holdScans().release);
    const full = { ...refusal('index-not-built', /no room/), reason: 'table-full' };
    await expect(users.index('email').get('a', { timeoutMs: 250 })).rejects.toMatchObject(full);
    await expect(users.put('eve', { email: 'e' }, { timeoutMs: 250 })).rejects.toMatchObject(full);
  });
});
