import { tmpdir } from 'node:os';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test, vi } from 'vitest';
import { open } from '../src/local.ts';
import { parseLocation, temporaryDirectory } from '../src/open/location.ts';

test.each([
  'data',
  './data',
  '../my data',
  'data.db',
  'kvorum',
  'kvorum/data',
  './localhost:45678',
  './@data',
  './undefined',
  'nullable',
  '/srv/2027-01-04T01:00/data',
])('%j is a directory', (text) => {
  expect(parseLocation(text)).toEqual({ type: 'directory', path: path.resolve(text), isTemporary: false });
});

test('a file: URL is a directory', () => {
  const directory = path.resolve('my data #1');
  const url = pathToFileURL(directory);
  for (const given of [url, url.href]) expect(parseLocation(given)).toMatchObject({ path: directory });
});

test('each temporary directory is another one', () => {
  const [first, second] = [temporaryDirectory(), temporaryDirectory()];
  expect(first).toMatchObject({ isTemporary: true, path: expect.stringContaining(tmpdir()) });
  expect(first).not.toEqual(second);
});

test.each(['kvorum://a,b/shop', 'KVORUMS://SECRET@a', ' kvorum://a', 'kvorum:/a', 'wss://a:1'])(
  '%j is left to connect',
  (url) => expect(parseLocation(url)).toEqual({ type: 'url', url }),
);

test.each([
  ['', 'an empty string'],
  [' \n', 'an empty string'],
  ['data\r', 'a control character'],
  ['a\0b', 'a control character'],
  ['~/data', 'os.homedir()'],
  ['file:data', 'file:///PATH'],
  ['file:///a%2Fb', 'file:///PATH'],
  [undefined, 'omit the argument'],
  [null, 'omit the argument'],
  ['undefined', 'set the variable'],
  ['null/data', 'set the variable'],
  [45678, 'neither a string nor a URL'],
  [['a:1'], 'neither a string nor a URL'],
  ...[
    'localhost',
    '127.0.0.1',
    '10.0.0.1,10.0.0.2/shop',
    'db-1:45678',
    '[::1]:45678',
    ':memory:',
    'redis://:SECRET@a:1',
    'kvorm://SECRET@a',
    'kvorums//SECRET@a',
    'SECRET@a',
    'KVORUM_URL=kvorums://SECRET@a',
    '/app/kvorums:/SECRET@a',
  ].map((text) => [text, 'write kvorum://HOST:PORT']),
])('%j is refused', (given, remedy) => {
  const refusal = (message: unknown) => expect.objectContaining({ code: 'bad-request', message });
  expect(() => parseLocation(given)).toThrow(refusal(expect.stringContaining(remedy)));
  expect(() => parseLocation(given)).toThrow(refusal(expect.not.stringContaining('SECRET')));
});

test.each([
  [[{ directory: './data' }], 'has no option "directory"'],
  [[{ servers: 'a:1' }], 'has no option "servers"'],
  [[undefined], 'got undefined'],
  [[undefined, undefined], 'got undefined'],
  [[undefined, { redis: true }], 'got undefined'],
  [[undefined, true], 'as its options'],
  [[{ redis: 6379 }], 'true or false'],
  [[{ redisAllowFlush: 'no' }], 'redisAllowFlush must be true or false'],
  [[{ timeoutMs: -1 }], 'timeoutMs'],
  [[{ redis: true }, {}], 'neither a string nor a URL'],
])('the arguments %j are refused', async (args, words) => {
  await expect(open(...args)).rejects.toMatchObject({ code: 'bad-request', message: expect.stringContaining(words) });
});

test('an aborted signal cancels the call', async () => {
  await expect(open({ signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 'cancelled' });
});

test('a single executable gets the cause and the remedy', async () => {
  const isSea = vi.spyOn(process.getBuiltinModule('node:sea'), 'isSea').mockReturnValue(true);
  onTestFinished(() => isSea.mockRestore());
  const message = expect.stringMatching(/runs in a single executable.*kvorum server/);
  await expect(open()).rejects.toMatchObject({ code: 'unsupported', message });
});

test('Electron gets the cause and the remedy', async () => {
  process.versions['electron'] = '30.0.0';
  onTestFinished(() => void delete process.versions['electron']);
  const message = expect.stringMatching(/runs in Electron.*kvorum server/);
  await expect(open()).rejects.toMatchObject({ code: 'unsupported', message });
});
