/** The library's check of a backup, and the links in a backup that have no pages. */
import { createReadStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { verifyBackup } from '@kvorum/client';
import { keyOfId } from '@kvorum/common/internal';
import { startTestCluster } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { asStored } from '@kvorum/client/internal';
import { ALL_ATTACHMENTS_SAVED, encodeBlock } from '../../client/src/backup/backup-file.ts';
import { MissingPages } from '../../client/src/attachments/missing-pages.ts';

const HEAD = keyOfId('attachment', '{0123456789abcdef}');
const LINK = Buffer.concat([HEAD, Buffer.from('redis-2:list')]);
const FIXTURE = readFileSync(new URL('../../../fixtures/void-link.backup', import.meta.url));

async function startClient(partitions = 2) {
  const cluster = await startTestCluster({ nodes: 1, partitions });
  onTestFinished(() => cluster.close());
  return cluster.client;
}

function formsOf(bytes) {
  const folder = mkdtempSync(path.join(tmpdir(), 'kvorum-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = path.join(folder, 'backup');
  writeFileSync(file, bytes);
  return [file, pathToFileURL(file), bytes, [bytes], Readable.from([bytes]), () => createReadStream(file)];
}

it('verifyBackup describes a whole backup and rejects a truncated one, in each form', async () => {
  for (const whole of formsOf(FIXTURE)) expect(await verifyBackup(whole)).toMatchObject({ keys: 2, kind: 'snapshot' });
  for (const cut of formsOf(FIXTURE.subarray(0, -10))) await expect(verifyBackup(cut)).rejects.toThrow('truncated');
  await expect(verifyBackup(FIXTURE, { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
});

it('client.verify refuses a backup, which it would not check', async () => {
  const client = await startClient();
  const [file] = formsOf(FIXTURE);
  for (const backup of [...formsOf(FIXTURE), { file }, new Blob([FIXTURE]), Promise.resolve(FIXTURE)])
    await expect(client.verify(backup)).rejects.toMatchObject({ code: 'bad-request' });
});

it.each([1, 2])('restores a void link unchanged from a new backup of %i partitions', async (partitions) => {
  const [source, target] = await Promise.all([startClient(partitions), startClient()]);
  await source.put('copy', LINK);
  const backup = await buffer(source.backup());
  expect(await target.restore(() => Readable.from([backup]))).toBe(1);
  expect(Buffer.from((await target.get('copy', asStored({}))).value)).toEqual(LINK);
});

it('names the key of a link without pages in an older backup, without mentioning release 0.3', async () => {
  const mark = encodeBlock({ type: 'group', group: ALL_ATTACHMENTS_SAVED });
  const at = FIXTURE.indexOf(mark);
  const older = Buffer.concat([FIXTURE.subarray(0, at), FIXTURE.subarray(at + mark.length)]);
  const client = await startClient();
  for (const call of [() => verifyBackup(older), () => client.restore(() => Readable.from([older]))]) {
    const error = await call().catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'invalid-value', message: expect.stringContaining('"copy"') });
    expect(error.message).not.toContain('0.3');
  }
});

it.each([
  ['still has the link and no head', true, LINK, undefined],
  ['has the head', false, LINK, Buffer.from('head')],
  ['has replaced the link', false, Buffer.from('new'), undefined],
])('if the cluster %s, a per-partition backup without the pages is whole: %s', async (_, isWhole, value, head) => {
  const pages = new MissingPages();
  pages.add(Buffer.from('copy'), LINK);
  expect(await pages.areVoidInCluster((key) => Promise.resolve(Buffer.compare(key, HEAD) === 0 ? head : value))).toBe(
    isWhole,
  );
});

it('names only the links whose head is in no section, whichever comes first', () => {
  const headOf = (id: string) => keyOfId('attachment', `{${id.repeat(16)}}`);
  const all = new MissingPages();
  for (const [head, ...links] of ['abc', 'bad']) {
    const section = new MissingPages();
    for (const id of links) section.add(Buffer.from(id.repeat(200)), headOf(id));
    section.add(headOf(head), Buffer.from('head'));
    all.addAll(section);
  }
  expect(all.keys.map((key) => Buffer.from(key).toString())).toEqual(['c'.repeat(200), 'd'.repeat(200)]);
});
