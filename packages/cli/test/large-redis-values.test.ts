/** No command prints the link of a large Redis value as if it were the value. */
import { expect, it } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, run } = useCluster();
const LINK = Buffer.from('\xff\0kvorum:a{0123456789abcdef}redis-2:list', 'latin1');

it.each(['get large', 'get large --raw', 'mget large other'])('%s fails, and names the Redis port', async (line) => {
  await cluster().client.put('large', LINK);
  const { status, out, err } = await run(line);
  expect([status, out]).toEqual([1, '']);
  expect(err).toContain('only the Redis port can read');
});

it.each(['scan large', 'history large', 'cas large other next'])('%s marks the value', async (line) => {
  await cluster().client.put('large', LINK);
  const { out, err } = await run(line);
  expect(out + err).toContain('(a large Redis value)');
  const [object] = objectsOf((await run(line, { json: true })).out);
  expect(object).toMatchObject({ key: 'large', largeRedisValue: true });
  expect(object).not.toHaveProperty('value');
});
