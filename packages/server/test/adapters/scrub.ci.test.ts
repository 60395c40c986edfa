/** Scrubs of real files: what counts as damage, what does not, and what a restart remembers. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { MetricsRegistry, settingsWith } from '@kvorum/common';
import { expect, it, onTestFinished } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { systemClock } from '../../src/adapters/process/system-clock.ts';
import type { OwnState } from '../../src/adapters/storage/databases.ts';
import { checkDataFormat, DATA_FORMAT } from '../../src/adapters/storage/format-file.ts';
import { inspect } from '../../src/adapters/storage/inspection.ts';
import type { LogStorage } from '../../src/adapters/storage/log-storage.ts';
import { purgedFiles } from '../../src/adapters/storage/purged-files.ts';
import { readAll } from '../../src/adapters/storage/scrub/scrub-parts.ts';
import { setAsideFolders } from '../../src/adapters/storage/set-aside.ts';
import { openStorages } from '../../src/adapters/storage/storages.ts';
import { spansOf } from '../../src/core/index.ts';

const onFailure = (error: Error) => expect.fail(error.message);

async function setUp() {
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'kvorum-scrub-'));
  checkDataFormat(directory);
  const settings = settingsWith({ limits: { logSegmentBytes: 65_536, memoryTableBytes: 65_536 } });
  const options = { ...settings, clock: systemClock, metrics: new MetricsRegistry(), dataFormat: () => DATA_FORMAT };
  const open = () => openStorages(directory, { onFailure, onFull: () => undefined }, options);
  let length = 0;
  const node = {
    directory,
    storages: await open(),
    async restart() {
      await node.storages.close();
      node.storages = await open();
    },
    /** Fills a WAL segment, and keeps three. */
    append() {
      const append = { from: length, entries: entries('e'.repeat(60_000)) };
      const write = { group: 1, hardState: b('h'), compactedIndex: Math.max(0, length - 2), append };
      length += 1;
      return new Promise<void>((done) => node.storages.log.commit([write], done));
    },
    /** Writes a table. Every other value goes to a value file. */
    flush(group = 1) {
      const records = Array.from({ length: 300 }, (_, n) => ({
        key: b(`key-${1000 + n}`),
        value: b('v'.repeat(n % 2 === 0 ? 300 : 3000)),
      }));
      return new Promise<void>((done) => node.storages.state.commit([{ group, records: spansOf(records) }], done));
    },
    async scrub() {
      await new Promise<void>((done) => node.storages.scrubber.request(done));
      const { damage, failure } = node.storages.scrubber.status;
      expect(failure).toBeUndefined();
      return damage.map(({ finding }) => finding);
    },
    file(prefix: string) {
      const names = fs.readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
      return path.join(directory, names.find((name) => name.startsWith(path.normalize(prefix))) as string);
    },
  };
  onTestFinished(async () => {
    await node.storages.close();
    fs.rmSync(directory, { recursive: true });
  });
  await node.flush();
  return node;
}

/** Changes a byte at this share of the file's written bytes. */
function flip(file: string, share = 0.5): void {
  const bytes = fs.readFileSync(file);
  bytes[Math.floor(share * bytes.findLastIndex((byte) => byte !== 0))] ^= 1;
  fs.writeFileSync(file, bytes, { flag: 'r+' });
}

const faults: Record<string, (file: string) => void> = {
  'first byte': (file) => flip(file, 0),
  'middle byte': flip,
  'last byte': (file) => flip(file, 1),
  truncated: (file) => fs.truncateSync(file, fs.statSync(file).size - 1),
  missing: (file) => fs.rmSync(file),
  unreadable: (file) => {
    fs.rmSync(file);
    fs.mkdirSync(file);
  },
};

it('names the file for each fault of each kind of file, until the file is intact again', async () => {
  const node = await setUp();
  await node.append();
  await node.append();
  // After a restart, no write of the records is pending.
  await node.restart();
  const kinds = [
    'state/table',
    'state/values',
    'state/journal',
    'records/journal',
    'log/segment',
    'log/segment-000000000002',
  ];
  for (const file of kinds.map(node.file)) {
    fs.renameSync(file, `${file}.intact`);
    for (const [name, fault] of Object.entries(faults)) {
      fs.copyFileSync(`${file}.intact`, file);
      fault(file);
      expect(await node.scrub(), name).toEqual([expect.stringContaining(file)]);
      fs.rmSync(file, { recursive: true, force: true });
    }
    fs.renameSync(`${file}.intact`, file);
    expect(await node.scrub()).toEqual([]);
  }
});

it('finds no damage beside flushes, compactions, purges, dropped replicas and recycled segments', async () => {
  const node = await setUp();
  let isDone = false;
  const churn = async () => {
    for (let round = 1; round <= 12; round += 1) {
      await node.flush(round % 3);
      for (let count = 0; count < 4; count += 1) await node.append();
      if (round % 4 === 0) await new Promise<void>((done) => node.storages.state.install(2).finish(done));
      if (round % 6 === 0) await node.storages.purge();
    }
    isDone = true;
  };
  const churning = churn();
  while (!isDone) expect(await node.scrub()).toEqual([]);
  await churning;
});

it('remembers damage over a restart; a rebuild ends it, and a purge deletes the files set aside', async () => {
  const node = await setUp();
  flip(node.file('state/values'));
  const findings = await node.scrub();
  await node.restart();
  expect(node.storages.scrubber.isDamaged).toBe(true);
  expect((await inspect(node.directory)).damage).toEqual(findings);
  const interrupted = node.scrub();
  node.storages.rebuild.abandonWrites();
  await new Promise<void>((done) => node.storages.rebuild.erase([], done, true));
  expect(await interrupted).toEqual([]);
  await node.restart();
  expect(node.storages.scrubber.status).toMatchObject({ damage: [], lastRebuild: { damage: [{ part: 'state' }] } });
  expect(setAsideFolders(node.directory)).toHaveLength(2);
  await node.storages.purge();
  expect(setAsideFolders(node.directory)).toEqual([]);
});

it('reports the damage that a compaction or a purge meets, and keeps writing and merging', async () => {
  const node = await setUp();
  const file = node.file('state/table');
  flip(file);
  const tables = () => fs.readdirSync(path.dirname(file)).filter((name) => name.startsWith('table')).length;
  for (let written = 1; tables() >= written; written += 1) {
    expect(written, 'tables without a merge').toBeLessThan(80);
    await node.flush(2);
  }
  expect(node.storages.scrubber.status.damage[0]?.finding).toContain(file);
  const files = purgedFiles(node.directory, node.storages, onFailure);
  expect(await new Promise((done) => files.erase(done, false))).toBe(false);
});

it('ends a pass although a writer adds more values after each step than a step reads', async () => {
  const node = await setUp();
  const steps = (node.storages.state as OwnState).scrub();
  for (let group = 2; (await steps.next()).done !== true; group += 1) {
    expect(group, 'steps of the pass').toBeLessThan(10);
    await node.flush(group);
  }
});

it("a scrub that resumes from a step's key reads exactly the remaining bytes of the WAL and of the state", async () => {
  const node = await setUp();
  await node.append();
  await node.append();
  for (const part of [node.storages.log as LogStorage, node.storages.state as OwnState]) {
    const first = await part.scrub().next();
    if (first.done === true) expect.fail('no step');
    const { bytes, next } = first.value;
    expect(bytes + (await readAll(part.scrub(next)))).toBe(await readAll(part.scrub()));
  }
});
