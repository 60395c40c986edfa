/** The commands `keys`, `scan` and `count` cover records, and the keys of indexes only on request. */
import { beforeAll, expect, it } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, run } = useCluster();
const records = ['shop/a', 'shop/staff/ada', 'shop/staff/ben', 'shop/users/ada', 'shop/users/ben'];

beforeAll(async () => {
  const { client } = cluster();
  await client.put('shop/a', '');
  for (const name of ['shop/staff', 'shop/users'])
    for (const key of ['ada', 'ben'])
      await client.bucket(name, { indexes: { name: { unique: true, key: (value) => value } } }).put(key, key);
});

const keysIn = (out: string) => out.match(/^\S+/gm);

it.each(['keys shop/', 'scan shop/', 'keys shop/ --snapshot'])('%s omits the indexes, and says so', async (line) => {
  const { out, err } = await run(line);
  expect(keysIn(out)).toEqual(records);
  expect(err).toContain("'shop/staff#index#'");
  expect(keysIn((await run(`${line} --limit 4`)).out)).toEqual(records.slice(0, 4));
  expect(keysIn((await run(`${line} --limit 2 --cursor shop/staff/ada`)).out)).toEqual(records.slice(2, 4));
  expect(keysIn((await run(`${line} --limit 3 --reverse`)).out)).toEqual(records.toReversed().slice(0, 3));
});

it('counts the keys of indexes only if the prefix names them', async () => {
  expect((await run('count shop/')).out.trim()).toBe(String(records.length));
  expect((await run("count 'shop/users#index#'")).out.trim()).toBe('4');
});

it('lists the index that the prefix names', async () => {
  const { out, err } = await run("keys 'shop/users#index#'");
  expect([keysIn(out)?.length, err]).toEqual([4, '']);
});
