import { KvorumError } from '@kvorum/client';
import { expect, test, vi } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, begin, run } = useCluster();

test('"locks" lists a holder, and "locks break" makes that holder exit with 76', async () => {
  // "list" and "break" remain names of locks.
  const holder = begin(['lock', 'list', '--ttl', '1h', '--label', '007']);
  await holder.streams.seeError('holding the lock "list"');
  const token = holder.streams.out.trim();
  const row = new RegExp(
    `^NAME +TOKEN +LEASE +AGE +WAITING +LABEL +VALUE\nlist +${token} +[0-9a-f]{14} +\\w+ +0 +007\n$`,
  );
  expect((await run(['locks'])).out).toMatch(row);
  expect(objectsOf((await run('locks list li --json\n')).out)).toMatchObject([
    { locks: [{ name: 'list', permits: 1, waiting: 0, holders: [{ token: Number(token), label: '007' }] }] },
  ]);

  expect(await run(['locks', 'break', 'list', '--fencing-token', `${token}0`])).toMatchObject({ status: 3, out: '' });
  expect(await run(['locks', 'break', 'list'])).toMatchObject({
    status: 0,
    out: expect.stringContaining('(007)') as string,
  });
  expect((await holder.done).status).toBe(76);
  expect((await run(['locks', 'break', 'list'])).status).toBe(3);
  expect(await run(['locks', 'list'])).toEqual({ status: 0, out: '', err: '' });
});

test('a truncated listing prints its cursor, and escapes names, labels and values', async () => {
  for (const name of ['p/a\n', 'p/b'])
    await cluster().client.election(name, { label: '\u202eann' }).campaign('\x1b[2J');
  const first = await run(['locks', 'list', 'p/', '--limit', '1']);
  expect(first.out).toMatch(/\np\/a\\x0a .* \\xe2\\x80\\xaeann +\\x1b\[2J\n$/);
  expect(first.err).toContain('--cursor "p/a\\x0a"');
  const rest = await run('locks list p/ --cursor "p/a\\x0a" --json\n');
  expect(objectsOf(rest.out)).toEqual([
    { command: 'locks', action: 'list', locks: [expect.objectContaining({ name: 'p/b' })] },
  ]);
});

test('a break with an unknown outcome advises retrying only with --fencing-token', async () => {
  const client = await cluster().connect();
  vi.spyOn(client.locks, 'break').mockRejectedValue(new KvorumError('timeout', 'late', { outcome: 'unknown' }));
  expect((await run(['locks', 'break', 'a'], { client })).err).toContain('repeat it only with --fencing-token');
});

test.each([
  ['locks jobs/', 'no action'],
  ['locks break', 'needs NAME'],
  ['locks break a b', 'too many'],
  ['locks break a --limit 1', 'does not take --limit'],
  ['locks list --limit 0', '--limit'],
  ['lock a --label "\\xff"', 'UTF-8'],
  ['lock a --label "\\x0a"', 'one line'],
])('refuses %s', async (line, message) => {
  expect(await run(`${line}\n`)).toMatchObject({ status: 1, err: expect.stringContaining(message) as string });
});
