/** The command line with a connection URL: its flags, its namespace and its token. */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { createClient, KvorumError } from '@kvorum/client';
import { clientAdvice } from '@kvorum/common/internal';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { urlOfToken } from '../src/access/token-url.ts';
import { connectionOf } from '../src/arguments/connection-flags.ts';

const { cluster, begin, run } = useCluster();
const TOKEN = `kvorum_${'s'.repeat(43)}`;

afterEach(() => vi.unstubAllEnvs());

describe('the flags', () => {
  it('override the URL, which overrides the variables', () => {
    vi.stubEnv('KVORUM_URL', `kvorums://${TOKEN}@db/shop?ca=url.crt&timeout=2s`);
    vi.stubEnv('KVORUM_CA_FILE', 'variable.crt');
    expect(connectionOf({})).toMatchObject({ timeoutMs: 2000, caFile: path.resolve('url.crt'), isTls: true });
    const flagged = connectionOf({ timeout: 7, caFile: 'flag.crt' });
    expect(flagged).toMatchObject({ timeoutMs: 7, caFile: path.resolve('flag.crt') });
    expect(connectionOf({ server: ['other'] })).toMatchObject({ caFile: path.resolve('variable.crt') });
    expect(connectionOf({ server: ['kvorum://other'] })).toMatchObject({ caFile: undefined, isTls: false });
  });

  it.skipIf(process.platform === 'win32')('are repeated in a hint with the namespace and without the token', () => {
    vi.stubEnv('KVORUM_URL', `kvorums://${TOKEN}@db/shop`);
    vi.stubEnv('KVORUM_TOKEN_FILE', 'overridden.token');
    expect(connectionOf({}).shellWords).toEqual(['-s', '"$KVORUM_URL"']);
    expect(connectionOf({ tokenFile: '/t' }).shellWords.join(' ')).toBe('-s kvorums://db:45678/shop/ --token-file /t');
  });
});

describe('a directory', () => {
  it.each(['./data', '../a,b', '/srv/data', '.data'])('is named by -s %s', (text) => {
    expect(connectionOf({ server: [text] }).target.directory).toBe(path.resolve(text));
  });

  it.each(['./data', 'data', 'var/data', pathToFileURL('data').href])('is named by KVORUM_URL=%s', (text) => {
    vi.stubEnv('KVORUM_URL', text);
    expect(connectionOf({}).target.directory).toBe(path.resolve(text.startsWith('file:') ? 'data' : text));
    expect(connectionOf({ server: ['data'] }).servers).toEqual(['data:45678']);
    expect(() => createClient()).toThrow(
      'cannot open the directory that KVORUM_URL names; pass the directory to open()',
    );
  });

  it('cannot be combined with a server', () => {
    expect(() => connectionOf({ server: ['a:1', './data'] })).toThrow('cannot be combined');
  });

  it.skipIf(process.platform === 'win32')('is repeated in a hint with its absolute path', () => {
    expect(connectionOf({ server: ['/srv/../my data'] }).shellWords).toEqual(['-s', "'/my data'"]);
  });
});

describe('a namespace', () => {
  it('applies to keys, transactions and the history', async () => {
    const { client } = cluster();
    await client.put('outside', '0');
    const script = 'put a 1; cas a 1 2; add n 3\ntxn\nput t 4\ncommit\nput gone 5; delete gone';
    expect(await run(script, { namespace: 'keys/' })).toMatchObject({ status: 0 });
    expect((await client.getMany(['keys/a', 'keys/n', 'keys/t'])).map((found) => found?.text)).toEqual(['2', '3', '4']);
    expect(await run(['keys'], { namespace: 'keys/' })).toMatchObject({ out: 'a\nn\nt\n' });
    const { out } = await run(['history', 'a', '--json'], { namespace: 'keys/' });
    expect(objectsOf(out)).toMatchObject([{ key: 'a' }, { key: 'a' }]);
  });

  it('applies to "where", and leaves the status available', async () => {
    const [relative] = objectsOf((await run(['where', 'a', '--json'], { namespace: 'shop/' })).out);
    const [absolute] = objectsOf((await run(['where', 'shop/a', '--json'])).out);
    expect(relative).toEqual({ ...absolute, key: 'a' });
    expect(await run('status; nodes; groups', { namespace: 'shop/' })).toMatchObject({ status: 0 });
  });

  it('exports relative keys, which another namespace imports', async () => {
    const { client } = cluster();
    await Promise.all([client.put('from/a', '1', { ttlMs: 3_600_000 }), client.put('from/', '2')]);
    const { out } = await run(['export'], { namespace: 'from/' });
    expect(objectsOf(out)).toMatchObject([{ key: 'a', value: '1', ttlMs: expect.any(Number) }]);
    const importing = begin(['import', '-', '--prefix', 'copy:'], { namespace: 'to/' });
    importing.streams.input.end(out);
    expect(await importing.done).toMatchObject({ status: 0 });
    expect(await client.get('to/copy:a')).toMatchObject({ text: '1' });
  });

  it('names the keys that an import keeps as other commands take them', async () => {
    await cluster().client.put('kept/a', '1');
    const importing = begin(['import', '-'], { namespace: 'kept/' });
    importing.streams.input.end('{"key":"a","value":"2"}');
    expect(await importing.done).toMatchObject({ status: 3, err: expect.stringContaining('another value: "a"') });
  });

  it.each(['backup -', 'restore file', 'restore file --prefix a', 'verify'])('refuses "%s"', async (command) => {
    const { status, out, err } = await run(`put a 1; ${command}`, { namespace: 'refused/' });
    expect({ status, out }).toEqual({ status: 1, out: '' });
    expect(err).toContain('the URL has the namespace "refused/"; give -s the URL without its path');
  });
});

it('hides the token of a URL that is given as a command', async () => {
  const { status, err } = await run(['kvorums://secret@db', 'get', 'a']);
  expect(status).toBe(1);
  expect(err).toContain('"kvorums://[hidden]@db"; give a URL with -s');
});

it("words the library's advice in terms of flags", async () => {
  const client = await cluster().connect();
  vi.spyOn(client, 'get').mockRejectedValue(new KvorumError('unavailable', clientAdvice.trustCa.options));
  expect(await run(['get', 'a'], { client })).toMatchObject({ err: `${clientAdvice.trustCa.flags}\n` });
});

it.each([
  [[], ''],
  [['shop/'], '/shop/'],
  [['shop'], '/shop/'],
  [['{a b}:'], '/%7Ba%20b%7D:'],
  [['a/', 'b/'], ''],
  [['\xff'], ''],
])('the URL of a token with the prefixes %j has the path "%s"', async (texts, urlPath) => {
  await using unconnected = createClient('db1,[::1]:7');
  const prefixes = texts.map((text) => Buffer.from(text, 'latin1'));
  expect(urlOfToken({ token: TOKEN, prefixes }, unconnected, '/my certs/ca.crt')).toBe(
    `kvorums://${TOKEN}@db1:45678,[::1]:7${urlPath}?ca=/my%20certs/ca.crt`,
  );
});
