import { expect, test } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, begin, run } = useCluster();

test('put, cas and add take a TTL, which ttl, touch and persist read and change', async () => {
  const script = `put a 1 --ttl 1h; ttl a; cas a 1 2 --ttl 2h; ttl a; add a --ttl 3h; ttl a; put a 1 --keep-ttl; ttl a
    touch a 4h; ttl a; persist a; ttl a`;
  const ran = await run(script, { json: true });
  const reads = objectsOf(ran.out).filter(({ command }) => command === 'ttl');
  const hours = reads.map(({ expiresInMs }) => expiresInMs && Math.round((expiresInMs as number) / 3_600_000));
  expect({ status: ran.status, hours }).toEqual({ status: 0, hours: [1, 2, 3, 3, 4, null] });
  expect((await run(['ttl', 'a'])).out).toBe('none\n');
});

test('add with --ttl and --keep-ttl sets the TTL only on a new key', async () => {
  const ran = await run('add hits --ttl 1h --keep-ttl; add hits --ttl 9h --keep-ttl; ttl hits', { json: true });
  expect(Math.round((objectsOf(ran.out).at(-1)?.['expiresInMs'] as number) / 3_600_000)).toBe(1);
  expect((await run('put hits 1 --ttl 1h --keep-ttl')).err).toContain('--keep-ttl');
});

test.each([['ttl'], ['persist'], ['touch', '1s']])('%s of an absent key exits with 3', async (name, ...rest) => {
  expect(await run([name, 'absent', ...rest])).toEqual({ status: 3, out: '', err: 'not found\n' });
});

test('a TTL beyond the limits applies nothing', async () => {
  const ran = await run('put b 1 --ttl 1ms\nput b 1 --ttl 9999999d\n', { json: true, continueOnError: true });
  expect(ran.status).toBe(1);
  expect(objectsOf(ran.out)).toMatchObject(Array(2).fill({ error: { outcome: 'not-applied' } }));
  expect(await cluster().client.get('b')).toBeUndefined();
});

test('mget reports absent keys, and delete --prefix removes only matching keys', async () => {
  await run('put p/1 x; put p/2 y; put q z');
  expect(await run(['mget', 'p/2', 'p/3', 'q'])).toEqual({ status: 3, out: 'p/2\ty\nq\tz\n', err: 'not found: p/3\n' });
  expect((await run(['delete', 'p/*', '--prefix'])).err).toContain('try "delete p/ --prefix"');
  expect(await run(['delete', 'p/', '--prefix'])).toEqual({ status: 0, out: 'OK 2 keys deleted\n', err: '' });
  expect(objectsOf((await run(['mget', 'p/1', 'q', '--json'])).out)).toMatchObject([
    {
      command: 'mget',
      results: [
        { key: 'p/1', found: false },
        { key: 'q', found: true, value: 'z' },
      ],
    },
  ]);
});

test('a lease outlives the clients that grant and keep it', async () => {
  const client = await cluster().connect();
  const id = (await run(['lease', 'grant', '1h'], { client })).out.trim();
  const keeping = begin(['lease', 'keep', id], { client });
  await keeping.streams.seeError('until Ctrl-C');
  expect((await keeping.stop()).status).toBe(130);
  await client.close();

  expect((await run(`put c 1 --lease ${id}; ttl c`)).out).toContain(`\nlease ${id}\n`);
  expect((await run(['lease', 'list'])).out).toMatch(new RegExp(`^ID +TTL +REMAINING\n${id} +1h `));
  expect((await run(['lease', 'show', id])).out).toMatch(/^keys +1$/m);
  expect(await run(`lease revoke ${id}; get c`)).toEqual({ status: 3, out: 'OK\n', err: 'not found\n' });
  for (const line of [`lease show ${id}`, `lease keep ${id}`, `lease revoke ${id}`, `put c 1 --lease ${id}`])
    expect(await run(line), line).toMatchObject({ status: 3, out: '' });
});

test('lease keep ends as soon as the lease does', async () => {
  const { id } = await cluster().client.lease({ ttlMs: 3_600_000, renew: false });
  const keeping = begin(['lease', 'keep', id]);
  await keeping.streams.seeError('until Ctrl-C');
  await cluster().client.leases.revoke(id);
  expect((await keeping.done).status).toBe(76);
});

test('the prompt keeps the flags of a command whose value it asks for', async () => {
  const prompt = begin('', { interactive: true });
  prompt.streams.type('put asked --ttl 1h\r');
  await prompt.streams.see('VALUE:');
  prompt.streams.type('yes\r');
  await prompt.streams.see('OK version');
  await prompt.stop();
  expect((await cluster().client.ttl('asked'))?.expiresInMs).toBeGreaterThan(0);
});
