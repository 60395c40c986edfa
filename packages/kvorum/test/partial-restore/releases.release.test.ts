/** Partial restores from the backups of released versions. */
import { execFileSync } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { fileOf, startRig } from './rig.ts';

const fixture = (name: string): string => fileURLToPath(new URL(`../../../../fixtures/${name}`, import.meta.url));
const COLLECTIONS = [
  'lrange paged/list 0 -1',
  'hgetall paged/hash',
  'persist paged/hash',
  'zrange paged/zset 0 -1 withscores',
  'smembers paged/set',
  'xrange paged/stream - +',
  'select 1',
  'lrange paged/list 0 -1',
  'dbsize',
].map((line) => line.split(' '));

test.each([
  'format-4.tar.gz',
  'bef07cfe.backup',
  '6a8b7657.backup',
  '3d80a38d.backup',
  '61d75fd2.backup',
  'b1ecd312.backup',
  'f463d76b.backup',
  'void-link.backup',
])(
  'restoring each database of %s gives what a whole restore gives',
  async (name) => {
    const file = name.endsWith('.tar.gz')
      ? await fileOf(execFileSync('tar', ['xzOf', fixture(name), 'backup'], { maxBuffer: 2 ** 28 }))
      : fixture(name);
    const [whole, parts] = await Promise.all([startRig(), startRig(3)]);
    await whole.client.restore(() => createReadStream(file), { tokens: false });
    await parts.client.put('not in the backup', '1');
    expect(await parts.restore(file, '--database 0 --delete')).toMatchObject({ status: 0 });
    await parts.restore(file, '--database 1');

    const withoutIds = (contents: object) => JSON.stringify(contents).replaceAll(/kvorum:a\{.{16}\}/g, '');
    expect(withoutIds(await parts.contents())).toBe(withoutIds(await whole.contents()));
    expect((await parts.restore(file, '--database 0 --overwrite')).out).toContain('OK 0 keys created, 0 overwritten');
    expect(await parts.redis.pipeline(COLLECTIONS)).toEqual(await whole.redis.pipeline(COLLECTIONS));
  },
  60_000,
);
