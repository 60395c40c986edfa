/** A duplicate stays marked, and no new mark tells the client that remembers it when the value's holder goes. */
import { eventually, registrationOf } from '@kvorum/test-support/indexes';
import { startTestCluster } from '@kvorum/testing';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { RepairQueue } from '../../src/records/indexes/repair-queue.ts';
import { indexes, schema } from './support.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 1 });
afterAll(() => cluster.close());
const { client } = cluster;

/** Returns once the client has failed to repair `ben`, who has the address of `ada`. */
async function setUp(name: string) {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  onTestFinished(() => void vi.restoreAllMocks());
  const users = client.bucket(name, { schema, indexes: { email: indexes.email } });
  const [plain, email] = [client.bucket(name), users.index('email')];
  await users.put('ada', { email: 'a' });
  await plain.put('ben', { email: 'a' });
  await email.get('other');
  await eventually(async () => expect(warn).toHaveBeenCalled());
  const marked = async () => (await registrationOf(client, users)).marked;
  return { users, plain, email, marked };
}

it.each(['get', 'getAll'] as const)('a duplicate gets the free entry after a call of %s', async (method) => {
  const { users, email, marked } = await setUp(method);
  await users.delete('ada');
  expect([await email[method]('a')].flat()).toMatchObject([{ key: 'ben' }]);
  await eventually(async () => expect(await marked()).toEqual([]));
});

it('a duplicate gets the free entry before a later duplicate', async () => {
  const { users, plain, email, marked } = await setUp('later');
  await users.delete('ada');
  await plain.put('abe', { email: 'a' });
  await email.get('other');
  await eventually(async () => expect(await marked()).toEqual(['abe']));
  expect((await email.get('a'))?.key).toBe('ben');
});

it('look-ups start no repair of a duplicate while the holder stays', async () => {
  const { email } = await setUp('stays');
  const add = vi.spyOn(RepairQueue.prototype, 'add');
  await email.get('a');
  await email.getAll('a');
  expect(add.mock.calls.flatMap(([, records]) => records)).toEqual([]);
});
