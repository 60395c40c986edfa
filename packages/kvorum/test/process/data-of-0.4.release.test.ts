/** Real servers open what release 0.4 stored: its directories after a kill, its backup and its export. */
import { expect, it } from 'vitest';
import {
  expectCollections,
  expectHistory,
  expectKeys,
  importExport,
  openDirectories,
  restoreBackup,
} from './support/release-fixtures.ts';

const COMMIT = '3d80a38d';

it('opens the directories, with their history and their purge', async () => {
  const opened = await openDirectories(COMMIT, 25_200);
  await expectKeys(opened);
  await expectCollections(opened);
  await expectHistory(opened);
  expect(await opened.client.verify()).toMatchObject({ differing: 0 });
});

it('restores the backup', async () => {
  const opened = await restoreBackup(COMMIT);
  await expectKeys(opened);
  await expectCollections(opened);
});

it('imports the export', async () => {
  const opened = await importExport(COMMIT);
  await expectKeys(opened);
  await expectCollections(opened);
});
