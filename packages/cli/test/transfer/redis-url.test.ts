/** The URLs of Redis servers: what they mean, and that their passwords stay hidden. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { hideRedisPassword } from '../../src/arguments/redis-url.ts';
import { CommandReader } from '../../src/input/command-reader.ts';
import { parseRedisUrl } from '../../src/transfer/redis/parse-url.ts';
import { sourceUrl } from '../../src/transfer/redis/source-url.ts';

it.each([
  ['redis://word@h', { user: 'word', isLoneWord: true, endpoint: { host: 'h', port: 6379 } }],
  ['redis://word:@[::1]:7/2', { isLoneWord: false, endpoint: { host: '::1', port: 7 }, database: 2 }],
  ['redis://u@h?password=p@ss&db=3', { user: 'u', password: 'p@ss', database: 3, shown: 'redis://h' }],
  ['redis://:a?password=b@h', { password: 'a?password=b', shown: 'redis://h' }],
  ['redis://h/?family=6&socket_timeout=5&password=a&b=c', { family: 6, ignored: ['socket_timeout'] }],
  ['redis://:p@:7/0?tls=true', { endpoint: { host: 'localhost', port: 7 }, usesTls: true }],
  ['redis+socket://:p@/run/r@1/s?virtual_host=4', { password: 'p', endpoint: { path: '/run/r@1/s' }, database: 4 }],
  ['unix:///run/r@1/s', { user: '', endpoint: { path: '/run/r@1/s' } }],
])('parses %s', (url, expected) => {
  expect(parseRedisUrl(url)).toMatchObject(expected);
});

it.each([
  ['redis://h/1?db=2', 'keep only one'],
  ['redis://h?db=x', 'must be a number'],
  ['redis://h?ssl_cert_reqs=required', 'use rediss://'],
  ['redis://:p@a;redis://:p@b', 'name only one'],
  ['redis://:p', 'must be redis://'],
])('refuses %s with a remedy', (url, remedy) => {
  expect(() => parseRedisUrl(url)).toThrow(remedy);
});

it.each([
  ['old-host:6379', 'redis://old-host:6379'],
  [':secret@old-host', 'redis://HOST:PORT'],
  ['redsi://old-host', 'redis://HOST:PORT'],
  ['sentinel://:secret@a:26379;sentinel://b', 'get-master-addr-by-name'],
])('takes the missing file %s for an address, and names the remedy', async (name, remedy) => {
  await expect(sourceUrl(name)).rejects.toThrow(remedy);
});

const passwords = fc.string({ unit: fc.constantFrom(...'Z@/?#&=;" ') }).map((middle) => `Z${middle}Z`);

it('reads any unencoded password before the last "@"', () => {
  const property = fc.property(passwords, (password) => {
    expect(parseRedisUrl(`redis://u:${password}@h?db=1`)).toMatchObject({ password, shown: 'redis://h', database: 1 });
  });
  fc.assert(property, { seed: 1 });
});

it.each([
  'import redis://$@h',
  'imprt rediss://u:$@h?ssl_password=$',
  'import unix://:$@/s',
  'import /s?password=$ --dry-run',
  'get a; import --overwrite $@h',
  'kvorum client -s a:1 import redsi:/$@h',
  'import h:6380,password=$,ssl=True',
  'import redis://h?pass%77ord=$',
  'import redis://h -a $',
  'REDISCLI_AUTH=$ import redis://h',
])('hides any password at the $ of: %s', (line) => {
  const property = fc.property(passwords, (password) => {
    expect(hideRedisPassword(line.replaceAll('$', password))).not.toContain('Z');
  });
  fc.assert(property, { seed: 1 });
});

it.each([
  ['import redis://:a;b;c@h;get a@b', ['import redis://:a;b;c@h', 'get a@b']],
  ['IMPORT --dry-run a;b@h:1', ['IMPORT --dry-run a;b@h:1']],
  ['import /s?password=a;b; get a', ['import /s?password=a;b', 'get a']],
  ['import rediss://h?ssl_password=;b&db=1;get a', ['import rediss://h?ssl_password=;b&db=1', 'get a']],
  ['import "redis://h?password=a";get a', ['import redis://h?password=a', 'get a']],
  ['import a.csv;#a@b', ['import a.csv']],
  ['put a redis://h?password=a;get a', ['put a redis://h?password=a', 'get a']],
])('splits commands at each ";" outside the password of an import: %s', (line, expected) => {
  const commands = new CommandReader().push(line);
  expect(commands?.map((words) => words.map(({ text }) => text).join(' '))).toEqual(expected);
});

it('hides the password of a URL that was cut off before its host', () => {
  expect(hideRedisPassword('import redis://u:secret')).toBe('import redis://u:***');
});

it('keeps the flags after a password, and lines without one', () => {
  expect(hideRedisPassword("import 'redis://h?password=p' --dry-run")).toBe(
    "import 'redis://h?password=***' --dry-run",
  );
  const lines = [
    'put db admin@db.local:5432',
    'put mail a@b.example',
    'import a@2.csv',
    'import redis://h:1/2?db=2',
    'put a "import b@c"',
  ];
  expect(lines.map(hideRedisPassword)).toEqual(lines);
});
