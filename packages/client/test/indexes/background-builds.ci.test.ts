import { KvorumError } from '@kvorum/common';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { backgroundClock } from '../../src/adapters/system-clock.ts';
import { defaultClientTimings } from '../../src/core/index.ts';
import type { Client } from '../../src/index.ts';
import { sharedCluster } from '../shared-cluster.ts';
import { eventually, forgetRegistrations, registrationOf, verified } from '@kvorum/test-support/indexes';
import { entriesOf, indexes, keysOf, schema } from './support.ts';

const cluster = await sharedCluster();
const { client } = cluster;

/** Builds indexes without a registration, and then writes past them. */
async function unregistered(name: string, bypassing: Record<string, object> = {}) {
  const users = client.bucket(name, { schema, indexes });
  await users.put('ada', { email: 'a', team: 'x' });
  await forgetRegistrations(client, users);
  for (const [key, value] of Object.entries(bypassing)) await client.bucket(name).put(key, value);
  return users;
}

/** Connects a client whose requests to register pass through `intercept`, which may answer them. */
async function intercepting(intercept: () => Promise<unknown> | undefined): Promise<Client> {
  const other = await cluster.connect();
  const context = other.context();
  const submit = context.submit.bind(context);
  context.submit = (operation, ...rest) =>
    (operation.type === 'index-register' ? intercept() : undefined) ?? submit(operation, ...rest);
  return other;
}

/** Returns the callbacks of the pauses that background builds begin, by which a test ends them. */
function heldPauses(): { delayMs: number; end: () => void }[] {
  const pauses: { delayMs: number; end: () => void }[] = [];
  const setRealTimer = backgroundClock.setTimer.bind(backgroundClock);
  const setTimer = vi.spyOn(backgroundClock, 'setTimer').mockImplementation((delayMs, end) => {
    if (delayMs === defaultClientTimings.layoutPollMs) return setRealTimer(delayMs, end);
    pauses.push({ delayMs, end });
    return () => undefined;
  });
  onTestFinished(() => setTimer.mockRestore());
  return pauses;
}

const emailIn = (user: Client, name: string) => user.bucket(name, { schema, indexes: { email: indexes.email } });

describe('the registration of an index', () => {
  it('is verified before the first write into an empty bucket', async () => {
    const users = client.bucket('first', { schema, indexes });
    await users.put('ada', { email: 'a' });
    expect((await registrationOf(client, users)).states).toEqual(['verified']);
  });

  it('leaves no entry of a record that an unaware writer changes or deletes during the run', async () => {
    const users = client.bucket('raced', { schema, indexes });
    for (const key of ['ada', 'ben', 'eve']) await users.put(key, { email: key, team: 'x' });
    await forgetRegistrations(client, users);
    const plain = client.bucket('raced');
    await users.reindex({
      async onProgress({ phase }) {
        if (phase !== 'checking') return;
        await plain.put('ada', { email: 'new', team: 'y' });
        await plain.delete('ben');
      },
    });
    await eventually(async () => expect(await entriesOf(client, 'raced')).toHaveLength(4));
  });

  it('includes an unaware write between the check for an empty bucket and the registration', async () => {
    let written: Promise<unknown> | undefined;
    const other = await cluster.connect();
    const context = other.context();
    const submit = context.submit.bind(context);
    context.submit = async (operation, ...rest) => {
      if (operation.type === 'index-register') await (written ??= client.bucket('window').put('ben', { email: 'b' }));
      return submit(operation, ...rest);
    };
    await emailIn(other, 'window').put('ada', { email: 'a' });
    expect(await entriesOf(client, 'window')).toHaveLength(2);
  });

  it('ends when the index is dropped', async () => {
    const users = client.bucket('dropped', { schema, indexes });
    await users.put('ada', { email: 'a' });
    await client.bucket('dropped', { indexes: {} }).reindex({ drop: ['email', 'team'] });
    expect(await registrationOf(client, users)).toEqual({ states: ['absent'], marked: [] });
  });
});

describe('the background build', () => {
  it('follows a look-up, adds the missing entries, and lists all', async () => {
    const users = await unregistered('old', { ben: { email: 'b', team: 'x' } });
    await Promise.all([users.index('email').get('b'), users.index('team').getAll('x')]);
    await verified(client, users);
    expect(await keysOf(users.index('team').getAll('x'))).toEqual(['ada', 'ben']);
    await client.deletePrefix('old/');
    await eventually(async () => expect(await entriesOf(client, 'old')).toEqual([]));
  });

  it('follows a write', async () => {
    const users = await unregistered('written');
    await users.put('ben', { email: 'b', team: 'x' });
    await verified(client, users);
  });

  it('follows a write that claims no unique value', async () => {
    await unregistered('plain');
    const users = client.bucket('plain', { schema, indexes: { team: indexes.team } });
    await users.put('ben', { team: 'x' });
    await verified(client, users);
  });

  it('leaves duplicates and invalid records marked, and protects the others', async () => {
    await unregistered('flawed', { twin: { email: 'a' }, bad: { email: 1 }, ben: { email: 'b' } });
    const onInvalid = vi.fn();
    const users = client.bucket('flawed', { schema, indexes: { email: indexes.email }, onInvalid });
    await users.index('email').get('nobody');
    await verified(client, users);
    expect(onInvalid).not.toHaveBeenCalled();
    expect((await registrationOf(client, users)).marked).toEqual(['bad', 'twin']);
    await client.bucket('flawed').put('cy', { email: 'c' });
    expect(await keysOf(users.index('email').scan())).toEqual(['ada', 'twin', 'ben', 'cy']);
  });

  it('is repeated after a failure and a pause, however often the index is used', async () => {
    await unregistered('failing');
    let isFailing = true;
    await using other = await intercepting(() =>
      isFailing ? Promise.reject(new KvorumError('unavailable', 'no leader')) : undefined,
    );
    const pauses = heldPauses();
    const users = emailIn(other, 'failing');
    await users.index('email').get('b');
    await eventually(async () => expect(pauses).toHaveLength(1));
    await emailIn(other, 'failing').index('email').get('b');
    pauses[0].end();
    await eventually(async () => expect(pauses).toHaveLength(2));
    expect(pauses[1].delayMs).toBeGreaterThanOrEqual(pauses[0].delayMs);
    isFailing = false;
    pauses[1].end();
    await verified(client, users);
    expect(pauses).toHaveLength(2);
  });

  it('is given up by a client that may not write', async () => {
    await unregistered('reader');
    await using other = await intercepting(() => Promise.reject(new KvorumError('forbidden', 'a reader')));
    const pauses = heldPauses();
    expect((await emailIn(other, 'reader').index('email').get('a'))?.key).toBe('ada');
    await emailIn(other, 'reader').index('email').get('b');
    await eventually(async () => expect(pauses.map(({ delayMs }) => delayMs)).toEqual([600_000]));
  });

  it('is no call in progress, so it neither delays close() nor keeps the process alive', async () => {
    await unregistered('closing', { ben: { email: 'b' } });
    const other = await cluster.connect();
    const users = emailIn(other, 'closing');
    await users.index('email').get('nobody');
    const begin = vi.spyOn(other.context().calls, 'begin');
    await verified(client, users);
    expect(begin).not.toHaveBeenCalled();
    await other.close();
  });
});
