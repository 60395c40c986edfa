import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { refusal, sharedCluster } from '../shared-cluster.ts';
import { forgetRegistrations, registrationOf } from '@kvorum/test-support/indexes';
import { entriesOf, indexes, keysOf } from './support.ts';

const { client } = await sharedCluster();
const { email } = indexes;
const nameOf = (at: number): string => String(at).padStart(4, '0');

/** Writes records past the index, and returns the bucket with it. */
async function existing(name: string, count: number, emailOf = nameOf) {
  const plain = client.bucket(name);
  await Promise.all(Array.from({ length: count }, (_, at) => plain.put(nameOf(at), { email: emailOf(at) })));
  return client.bucket(name, { indexes: { email } });
}

/** Runs `before` ahead of each transaction that the client submits. Returns the types of all requests. */
function watchRequests(before: () => unknown = () => undefined): string[] {
  const context = client.context();
  const submit = context.submit.bind(context);
  const types: string[] = [];
  const spy = vi.spyOn(context, 'submit').mockImplementation(async (operation, ...rest) => {
    types.push(operation.type);
    if (operation.type === 'atomic') await before();
    return submit(operation, ...rest);
  });
  onTestFinished(() => spy.mockRestore());
  return types;
}

describe('reindex', () => {
  it('builds in a few requests, reports its progress, and then only reads', async () => {
    const users = await existing('large', 1200);
    const requests = watchRequests();
    const reports: { records: number }[] = [];
    await users.reindex({ onProgress: (progress) => reports.push(progress) });
    expect(requests.filter((type) => type === 'atomic')).toHaveLength(3);
    expect(requests.filter((type) => type === 'get').length).toBeLessThan(5);
    expect(reports).toMatchObject([
      ...[490, 980, 1200].map((records) => ({ phase: 'checking', records, total: undefined, written: 0 })),
      { phase: 'repairing', total: 1200 },
      { phase: 'repairing', total: 1200 },
      { phase: 'repairing', records: 1200, total: 1200, written: 1200, deleted: 0 },
    ]);
    // The batches are repaired concurrently, and end in any order.
    const [first, second] = reports.slice(3).map(({ records }) => records);
    expect([first, second - first, 1200 - second].sort()).toEqual([220, 490, 490]);
    expect(await registrationOf(client, users)).toEqual({ states: ['verified'], marked: [] });

    requests.length = 0;
    expect(await users.reindex()).toEqual({ records: 1200, written: 0, deleted: 0, dropped: [] });
    expect([...new Set(requests)].sort()).toEqual(['get', 'index-marks', 'scan']);
    expect(requests.length).toBeLessThan(50);
  });

  it('finds duplicates in different batches, and leaves them marked', async () => {
    const users = await existing('twins', 600, (at) => nameOf(at % 598));
    const error = await users.reindex().catch((error: unknown) => error);
    expect(error.duplicates.map(({ key, holder }) => [key, holder].sort().join()).sort()).toEqual([
      '0000,0598',
      '0001,0599',
    ]);
    expect((await registrationOf(client, users)).marked).toEqual(error.duplicates.map(({ key }) => key).sort());
  });

  it('goes on without the records that change after its scan', async () => {
    const users = await existing('busy', 5);
    let changed: Promise<unknown> | undefined;
    const change = () => Promise.all([client.put('busy/0001', '{"email":"new"}'), client.delete('busy/0002')]);
    watchRequests(() => (changed ??= change()));
    await users.reindex();
    expect(await keysOf(users.index('email').scan())).toEqual(['0000', '0003', '0004', '0001']);
    expect(await entriesOf(client, 'busy')).toHaveLength(4);
  });

  it('reports no duplicate for a value that has moved to another record since its scan', async () => {
    const users = await existing('moved', 3, (at) => (at < 2 ? 'same' : 'other'));
    let changed: Promise<unknown> | undefined;
    watchRequests(() => (changed ??= client.put('moved/0001', '{"email":"new"}')));
    expect(await users.reindex()).toMatchObject({ written: 3 });
  });

  it('gives the records their entry lists without writing their entries again', async () => {
    const users = await existing('listed', 3);
    await users.reindex();
    await forgetRegistrations(client, users);
    expect(await users.reindex()).toMatchObject({ written: 0, deleted: 0 });
    await client.delete('listed/0000');
    await vi.waitFor(async () => expect(await entriesOf(client, 'listed')).toHaveLength(2), { timeout: 20_000 });
  });

  it('splits a batch whose entries exceed one transaction', async () => {
    await existing('tagged', 30);
    const keys = ({ email }: { email: string }) =>
      Array.from({ length: 200 }, (_, at) => `${at}${email}`.padEnd(500, 'x'));
    expect(await client.bucket('tagged', { indexes: { tags: { keys } } }).reindex()).toMatchObject({ written: 6000 });
  });

  it('ends when onProgress throws, and refuses one that is no function', async () => {
    const users = await existing('stopped', 1);
    await expect(users.reindex({ onProgress: () => Promise.reject(new Error('stop')) })).rejects.toThrow('stop');
    await expect(users.reindex({ onProgress: 1 })).rejects.toMatchObject(refusal('bad-request', /onProgress/));
  });
});
