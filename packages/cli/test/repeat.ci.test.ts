/** The command that is printed after an unknown outcome. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import type { Client } from '@kvorum/client';
import { KvorumError } from '@kvorum/client';
import type { Ran } from '@kvorum/test-support/cli/cluster-session';
import { objectsOf, refuseConnections, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { CommandReader } from '../src/input/command-reader.ts';
import { parseCommand } from '../src/command-table.ts';
import { parseInvocation } from '../src/program.ts';
import { checksumOf, wordsOf } from '../src/writes/write-request.ts';
import { ValueSource } from '../src/input/value-source.ts';
import { lineOf } from '../src/writes/copyable-command.ts';
import { shellWord } from '../src/text/words.ts';

const { cluster, begin, run } = useCluster();
const posix = test.skipIf(process.platform === 'win32');

afterEach(() => void vi.restoreAllMocks());

/** A client whose writes are applied, and then time out. */
async function losingReplies(): Promise<Client> {
  const client = await cluster().connect();
  const lose = (target: object, name: string): void => {
    const methods = target as Record<string, (...args: unknown[]) => Promise<unknown>>;
    const method = methods[name]!.bind(target);
    methods[name] = async (...args) => {
      await method(...args);
      throw new KvorumError('timeout', 'the deadline passed');
    };
  };
  for (const name of ['put', 'cas', 'add', 'delete', 'touch', 'persist', 'revert']) lose(client, name);
  const atomic = client.atomic.bind(client);
  client.atomic = () => {
    const builder = atomic();
    lose(builder, 'commit');
    return builder;
  };
  return client;
}

/** The words of the printed command, as a shell splits them. */
function printed({ status, err }: Ran): readonly string[] | string {
  expect(status).toBe(4);
  const command = /^ {2}kvorum client (.*)\n$/ms.exec(err)?.[1];
  const argv = execFileSync('sh', ['-c', `printf '%s\\0' ${command}`], { encoding: 'utf8' }).split('\0');
  const { execute, words } = parseInvocation(argv.slice(0, -1));
  return execute ?? words;
}

const awkward = [
  'it\'s $(id) `id` "x" !*',
  '',
  '-',
  '@file',
  '--ttl',
  'a\nb\t',
  'D:\\x64\\',
  '{"a": "\\\\x64"}',
  'é\ufffd;#',
];

posix.each([
  ['put k 1 --ttl 1h'],
  ['cas k 5 6'],
  ['add k 100'],
  ['delete k'],
  ['touch k 1h'],
  ['persist k'],
  ['revert k VERSION'],
  ['txn\nadd k 1\nadd b 1\nadd c 1\nadd d 1\nput e "x y"\ncommit'],
])('the printed retry of %j succeeds, and does not overwrite a later write', async (script) => {
  const { client } = cluster();
  const { version } = await client.put('k', '5');
  const words = printed(await run(script.replace('VERSION', String(version)), { client: await losingReplies() }));
  const later = await client.put('k', '7', { ttlMs: 60_000 });
  expect(await run(words)).toMatchObject({ status: 0, err: '' });
  const found = await client.ttl('k');
  expect(found?.version).toBe(later.version);
  expect(found?.expiresInMs).toBeLessThanOrEqual(60_000);
});

posix.each(awkward)('the printed retry keeps the bytes of %j through a shell', async (text) => {
  const client = await losingReplies();
  const step = `put ${JSON.stringify(`k${text}`)} "${Buffer.from(text).toString('hex').replaceAll(/../g, '\\x$&')}"`;
  for (const first of [
    ['put', '--', `k${text}`, text],
    ['txn', step, 'add n'],
  ])
    expect(await run(printed(await run(first, { client })))).toMatchObject({ status: 0, err: '' });
});

test.each(awkward)('the retry printed for the REPL keeps the bytes of %j', (text) => {
  const values = new ValueSource();
  const givenOf = (line: string) => parseCommand(new CommandReader().push(line)![0]!).given;
  const { given } = parseCommand(['put', '--', 'k', text].map(shellWord));
  const txn = givenOf(lineOf(wordsOf({ given: givenOf('txn'), steps: [given] }, values)));
  for (const line of [lineOf(wordsOf({ given }, values)), txn.operands[0]!.text])
    expect(checksumOf({ given: givenOf(line) }, values, 'c')).toBe(checksumOf({ given }, values, 'c'));
});

