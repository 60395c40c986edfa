/** Salvages the directories that the killed nodes of each release left, intact and damaged. */
import { createReadStream, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { checkBackup } from '@kvorum/client/internal';
import { extract, fingerprint, hex, unpack } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { expect, it } from 'vitest';
import { readBlocks } from '../../../client/src/api/backup/backup-file.ts';
import { claimDirectory } from '../../src/adapters/storage/data-directory.ts';
import { viewFiles } from '../../src/adapters/storage/storage-files.ts';
import { recoverLog, segmentName } from '../../src/adapters/storage/write-ahead-log/recovery.ts';
import { openRecords } from '../../src/adapters/storage/databases.ts';
import { optionsForPeople } from '../../src/adapters/storage/inspection.ts';
import { readLogRecord } from '../../src/adapters/storage/storages.ts';
import { HEADER_BYTES } from '../../src/adapters/storage/write-ahead-log/segment-format.ts';
import { gapsOf } from '../../src/salvage/report.ts';
import { salvage } from '../../src/salvage/salvage.ts';

function open(fixture: string) {
  const root = testBench().directory('.');
  const expected = unpack(fixture, root);
  const nodes = ['n1', 'n2', 'n3', 'n4'].map((name) => path.join(root, name)).filter(existsSync);
  return { root, expected, nodes, output: testBench().directory('salvaged') };
}

async function contentsOf(file: string) {
  await checkBackup(createReadStream(file));
  const contents = {};
  for await (const { entries = [] } of readBlocks(createReadStream(file)))
    for (const { key, version, value } of entries) contents[hex(key)] = { version, value: hex(value) };
  return contents;
}

function edit(file: string, change: (bytes: Buffer) => void): void {
  const bytes = readFileSync(file);
  change(bytes);
  writeFileSync(file, bytes);
}

function corrupt(node: string, part: string, prefix: string): void {
  for (const name of readdirSync(path.join(node, part)).filter((each) => each.startsWith(prefix)))
    edit(path.join(node, part, name), (bytes) => bytes.fill(0x55, 40));
}

it.each(['4', '5-moved', '6-drained', '6-intents', '7-undo', '8-parts', '9'])(
  'saves every acknowledged key of format-%s, and changes no directory',
  async (format) => {
    const { root, expected, nodes, output } = open(`format-${format}`);
    const before = fingerprint(root);
    const salvaged = await salvage(nodes, { output });
    expect([...gapsOf(salvaged), ...salvaged.damage]).toEqual([]);
    const contents = await contentsOf(output);
    expect(Object.keys(contents).sort()).toEqual(Object.keys(expected).sort());
    // Not every fixture lists the versions.
    expect(contents).toMatchObject(expected);
    expect(fingerprint(root)).toBe(before);
    expect(statSync(output).mode & 0o777).toBe(0o600);
  },
);

it('ignores a torn commit at the end of the WAL, and leaves it there', async () => {
  const { root, expected, nodes, output } = open('format-6-intents');
  const own = await openRecords(nodes[0], optionsForPeople(true));
  const files = viewFiles(path.join(nodes[0], 'log'));
  const { header, end } = await recoverLog(files, readLogRecord(own.records));
  await own.close();
  edit(files.pathOf(segmentName(header.segment)), (bytes) => bytes.copyWithin(end, HEADER_BYTES, HEADER_BYTES + 20));
  const before = fingerprint(root);
  expect((await salvage(nodes, { output })).damage).toEqual([]);
  expect(await contentsOf(output)).toEqual(expected);
  expect(fingerprint(root)).toBe(before);
});

it.each([
  ['state', 'values'],
  ['state', 'table'],
  ['log', 'segment'],
  ['records', 'journal'],
])('uses the other directories if one has a corrupt %s/%s', async (part, prefix) => {
  const { expected, nodes, output } = open('format-6-values');
  corrupt(nodes[0], part, prefix);
  const salvaged = await salvage(nodes, { output });
  expect(salvaged.damage.join()).toContain(path.join('n1', part, prefix));
  expect(gapsOf(salvaged)).toEqual([]);
  expect(await contentsOf(output)).toEqual(expected);
});

it('saves the stored state of an only survivor whose WAL is corrupt, and reports a possible loss', async () => {
  const { nodes, output } = open('format-6-values');
  corrupt(nodes[0], 'log', 'segment');
  const salvaged = await salvage([nodes[0]], { output });
  expect(Object.keys(await contentsOf(output)).length).toBeGreaterThan(40);
  expect(gapsOf(salvaged)[0]).toContain('MAY BE MISSING: the latest writes');
});

it('needs allowPartial for a lost group, and then reports the transactions that it tears or leaves in doubt', async () => {
  const { nodes, output } = open('format-6-intents');
  const reports = [];
  for (const lost of nodes) {
    const left = nodes.filter((node) => node !== lost);
    await expect(salvage(left, { output })).rejects.toThrow(/no usable replica of group.*--allow-partial/);
    const salvaged = await salvage(left, { output, allowPartial: true });
    const { lostGroups, inDoubt, tornTransactions } = salvaged;
    expect(await checkBackup(createReadStream(output))).toMatchObject({ lostGroups, isSalvaged: true });
    const contents = await contentsOf(output);
    for (const { home, key, revision } of inDoubt) {
      expect(lostGroups).toContain(home);
      expect(contents[hex(key)]?.version).not.toBe(revision);
    }
    for (const { group } of tornTransactions) expect(lostGroups).toContain(group);
    reports.push(...gapsOf(salvaged));
    rmSync(output);
  }
  expect(reports.join()).toContain('IN DOUBT');
  expect(reports.join()).toContain('TORN: committed transactions');
});

it('saves the tokens only on request', async () => {
  const { nodes, output } = open('format-5-secured');
  expect(await salvage(nodes, { output })).toMatchObject({ tokens: 'omitted' });
  expect((await checkBackup(createReadStream(output))).tokens).toBeUndefined();
  rmSync(output);
  await salvage(nodes, { output, tokens: true });
  expect((await checkBackup(createReadStream(output))).tokens?.tokens.length).toBeGreaterThan(0);
});

it('refuses wrong directories and outputs, and writes nothing', async () => {
  const { root, nodes, output } = open('format-6-intents');
  extract('6a8b7657-killed', root);
  await expect(salvage([...nodes, path.join(root, 'd25100')], { output })).rejects.toThrow('different clusters');
  await expect(salvage([root], { output })).rejects.toThrow('not a Kvorum data directory');
  await expect(salvage(nodes, { output: path.join(root, 'expected.json') })).rejects.toThrow('already exists');
  await expect(salvage(nodes, { output: path.join(nodes[1], 'out') })).rejects.toThrow('must not change');
  const claim = claimDirectory(nodes[2]);
  await expect(salvage(nodes, { output })).rejects.toThrow(`in use by process ${process.pid}`);
  claim.release();
  expect(readdirSync(path.dirname(output))).toEqual([]);
});

it('has only a truncated temporary file while it writes, and removes that when it is cancelled', async () => {
  const { nodes, output } = open('format-8-parts');
  const folder = path.dirname(output);
  const stop = new AbortController();
  let leftByKill = [];
  const onProgress = (progress: string) => {
    if (!progress.startsWith('writing')) return;
    leftByKill = readdirSync(folder).map((name) => ({ name, bytes: readFileSync(path.join(folder, name)) }));
    stop.abort();
  };
  await expect(salvage(nodes, { output, onProgress, signal: stop.signal })).rejects.toThrow('aborted');
  expect(leftByKill.map(({ name }) => name)).toEqual([expect.stringContaining('.part-')]);
  await expect(checkBackup([leftByKill[0].bytes])).rejects.toThrow('truncated');
  expect(readdirSync(folder)).toEqual([]);
});
