/** Backups of indexes that have unsettled records. */
import { createReadStream, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { startTestCluster } from '@kvorum/testing';
import { fixturePath } from '@kvorum/test-support/fixture';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readBlocks } from '../../src/backup/backup-file.ts';
import { encodeBlock } from '../../src/core/backup-blocks.ts';
import { Streams } from '../../src/core/routing/streams.ts';
import type { Client } from '../../src/index.ts';
import { verifyBackup } from '../../src/index.ts';
import { collect, refusal } from '../shared-cluster.ts';
import { indexes, keysOf, schema } from './support.ts';

async function newClient(partitions: number): Promise<Client> {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  onTestFinished(() => cluster.close());
  return cluster.client;
}

const usersOf = (client: Client) => client.bucket('users', { schema, indexes });
const bytesOf = async (chunks: AsyncIterable<Uint8Array>) => Buffer.concat(await collect(chunks));
const blocksOf = (backup: Uint8Array) => collect(readBlocks(Readable.from([backup])));

async function markedIn(backup: Uint8Array): Promise<string[]> {
  const records = (await blocksOf(backup)).flatMap((block) => (block.type === 'marks' ? block.records : []));
  return [...new Set(records.map((key) => Buffer.from(key).toString()))].sort();
}

/** Leaves a record that no entry names, one whose entries are outdated, and one that has lost an entry. */
async function writeUnsettled(client: Client): Promise<void> {
  const users = usersOf(client);
  for (const name of ['moved', 'robbed', 'settled']) await users.put(name, { email: name, team: 'old' });
  await users.reindex();
  await client.put('users/new', JSON.stringify({ email: 'new', team: 'red' }));
  await client.put('users/moved', JSON.stringify({ email: 'moved', team: 'red' }));
  await client.delete('users#index#uemail,srobbed,');
}

async function expectAllFound(client: Client): Promise<void> {
  const [team, email] = [usersOf(client).index('team'), usersOf(client).index('email')];
  const [red, robbed] = await Promise.all([keysOf(team.getAll('red')), email.get('robbed')]);
  expect([red, robbed?.key]).toEqual([['moved', 'new'], 'robbed']);
}

const UNSETTLED = ['users/moved', 'users/new', 'users/robbed'];

it.each([
  [1, 4],
  [4, 1],
])('a restore from %i into %i partitions marks the unsettled records again, and no others', async (from, into) => {
  const [source, target] = await Promise.all([newClient(from), newClient(into)]);
  await writeUnsettled(source);
  const backup = await bytesOf(source.backup());
  expect(await markedIn(backup)).toEqual(UNSETTLED);
  expect(await verifyBackup(backup)).toMatchObject({ kind: 'snapshot', keys: await source.count() });
  await target.restore(() => Readable.from([backup]));
  expect(await markedIn(await bytesOf(target.backup()))).toEqual(UNSETTLED);
  await expectAllFound(target);
});

it('a backup has the marks of its instant, although they are settled while it runs', async () => {
  const source = await newClient(4);
  await writeUnsettled(source);
  const chunks: Uint8Array[] = [];
  for await (const chunk of source.backup()) {
    if (Buffer.from(chunk).includes('users')) await usersOf(source).reindex();
    chunks.push(chunk);
  }
  expect(await markedIn(Buffer.concat(chunks))).toEqual(UNSETTLED);
  expect(await markedIn(await bytesOf(source.backup()))).toEqual([]);
});

it('a restore carries more marks than a page holds', async () => {
  const [source, target] = await Promise.all([newClient(1), newClient(1)]);
  await source.bucket('users', { schema, indexes: { team: indexes.team } }).reindex();
  await Promise.all(Array.from({ length: 1200 }, (_, at) => source.put(`users/${at}`, '{"team":"red"}')));
  const backup = await bytesOf(source.backup());
  await target.restore(() => Readable.from([backup]));
  expect(await markedIn(await bytesOf(target.backup()))).toHaveLength(1200);
});

it('a per-partition backup carries the marks too', async () => {
  const [source, target] = await Promise.all([newClient(2), newClient(2)]);
  await writeUnsettled(source);
  const refused = { type: 'refused', code: 'unsupported', message: 'no snapshots' };
  const spy = vi.spyOn(Streams.prototype, 'snapshot');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation((_request, _onOpen, done) => void done({ type: 'reply', body: refused }));
  const backup = await bytesOf(source.backup({ snapshot: false, onKind: () => undefined }));
  expect(await verifyBackup(backup)).toMatchObject({ kind: 'per-partition' });
  await target.restore(() => Readable.from([backup]), { onKind: () => undefined });
  await expectAllFound(target);
});

it('restores a backup of format 6', async () => {
  const target = await newClient(2);
  expect(await markedIn(readFileSync(fixturePath('backup-6.kvorum')))).toEqual(UNSETTLED);
  await target.restore(() => createReadStream(fixturePath('backup-6.kvorum')));
  await expectAllFound(target);
});

it.each([
  ['users/', 'users/ada'],
  ['users#index#uemail,', 'other/ada'],
])('a backup that marks, under %s, the record %s is corrupt', async (marker, record) => {
  const blocks = [
    encodeBlock({ type: 'begin', clusterId: 'old', madeMs: 0 }),
    encodeBlock({ type: 'marks', marker: Buffer.from(marker), records: [Buffer.from(record)] }),
    encodeBlock({ type: 'end', groups: 0, keys: 0 }),
  ];
  await expect(verifyBackup(Buffer.concat(blocks))).rejects.toMatchObject(refusal('bad-request', /names no record/));
});
