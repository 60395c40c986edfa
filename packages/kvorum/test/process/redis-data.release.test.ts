/** Real servers open the fixture with consumer groups, long values and long keys. */
import { expect, it } from 'vitest';
import { extract } from '@kvorum/test-support/fixture';
import { editFormat3, expectFormat3 } from '@kvorum/test-support/redis/format-3';
import { testBench } from '@kvorum/test-support/servers/bench';
import { outputOf, Release } from '@kvorum/test-support/servers/release';
import type { Opened } from './support/release-fixtures.ts';
import { start } from './support/release-fixtures.ts';

function unpacked() {
  const bench = testBench();
  extract('format-9-redis', bench.directory('.'));
  return bench;
}

async function expectData({ redis }: Opened): Promise<void> {
  for (const prefix of ['flushed/', 'logged/']) {
    await expectFormat3(redis, prefix);
    await editFormat3(redis, prefix);
  }
}

async function load(command: string, file: string): Promise<Opened> {
  const opened = await start(testBench());
  await outputOf(Release.current.kvorum('client', '-s', opened.cluster.addresses[0], command, file));
  return opened;
}

it('the directories open with every kind of Redis value, and with the setting of keyspace events', async () => {
  const opened = await start(unpacked());
  await expectData(opened);
  expect(await opened.redis.config('GET', 'notify-keyspace-events')).toEqual(['notify-keyspace-events', 'xKE']);
});

it.each([
  ['restore', 'backup'],
  ['import', 'export.jsonl'],
])('"%s %s" loads every kind of Redis value', async (command, file) => {
  await expectData(await load(command, unpacked().directory(file)));
});

it('a salvage of two directories keeps every kind of Redis value', async () => {
  const bench = unpacked();
  const [first, second, file] = ['n1', 'n2', 'salvaged'].map((name) => bench.directory(name));
  await outputOf(Release.current.kvorum('server', 'salvage', first, second, '--output', file));
  await expectData(await load('restore', file));
});
