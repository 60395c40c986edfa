/** A directory that an earlier release and this one both open. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

const options = { timeoutMs: WAIT_MS_MAX };
const formatOf = (directory: string) => Number(readFileSync(path.join(directory, 'FORMAT'), 'utf8'));

it('open() refuses a directory that a program of 0.7 has open, and upgrades it afterwards', async () => {
  const [earlier, current] = [(await Release.of('0.7')).local, Release.current.local];
  const directory = testBench().directory('data');
  {
    await using db = await earlier.open(directory, options);
    await db.put('city', 'Lund');
    const message = expect.stringMatching(/is in use by process \d+, which does not share it/);
    await expect(current.open(directory, options)).rejects.toMatchObject({ code: 'unavailable', message });
  }
  const refusal = { code: 'unsupported-version' };
  {
    await using db = await current.open(directory, options);
    expect([(await db.get('city'))?.text, formatOf(directory)]).toEqual(['Lund', 12]);
    await expect(earlier.open(directory, options)).rejects.toMatchObject(refusal);
  }
  await expect(earlier.open(directory, options)).rejects.toMatchObject(refusal);
});

it('a command leaves a directory of 0.8 to that release', async () => {
  const last = (await Release.of('0.8')).local;
  const directory = testBench().directory('data');
  {
    await using db = await last.open(directory, options);
    await db.put('city', 'Lund');
  }
  expect(await outputOf(Release.current.kvorum('client', '-s', directory, 'get', 'city'))).toContain('Lund');
  expect(formatOf(directory)).toBe(11);
  await (await last.open(directory, options)).close();
});

it('a command raises the directory of a lone server of 0.7, and open() finalizes it', async () => {
  const old = await Release.of('0.7');
  const cluster = await Cluster.form(testBench(), 1, { partitions: 2, program: old.server });
  await (await cluster.connect({}, old)).put('city', 'Lund');
  await cluster.endAll('SIGKILL');
  const { directory } = cluster.node(0);

  expect(await outputOf(Release.current.kvorum('client', '-s', directory, 'get', 'city'))).toContain('Lund');
  expect(formatOf(directory)).toBe(11);
  await using db = await Release.current.local.open(directory, options);
  expect([(await db.get('city'))?.text, formatOf(directory)]).toEqual(['Lund', 12]);
});
