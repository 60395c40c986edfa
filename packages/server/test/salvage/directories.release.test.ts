/** Salvages the directories that the killed nodes of each release left, intact and damaged. */
import {
  createReadStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { checkBackup } from '@kvorum/client/internal';
import { attachmentIdOf, linkOf } from '@kvorum/common/internal';
import { extract, fingerprint, hex, unpack } from '@kvorum/test-support/fixture';
import { testBench } from '@kvorum/test-support/servers/bench';
import { expect, it } from 'vitest';
import { readBlocks } from '../../../client/src/backup/backup-file.ts';
import { claimDirectory } from '../../src/adapters/storage/data-directory.ts';
import { viewFiles } from '../../src/adapters/storage/storage-files.ts';
import { recoverLog, segmentName } from '../../src/adapters/storage/write-ahead-log/recovery.ts';
import { openRecords } from '../../src/adapters/storage/databases.ts';
import { optionsForPeople } from '../../src/adapters/storage/inspection.ts';
import { readLogRecord } from '../../src/adapters/storage/storages.ts';
import { HEADER_BYTES } from '../../src/adapters/storage/write-ahead-log/segment-format.ts';
import { gapsOf, reportJson, reportLines } from '../../src/tools/salvage/report.ts';
import { salvage } from '../../src/tools/salvage/salvage.ts';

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

it.each(['4', '5-moved', '6-drained', '6-intents', '7-undo', '8-parts', '9', '9-recovery'])(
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

it('saves the settings of the history and of keyspace events', async () => {
  const settingsOf = async (fixture) => {
    const [root, output] = [testBench().directory(fixture), testBench().directory(`${fixture}.backup`)];
    mkdirSync(root);
    extract(fixture, root);
    const nodes = readdirSync(root).filter((name) => /^[nd]\d+$/.test(name));
    await salvage(
      nodes.map((name) => path.join(root, name)),
      { output },
    );
    return (await checkBackup(createReadStream(output))).settings;
  };
  expect((await settingsOf('3d80a38d-killed')).history.excluded).toEqual([new TextEncoder().encode('cache/')]);
  expect(await settingsOf('format-9-redis')).toMatchObject({ keyspaceEvents: 'xKE' });
});

it('dates the backup by the last log entry, so that a restore counts the downtime against TTLs', async () => {
  const { nodes, output } = open('format-9');
  const startMs = Date.now();
  await salvage(nodes, { output });
  expect((await checkBackup(createReadStream(output))).madeMs).toBeLessThan(startMs);
});

it('counts keys as du does', async () => {
  const [root, output] = [testBench().directory('.'), testBench().directory('salvaged')];
  extract('format-9-redis', root);
  const salvaged = await salvage(
    ['n1', 'n2', 'n3'].map((name) => path.join(root, name)),
    { output },
  );
  const { keys, userKeys } = await checkBackup(createReadStream(output));
  expect(userKeys).toBeLessThan(keys);
  expect(reportJson(salvaged)).toMatchObject({ keys, userKeys });
  expect(reportLines(salvaged).join('\n')).toContain(`Saved ${userKeys} keys`);
});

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

function differingKeys(contents: object, from: object): string[] {
  return Object.keys(contents).filter(
    (key) => contents[key].version !== from[key]?.version || contents[key].value !== from[key].value,
  );
}

function zero(file: string, offset: number): void {
  edit(file, (bytes) => bytes.fill(0, offset, offset + 16));
}

/** One directory of a fixture, with what it yields while it is intact. */
async function loneSurvivor(fixture: string, directory = 'n1') {
  const root = testBench().directory('.');
  extract(fixture, root);
  const node = path.join(root, directory);
  const output = testBench().directory('salvaged');
  const save = async (directories = [node]) => {
    const salvaged = await salvage(directories, { output, allowPartial: true });
    const contents = await contentsOf(output);
    rmSync(output);
    return { ...salvaged, contents, gaps: gapsOf(salvaged).join('\n') };
  };
  const intact = await save();
  const files = (prefix: string) =>
    readdirSync(path.join(node, 'state'))
      .filter((name) => name.startsWith(prefix))
      .map((name) => path.join(node, 'state', name));
  return { root, node, output, save, intact, files };
}

it.each([
  ['zeroed bytes', (file) => edit(file, (bytes) => bytes.fill(0, 1_000_000, 1_200_000))],
  ['a lost end', (file) => truncateSync(file, 2_000_000)],
])('needs allowPartial for a value file with %s, and then saves or names every key', async (_, damage) => {
  const { root, node, output, save, intact, files } = await loneSurvivor('format-6-values');
  damage(files('values')[0]);
  const before = fingerprint(node);
  await expect(salvage([node], { output })).rejects.toThrow('--allow-partial');
  const saved = await save();
  const named = saved.unreadable.flatMap(({ keys }) => keys.map(hex));
  expect(saved.gaps).toMatch(/UNREADABLE: \d+ keys? of group/);
  expect(JSON.stringify(reportJson(saved).unreadable)).toContain(`{"key":"${Buffer.from(named[0], 'hex')}"}`);
  expect([...Object.keys(saved.contents), ...named].sort()).toEqual(Object.keys(intact.contents).sort());
  expect(differingKeys(saved.contents, intact.contents)).toEqual([]);
  expect(fingerprint(node)).toBe(before);
  expect((await save(['n1', 'n2', 'n3'].map((name) => path.join(root, name)))).gaps).toBe('');
});

it('reports the keys of a corrupt block, and saves no older version of them', async () => {
  const { node, save, intact } = await loneSurvivor('format-9');
  zero(path.join(node, 'state', 'table-000000000020'), 355);
  const { contents, unreadable } = await save();
  const [{ keys, ranges }] = unreadable;
  const [{ start, end }] = ranges;
  // Only an older table can supply these names.
  expect(keys.length).toBeGreaterThan(0);
  expect(differingKeys(contents, intact.contents)).toEqual([]);
  expect(
    differingKeys(intact.contents, contents).filter((key) => key < hex(start) || (end && key >= hex(end))),
  ).toEqual([]);
});

it('reports a collection with a corrupt block of pages as torn, and saves none of its pages', async () => {
  const { node, save, intact } = await loneSurvivor('61d75fd2-killed', 'd25301');
  zero(path.join(node, 'state', 'table-000000000039'), 336_690);
  const { contents, tornCollections } = await save();
  expect(tornCollections).toHaveLength(1);
  const id = linkOf(Buffer.from(contents[hex(tornCollections[0])].value, 'hex'));
  const isPage = (key: string) => attachmentIdOf(Buffer.from(key, 'hex')) === id;
  expect(Object.keys(intact.contents).some(isPage)).toBe(true);
  expect(Object.keys(contents).some(isPage)).toBe(false);
});

it.each([
  ['a record that the log needs', 204, 1, /log of group 1 needs.*older values/],
  ['the position of a group', 6123, 2, /position of group 2.*TTLs are too long.*older values/],
])('saves stored keys and warns of older values if a corrupt block has %s', async (_, offset, group, warning) => {
  const { node, output, save } = await loneSurvivor('format-6-values');
  zero(path.join(node, 'state', 'table-000000000002'), offset);
  await expect(salvage([node], { output })).rejects.toThrow('--allow-partial');
  const { gaps, groups } = await save();
  expect(gaps).toMatch(warning);
  expect(groups.find((each) => each.group === group).keys).toBeGreaterThan(0);
});

it('replays a WAL up to a corrupt block', async () => {
  const { node, save, intact } = await loneSurvivor('format-6-values');
  const segment = path.join(node, 'log', segmentName(2));
  zero(segment, readFileSync(segment).findLastIndex((byte) => byte !== 0) - 3000);
  const late = await save();
  zero(segment, HEADER_BYTES);
  const early = await save();
  expect(late.damage.join()).toContain(segmentName(2));
  expect(late.keys).toBeGreaterThan(early.keys);
  expect(differingKeys(intact.contents, late.contents).length).toBeLessThan(
    differingKeys(intact.contents, early.contents).length,
  );
  // Only the log of group 1 has recorded that its stored state is decided.
  expect(late.groups.slice(1)).toEqual(early.groups.slice(1));
});

it('saves every key if one survivor has only an intact WAL, and the other only an intact state', async () => {
  const { expected, nodes, output } = open('format-6-values');
  corrupt(nodes[0], 'state', 'values');
  corrupt(nodes[1], 'log', 'segment');
  const { passedOver } = await salvage(nodes.slice(0, 2), { output });
  expect(differingKeys(expected, await contentsOf(output))).toEqual([]);
  expect(passedOver).toEqual([]);
});

it('reports no gap if two of three survive, and one has corrupt values', async () => {
  const { expected, nodes, output } = open('format-6-values');
  corrupt(nodes[0], 'state', 'values');
  expect(gapsOf(await salvage(nodes.slice(0, 2), { output }))).toEqual([]);
  expect(await contentsOf(output)).toEqual(expected);
});

it('names a damaged replica that is newer than the intact one, if no log closes the gap', async () => {
  const { nodes, output } = open('format-6-values');
  const survivors = nodes.slice(0, 2);
  for (const node of survivors) corrupt(node, 'log', 'segment');
  corrupt(nodes[0], 'state', 'values');
  expect(gapsOf(await salvage(survivors, { output }))[0]).toMatch(/^OUTDATED: group 1 .*n1\. .*--allow-partial/);
});
