/** A directory that programs with release 0.7 and with this release both open. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { WAIT_MS_MAX } from '@kvorum/test-support/servers/deadline';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

const options = { timeoutMs: WAIT_MS_MAX };
const formatOf = (directory: string) => Number(readFileSync(path.join(directory, 'FORMAT'), 'utf8'));

it('the releases never share a server, and only open() finalizes the directory', async () => {
  const [earlier, current] = [(await Release.of('0.7')).local, Release.current.local];
  const directory = testBench().directory('data');
  {
    await using db = await earlier.open(directory, options);
    await db.put('city', 'Lund');
    const message = expect.stringMatching(/a server of release 0.7 .* stop all programs/);
    await expect(current.open(directory, options)).rejects.toMatchObject({ code: 'unavailable', message });
  }
  const format = formatOf(directory);
  expect(await outputOf(Release.current.kvorum('client', '-s', directory, 'get', 'city'))).toContain('Lund');
  expect(formatOf(directory)).toBe(format);
  await (await earlier.open(directory, options)).close();

  const refusal = { code: 'unsupported-version' };
  {
    await using db = await current.open(directory, options);
    expect((await db.get('city'))?.text).toBe('Lund');
    expect(formatOf(directory)).toBeGreaterThan(format);
    await expect(earlier.open(directory, options)).rejects.toMatchObject(refusal);
  }
  await expect(earlier.open(directory, options)).rejects.toMatchObject(refusal);
});
