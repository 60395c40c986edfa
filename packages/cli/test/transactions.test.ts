import { expect, test } from 'vitest';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';

const { cluster, begin, run } = useCluster();
const count = (prefix: string) => cluster().client.count({ prefix });

test.each([1, 8])('a txn block commits as one write, with a parallelism of %i', async (parallel) => {
  const tag = `{a${parallel}}`;
  const steps = [`check ${tag}x --absent`, `put ${tag}x 1`, `add ${tag}x 2`, `get ${tag}x`, `delete ${tag}y`];
  const ran = await run(['txn', ...steps, 'commit', `get ${tag}x`].join('\n'), { parallel });
  expect(ran).toMatchObject({ status: 0, err: '' });
  expect(ran.out.replace(/\d+/, 'N')).toBe(`OK version N\n${tag}x\t3\n${tag}x\t3\n3\n`);
});

test('txn with steps as arguments applies them only if all its checks hold', async () => {
  const { version } = await cluster().client.put('{b}x', 'a b');
  const checks = [`check {b}x ${version}`, 'check {b}x --exists; check {b}x --value "a b"'];
  const words = ['txn', ...checks, 'cas {b}x "a b" c', 'add {b}n', 'get {b}z'];
  expect(objectsOf((await run([...words, '--json'])).out)).toMatchObject([
    { command: 'txn', applied: true, results: [{ key: '{b}x' }, { command: 'add', value: '1' }, { found: false }] },
  ]);
  const again = await run(words);
  expect(again).toMatchObject({ status: 3, out: '' });
  expect(again.err).toMatch(/^MISMATCH \{b\}x: value c version \d+\n[^]*nothing was applied\n$/);
  expect((await cluster().client.get('{b}n'))?.text).toBe('1');
});

test.each([
  ['the script ends', 'txn\nput {c}1 x'],
  ['the script exits', 'txn\nput {c}1 x\nexit\ncommit'],
  ['a step is not understood', 'txn\nput {c}1 x\nchekc {c}1 3\nput {c}2 x\ncommit'],
  ['a step cannot be read', 'txn\nput {c}1 x\nput {c}2 {"a":}\ncommit'],
  ['a file is missing', 'txn\nput {c}1 x\nput {c}2 @no/such/file\ncommit'],
  ['a command is no step', 'txn\nput {c}1 x\ndelete {c} --prefix\ncommit'],
  ['blocks are nested', 'txn\nput {c}1 x\ntxn\nput {c}2 x\ncommit'],
  ['the txn line is wrong', 'txn --lock c\nput {c}1 x\ncommit'],
  ['the line of txn has a wrong step', 'txn; put {c}1\nput {c}2 x\ncommit'],
  ['the line of txn cannot be read', 'txn; put {c}1 {"a":}\nput {c}2 x\ncommit'],
  ['the line of commit has a wrong step', 'txn\nput {c}1 x\nput {c}2; commit'],
])('nothing is applied if %s', async (_why, script) => {
  for (const continueOnError of [false, true]) {
    const ran = await run(script, { parallel: 4, continueOnError });
    expect(ran).toMatchObject({ status: 1, out: '' });
    expect(ran.err).toContain('nothing was applied');
    expect(await count('{c}')).toBe(0);
  }
});

test('commands run outside a transaction again after discard or a failed block', async () => {
  await run('txn\nput {d}1 x\ndiscard\nput {d}2 x\ntxn\nput; commit\nput {d}3 x', { continueOnError: true });
  expect((await run(['keys', '{d}'])).out).toBe('{d}2\n{d}3\n');
});

test.each(['commit', 'discard', 'check a 1'])('%s needs a transaction', async (line) => {
  expect(await run(line)).toMatchObject({ status: 1, err: expect.stringContaining('"txn" begins one') as string });
});

test('keys need no common tag, and mget reads them at one instant', async () => {
  expect(await run(['txn', 'put e1 x', 'put e2 y', '--json'])).toMatchObject({ status: 0 });
  expect(await run('level eventual\nmget e1 e2 --snapshot')).toMatchObject({ status: 0, out: 'e1\tx\ne2\ty\n' });
  expect(await run('mget e1 e2 --no-snapshot')).toMatchObject({ status: 0, out: 'e1\tx\ne2\ty\n' });
  expect(await run('mget e1 --snapshot --no-snapshot')).toMatchObject({ status: 1, out: '' });
  const weak = await run(['mget', 'e1', '--snapshot', '--level', 'session', '--json']);
  expect(objectsOf(weak.out)).toMatchObject([{ error: { code: 'bad-request' } }]);
});

test('the prompt shows the number of queued steps, which apply only on commit', async () => {
  const prompt = begin('', { interactive: true });
  prompt.streams.type('txn\rput {f}1 x\r');
  await prompt.streams.see(' txn(1)> ');
  expect(await count('{f}')).toBe(0);
  prompt.streams.type('commit\r');
  await prompt.streams.see('OK version');
  expect((await prompt.stop()).status).toBe(0);
  expect(await count('{f}')).toBe(1);
});

test('a failed check does not call a key absent because the reply was too full for its value', async () => {
  const keys = ['{large}1', '{large}2'];
  for (const key of keys) await cluster().client.put(key, 'x'.repeat(600_000));
  const { err } = await run(['txn', ...keys.map((key) => `check ${key} --absent`)]);
  expect(err.split('\n')[1]).toMatch(/^MISMATCH \{large\}2: version \d+$/);
});