posix('a repeat is refused with other arguments, input or file contents', async () => {
  const client = await losingReplies();
  const file = join(temporaryDirectory(), "a b'c");
  writeFileSync(file, 'secret');
  const withInput = (words: readonly string[], input: string, options = {}): Promise<Ran> => {
    const running = begin(words, options);
    running.streams.input.end(input);
    return running.done;
  };
  const first = await withInput(['txn', `put file @${file.replaceAll(/[ ']/g, '\\$&')}`, 'put input -'], 'secret', {
    client,
  });
  expect(first.err).toContain('Give it the same standard input');
  expect(first.err).not.toContain('secret');
  const words = printed(first);
  const refused = { status: 1, err: expect.stringContaining('belongs to a different write') as unknown };
  expect(await withInput(words, '')).toMatchObject(refused);
  expect(await withInput([...words, 'add other'], 'secret')).toMatchObject(refused);
  expect(await withInput(words, 'secret')).toMatchObject({ status: 0 });
  writeFileSync(file, 'changed');
  expect(await withInput(words, 'secret')).toMatchObject(refused);
});

posix('a repeat with another access token is refused', async () => {
  const words = printed(await run(['add', 'rotated'], { client: await losingReplies() }));
  const client = Object.assign(await cluster().connect(), { accessToken: () => 'kvorum_other' });
  expect(await run(words, { client })).toMatchObject({
    status: 1,
    err: expect.stringContaining('and token') as unknown,
  });
});

posix('a repeat without an answer prints the same key, until that expires', async () => {
  const words = printed(await run(['add', 'again'], { client: await losingReplies() }));
  const unreachable = await cluster().connect();
  refuseConnections(unreachable);
  for (const client of [await losingReplies(), unreachable])
    expect(printed(await run(words, { client }))).toEqual(words);

  vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 301_000);
  const [late] = objectsOf((await run([...words, '--json'])).out);
  expect(late).toMatchObject({ error: { code: 'idempotency-expired', outcome: 'unknown' } });
  expect(late).not.toHaveProperty('error.repeat');
  expect((await cluster().client.get('again'))?.text).toBe('1');
});

test('a JSON error includes the retry command, with access tokens hidden', async () => {
  const { out } = await run(['put', 't', `kvorum_${'a'.repeat(43)}`, '--json'], { client: await losingReplies() });
  expect(objectsOf(out)[0]).toHaveProperty(
    'error.repeat',
    expect.stringMatching(/put t kvorum_\[hidden\] --json --idem/),
  );
});

posix.each([
  ['kvorum-id:job+0123abcd', 'job+0123abcd'],
  ['7-job+0123abcd', '7-job+0123abcd'],
])('a write with the id %s of its caller is applied once, and its printed repeat keeps the id', async (key, id) => {
  const first = await run(['add', id, '--idempotency-key', key], { client: await losingReplies() });
  expect(first.err).toContain('For 5m after the first attempt');
  expect(printed(first)).toContain(key);
  expect(await run(printed(first))).toMatchObject({ status: 0, err: '' });
  expect(await cluster().client.add(id, 1, { idempotencyKey: id })).toMatchObject({ value: 1n });
});

test('a cluster without idempotency keys takes the write, and no repeat is offered', async () => {
  const client = await losingReplies();
  const groups = client.layout!.groups.map((group) => ({ ...group, protocol: 'last-writer-wins' }));
  vi.spyOn(client, 'layout', 'get').mockReturnValue({ ...client.layout!, groups });
  const { status, err } = await run(['add', 'old'], { client });
  expect(status).toBe(4);
  expect(err).toContain('cannot be repeated safely');
  expect(err).not.toContain('--idempotency-key');
  expect((await cluster().client.get('old'))?.text).toBe('1');
});

test.each([
  ['put x 1 --idempotency-key ""', 'must have 1 to 1024 bytes'],
  ['add x --idempotency-key kvorum-id:', 'must have 1 to 1024 bytes'],
  ['delete x --prefix --idempotency-key k', 'takes no idempotency key'],
  ["txn 'put x 1 --idempotency-key k'", 'applies to a whole transaction'],
])('%s is refused', async (script, message) => {
  expect(await run(script)).toMatchObject({ status: 1, err: expect.stringContaining(message) as unknown });
  expect(await cluster().client.get('x')).toBeUndefined();
});

test('the last value of a flag wins, as a wrapper script with defaults needs', async () => {
  expect(await run('put --ttl 1m --if-version 7 wrapped 1 --ttl 5h --if-version 0')).toMatchObject({ status: 0 });
  expect((await cluster().client.ttl('wrapped'))?.expiresInMs).toBeGreaterThan(4 * 3_600_000);
});

test('a flag of the program keeps its last value, unless it is a list', () => {
  expect(parseInvocation(['--token-file', 'a', '--token-file', 'b'])).toEqual(parseInvocation(['--token-file', 'b']));
  expect(parseInvocation(['-s', 'a:1', '-s', 'b:2']).servers).toEqual(['a:1', 'b:2']);
});

test('a command accepts --level twice', async () => {
  expect(await run(['count', '--level', 'eventual', '--level', 'linearizable'])).toMatchObject({ status: 0 });
});
