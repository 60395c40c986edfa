import { expect, test } from 'vitest';
import { useCluster } from '@kvorum/test-support/cli/cluster-session';
import { Streams } from '@kvorum/test-support/cli/terminal';
import { runCommands, runSession } from '../src/index.ts';

const { cluster, run } = useCluster();
const textOf = async (key: string) => (await cluster().client.get(key))?.text;

test.each([
  ['backup /no/such/folder/file', 1],
  ['frob', 1],
  ['put a "x"y"', 1],
  ['add text 1', 3],
  ['put a 1 --lock absent --fencing-token 7', 3],
])('a script stops at "%s", with its status', async (command, status) => {
  const ran = await run(`put text kept\nget absent\n${command}\ndelete text\n`);
  expect([ran.status, await textOf('text')]).toEqual([status, 'kept']);
});

test('a failure skips the rest of its line, and the messages name the flag', async () => {
  const ran = await run('put text kept\nadd text 1; delete text\ndelete text\n');
  expect(ran.err.split('\n').slice(-3, -1)).toEqual([
    'the rest of the line was not run; --continue-on-error runs it',
    'the script stopped after line 2, because a command failed; --continue-on-error runs the rest',
  ]);
  expect(await textOf('text')).toBe('kept');
});

test('a partial result stops the commands of -e', async () => {
  const { input, output, error } = new Streams();
  input.end('{"key":"text","value":"other"}\n');
  const options = { client: cluster().client, input, output, error, env: {} };
  expect(await runCommands(options, { type: 'text', text: 'put text kept; import -; delete text' })).toBe(3);
  expect(await textOf('text')).toBe('kept');
});

test.each([
  'get absent',
  'mget absent',
  'delete absent',
  'ttl absent',
  'touch absent 1m',
  'persist absent',
  'cas absent old new',
  'locks break absent',
  `txn 'check absent --exists' 'put absent new'`,
  'txn\ncheck absent --exists\nput absent new\ncommit',
])('a script continues after the negative answer of %j', async (command) => {
  const ran = await run(`${command}\nput reached yes; delete reached\n`);
  expect(ran.status).toBe(3);
  expect(ran.out).toMatch(/OK\n$/);
});

test('a failed script does not wait for more input', async () => {
  const { input, output, error } = new Streams();
  input.write('frob\n');
  expect(await runSession({ client: cluster().client, input, output, error, env: {} })).toBe(1);
});

test('a parallel script finishes the lines that have started, and starts no other', async () => {
  const ran = await run('put text kept\nadd text 1\nput other 1\ndelete text\ndelete other\n', { parallel: 10 });
  expect([ran.status, await textOf('text'), await textOf('other')]).toEqual([3, 'kept', '1']);
  expect(ran.err).toContain('the script stopped after line 3');
});

test('with continueOnError, every command runs', async () => {
  const ran = await run('put text kept\nfrob\nadd text 1; delete text\n', { continueOnError: true });
  expect([ran.status, await textOf('text')]).toEqual([1, undefined]);
});
