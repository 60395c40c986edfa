/**
 * Real servers open what each release stored, with one cluster for each fixture. CI opens the directories of the last
 * release. raise.release.test.ts has those of 0.1.
 */
import { readFileSync } from 'node:fs';
import { Queue } from 'bullmq';
import { expect, it } from 'vitest';
import * as of02 from './release-data/of-0.2.ts';
import * as of05 from './release-data/of-0.5.ts';
import * as of06 from './release-data/of-0.6.ts';
import * as of07 from './release-data/of-0.7.ts';
import * as of08 from './release-data/of-0.8.ts';
import type { Opened } from './support/release-fixtures.ts';
import {
  expectCollections,
  expectHistory,
  expectKeys,
  expectSmallKeys,
  importExport,
  openDirectories,
  openFolder,
  range,
  restoreBackup,
} from './support/release-fixtures.ts';

interface Fixture {
  readonly name: string;
  readonly open: () => Promise<Opened>;
  /** They run in order, and may change the data. */
  readonly checks: readonly ((opened: Opened) => unknown)[];
}

async function expectEqualReplicas({ client }: Opened): Promise<void> {
  expect(await client.verify()).toMatchObject({ differing: 0 });
}

async function finalize({ client }: Opened): Promise<void> {
  expect(await client.cluster.finalize()).toEqual({ clusterVersion: 9, changed: true });
}

const expectJobs =
  (queue: string) =>
  async ({ redis }: Opened) => {
    const waiting = await new Queue(queue, { connection: redis }).getWaiting();
    expect(waiting.map(({ data }) => data.to).sort()).toEqual(range(5, (i) => `user${i}`));
  };

const LAST_DIRECTORIES: Fixture = {
  name: 'the directories of 0.8, after a split',
  open: () => openDirectories('31c3686c'),
  checks: [
    of08.expectTtls,
    expectSmallKeys,
    of08.expectIndexes,
    of08.expectCursors,
    of08.expectHistory,
    finalize,
    of08.expectValues,
    of08.expectWrites,
    expectEqualReplicas,
  ],
};

const OTHER_FIXTURES: readonly Fixture[] = [
  {
    name: 'the directories of 0.2, after replica moves',
    open: () => openDirectories('bef07cfe'),
    checks: [
      of02.expectData(42),
      ({ bench }) => expect(readFileSync(bench.directory('n4/FORMAT'), 'utf8')).toBe('11\n'),
      finalize,
      expectSmallKeys,
      of02.expectData(42),
    ],
  },
  {
    name: 'the backup of 0.2',
    open: () => restoreBackup('bef07cfe'),
    checks: [({ restoredKeys }) => expect(restoredKeys).toBe(2705), expectSmallKeys, of02.expectData(41)],
  },
  { name: 'the directories of 0.3', open: () => openDirectories('6a8b7657'), checks: [finalize, expectKeys] },
  { name: 'the backup of 0.3', open: () => restoreBackup('6a8b7657'), checks: [expectKeys] },
  {
    name: 'the directories of 0.4, with their history and their purge',
    open: () => openDirectories('3d80a38d'),
    checks: [expectKeys, expectCollections, expectHistory, expectEqualReplicas],
  },
  { name: 'the backup of 0.4', open: () => restoreBackup('3d80a38d'), checks: [expectKeys, expectCollections] },
  { name: 'the export of 0.4', open: () => importExport('3d80a38d'), checks: [expectKeys, expectCollections] },
  {
    name: 'the directories of 0.5, with an unfinished write',
    open: () => openDirectories('61d75fd2'),
    checks: [
      expectKeys,
      of05.expectBitmaps,
      of05.expectQuotas,
      of05.expectLargeTransaction,
      of05.expectUnfinishedWrite,
      expectCollections,
      expectHistory,
      of05.expectPreviousValues,
      expectEqualReplicas,
    ],
  },
  {
    name: 'the backup of 0.5',
    open: () => restoreBackup('61d75fd2'),
    checks: [expectKeys, of05.expectBitmaps, of05.expectQuotas, of05.expectLargeTransaction],
  },
  {
    name: 'the export of 0.5',
    open: () => importExport('61d75fd2'),
    checks: [expectKeys, of05.expectBitmaps, expectCollections],
  },
  {
    name: 'the directories of 0.6, with retained pages',
    open: of06.openAfterRevert,
    checks: [
      expectKeys,
      of06.expectSmallValues,
      of06.expectHistoryAndCursor,
      of06.expectRedisData,
      of06.expectLongString,
      of06.expectLongField,
      of06.expectRevertedList,
      of06.expectBackupRecord,
      of06.expectExpiryEvents,
      expectEqualReplicas,
    ],
  },
  {
    name: 'the backup of 0.6',
    open: () => restoreBackup('b1ecd312'),
    checks: [expectKeys, of06.expectSmallValues, of06.expectRedisData, of06.expectLongString, of06.expectOmissions],
  },
  {
    name: 'the last of the encrypted backups of 0.6',
    open: () => of06.restoreFromSeries(),
    checks: [expectSmallKeys, of06.expectRedisData, of06.expectOmissions],
  },
  {
    name: 'the encrypted backup of 0.6 before a time',
    open: () => of06.restoreFromSeries('--before', of06.BETWEEN_BACKUPS),
    checks: [expectSmallKeys, async ({ client }) => expect(await client.count()).toBe(2700)],
  },
  {
    name: 'the directories of 0.7',
    open: () => openDirectories('f463d76b'),
    checks: [expectSmallKeys, of07.expectData, expectEqualReplicas, finalize, of07.expectMigration],
  },
  {
    name: 'the backup of 0.7',
    open: () => restoreBackup('f463d76b'),
    checks: [expectSmallKeys, of07.expectData, of07.expectMigration],
  },
  {
    name: 'the directory of open() of 0.7',
    open: () => openFolder('f463d76b', { redis: true }),
    checks: [of07.expectData, of07.expectMigration, expectJobs('mail')],
  },
  {
    name: 'the backup of 0.8',
    open: () => restoreBackup('31c3686c', {}),
    checks: [of08.expectTtls, expectSmallKeys, of08.expectIndexes, of08.expectValues, of08.expectWrites],
  },
  {
    name: 'the export of 0.8',
    open: () => importExport('31c3686c'),
    checks: [of08.expectTtls, expectSmallKeys, of08.reindex, of08.expectIndexes, of08.expectValues, of08.expectWrites],
  },
  {
    name: 'the directory of open() of 0.8',
    open: () => openFolder('31c3686c'),
    checks: [of08.expectTtls, of08.expectIndexes, of08.expectValues, of08.expectWrites, expectJobs('{mail}')],
  },
];

for (const fixture of [LAST_DIRECTORIES, ...OTHER_FIXTURES]) {
  it(`opens ${fixture.name}`, { tags: fixture === LAST_DIRECTORIES ? [] : ['release'] }, async () => {
    const opened = await fixture.open();
    for (const check of fixture.checks) await check(opened);
  });
}
