/** The disposal of a removed node's data, on real files. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { defaultSettings, MetricsRegistry } from '@kvorum/common';
import { ListLogger, ManualClock } from '@kvorum/testing';
import { expect, it, onTestFinished } from 'vitest';
import { b, entries } from '@kvorum/test-support/core/values';
import { fileDisposal } from '../../src/adapters/storage/removed-data.ts';
import { openStorages } from '../../src/adapters/storage/storages.ts';
import { spansOf } from '../../src/core/index.ts';
import { tombstoneWrite } from '../../src/core/storage/tombstone.ts';

const VALUE = 'a-value-of-a-user';

async function setUp() {
  const directory = mkdtempSync(path.join(tmpdir(), 'kvorum-removed-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const onFailure = (error: Error): never => expect.fail(error.message);
  const options = { clock: new ManualClock(), metrics: new MetricsRegistry(), dataFormat: () => 6, ...defaultSettings };
  const storages = await openStorages(directory, { onFailure, onFull: () => undefined }, options);
  const append = { from: 0, entries: entries(VALUE) };
  const records = spansOf([{ key: b('key'), value: b(VALUE) }]);
  const large = spansOf([{ key: b('large'), value: b(VALUE.repeat(20_000)) }]);
  await new Promise<void>((done) =>
    storages.log.commit([{ group: 1, hardState: undefined, compactedIndex: undefined, append }], done),
  );
  // One goes to a value file, and the other to the journal.
  for (const each of [large, records])
    await new Promise<void>((done) => storages.state.commit([{ group: 1, records: each }], done));
  const logger = new ListLogger();
  const filesWithValue = (): string[] =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
      const file = path.join(directory, name);
      return statSync(file).isFile() && readFileSync(file).includes(VALUE);
    });
  return {
    directory,
    storages,
    logger,
    filesWithValue,
    disposal: fileDisposal(directory, storages, logger, onFailure),
  };
}

it('finishes erasing before the storage closes', async () => {
  const { storages, disposal, filesWithValue } = await setUp();
  await new Promise<void>((done) => storages.log.commit([tombstoneWrite(1)], done));
  await new Promise<void>((done) => storages.state.install(1).finish(done));
  expect(filesWithValue()).toHaveLength(3);
  disposal.purge();
  await storages.close();
  expect(filesWithValue()).toEqual([]);
});

it('setting data aside leaves no partial copy after a failure, and replaces one that a crash left', async () => {
  const { directory, storages, logger, disposal, filesWithValue } = await setUp();
  await storages.close();
  const copies = (): string[] => readdirSync(directory).filter((name) => name.startsWith('removed'));
  const format = path.join(directory, 'FORMAT');
  rmSync(format, { force: true });
  expect([disposal.setAside(), copies()]).toEqual([false, []]);
  expect(logger.lines.join()).toContain('retries');
  writeFileSync(format, '');
  mkdirSync(path.join(directory, 'removed-partial', 'log'), { recursive: true });
  expect([disposal.setAside(), copies()]).toEqual([true, ['removed-1']]);
  expect(filesWithValue().filter((name) => name.startsWith('removed-1'))).toHaveLength(3);
});
