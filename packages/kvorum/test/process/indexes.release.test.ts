/** Indexes on real servers: in a folder, with a token for a prefix, and after a copy to another cluster. */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Namespace } from '@kvorum/client';
import { testBench } from '@kvorum/test-support/servers/bench';
import { Cluster } from '@kvorum/test-support/servers/cluster';
import { open } from 'kvorum/local';
import { expect, it } from 'vitest';
import { z } from 'zod';

const kvorum = fileURLToPath(new URL('../../bin/kvorum.js', import.meta.url));
const schema = z.object({ name: z.string(), email: z.string() });
const ada = { name: 'Ada', email: 'ada@example.com' };

function usersIn(db: Namespace) {
  return db.bucket('users', { schema, indexes: { email: { unique: true, key: (user) => user.email } } });
}

async function expectIndexed(db: Namespace): Promise<void> {
  const users = usersIn(db);
  expect(await users.index('email').get(ada.email)).toMatchObject({ key: 'ada', value: ada });
  await expect(users.create('eve', ada)).rejects.toMatchObject({ code: 'unique-violation', holder: 'ada' });
  expect(await users.reindex()).toMatchObject({ written: 0, deleted: 0 });
}

it('works in a folder', async () => {
  await using db = await open(testBench().directory('data'));
  await usersIn(db).create('ada', ada);
  await expectIndexed(db);
});

it('needs only a token for the namespace, and a look-up only the right to read', async () => {
  const cluster = await Cluster.form(testBench(), 1, { partitions: 3, mode: 'secured' });
  const admin = await cluster.connectWith(cluster.security.adminToken);
  const shopAs = async (role: 'reader' | 'writer') => {
    const { token } = await admin.tokens.create({ name: role, role, prefixes: ['shop/'] });
    return (await cluster.connectWith(token)).namespace('shop/');
  };
  const [reader, writer] = [await shopAs('reader'), await shopAs('writer')];
  expect(await usersIn(reader).index('email').get(ada.email)).toBeUndefined();

  const users = usersIn(writer);
  const many = writer.atomic().in(users).put('ada', ada, { ttlMs: 600_000 });
  for (let number = 0; number < 600; number += 1) many.put(`${number}`, { name: '', email: `${number}` });
  await many.commit({ timeoutMs: 30_000 });
  await users.touch('ada', 3_600_000);
  await expectIndexed(writer);
  expect(await usersIn(reader).index('email').getAll(ada.email, { snapshot: true })).toHaveLength(1);
  expect(await users.clear()).toEqual({ deleted: 601 });
});

it('survives a backup and an export', async () => {
  const bench = testBench();
  const form = (partitions: number) => Cluster.form(bench, 1, { partitions });
  const [source, restored, imported] = [await form(3), await form(2), await form(4)];
  const run = async (cluster: Cluster, ...args: string[]) =>
    (await promisify(execFile)(process.execPath, [kvorum, 'client', '-s', cluster.node(0).endpoint, ...args])).stdout;
  await usersIn(await source.connect()).create('ada', ada, { ttlMs: 3_600_000 });
  expect(await run(source, 'keys')).toBe('users/ada\n');
  expect(await run(source, 'keys', 'users#index#')).toBe(
    'users#index#uemail#copies,\nusers#index#uemail,\nusers#index#uemail,sada@example.2ecom,\n',
  );

  const [backup, exported] = ['backup', 'export.jsonl'].map((name) => bench.directory(name));
  await run(source, 'backup', backup!);
  await run(restored, 'restore', backup!);
  writeFileSync(exported!, await run(source, 'export'));
  await run(imported, 'import', exported!);
  for (const copy of [restored, imported]) await expectIndexed(await copy.connect());
});
