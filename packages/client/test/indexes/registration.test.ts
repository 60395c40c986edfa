/** A registration that is interrupted or refused leaves nothing behind. */
import { groupOfKey, KvorumError } from '@kvorum/common';
import { afterAll, expect, it } from 'vitest';
import { eventually, registrationOf } from '@kvorum/test-support/indexes';
import { startTestCluster } from '@kvorum/testing';
import { indexes as all } from './support.ts';

const cluster = await startTestCluster({ nodes: 1, partitions: 3 });
afterAll(() => cluster.close());
const { client } = cluster;
const indexes = { email: all.email };

/** Connects a client whose commands of this type fail, either in the marker's partition or in the others. */
async function failing(type: string, where: 'home' | 'others', error = new Error('crashed')) {
  const other = await cluster.connect();
  const context = other.context();
  const submit = context.submit.bind(context);
  context.submit = (operation, ...rest) => {
    const fails =
      operation.type === type &&
      (rest[2].group === groupOfKey(context.core.layout, operation.key)) === (where === 'home');
    return fails ? Promise.reject(error) : submit(operation, ...rest);
  };
  return other;
}

async function expectUnregistered(name: string): Promise<void> {
  const users = client.bucket(name, { indexes });
  await eventually(async () => expect((await registrationOf(client, users)).states).toEqual(['absent']));
}

it("no other partition registers before the marker's one", async () => {
  await using other = await failing('index-register', 'home');
  await expect(other.bucket('begun', { indexes }).reindex()).rejects.toThrow('crashed');
  await expectUnregistered('begun');
});

it.each(['home', 'others'] as const)('the servers finish a drop that fails in %s', async (where) => {
  await client.bucket(where, { indexes }).reindex();
  await using other = await failing('index-unregister', where);
  await expect(other.bucket(where, { indexes: {} }).reindex({ drop: ['email'] })).rejects.toThrow('crashed');
  await expectUnregistered(where);
});

it('an index works without a registration if a partition has no memory for it', async () => {
  const refusal = new KvorumError('too-large', 'the leader is out of memory', { reason: 'table-full' });
  await using other = await failing('index-register', 'others', refusal);
  const users = other.bucket('full', { indexes });
  await users.put('ada', { email: 'a' });
  await expect(users.reindex()).rejects.toMatchObject({ code: 'too-large', reason: 'table-full' });
  expect(await users.index('email').getAll('a')).toMatchObject([{ key: 'ada' }]);
  await expectUnregistered('full');
});
