/** A program that does not close the client of `open` ends once that client has no work. */
import { expect, test } from 'vitest';
import { formatAddress } from '@kvorum/common';
import { testBench } from '@kvorum/test-support/servers/bench';
import { isLinux } from '@kvorum/test-support/servers/platform';
import { eventually, openIn, ownerOf, runUnclosed, serversIn } from './support/openers.ts';

test.runIf(isLinux)('with a server of its own, which ends too', async () => {
  const directory = testBench().directory('data');
  expect(await runUnclosed(directory)).toBe('outage');
  await eventually('end of the server', () => serversIn(directory).length === 0);
});

test('with a call that waits for a restart of the server', async () => {
  const bench = testBench();
  const directory = bench.directory('data');
  const db = await openIn(bench, directory);
  expect(await runUnclosed(directory, ownerOf(directory))).toBe('outage');
  expect((await db.get('city'))?.text).toBe('Ystad');
});

test('with a URL whose server goes down', async () => {
  const server = testBench().start('-p', '0', '--cluster-size', '1');
  expect(await runUnclosed(`kvorum://${formatAddress(await server.address())}`, server.pid)).toBe('outage');
});
