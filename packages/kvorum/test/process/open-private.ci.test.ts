/** What a second Unix user gets from an opened directory. Only the sockets of the test's own server are contacted. */
import { execFile } from 'node:child_process';
import { chmodSync, lchownSync, mkdirSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { expect, test, vi } from 'vitest';
import { testBench } from '@kvorum/test-support/servers/bench';
import { HOST, isLinux } from '@kvorum/test-support/servers/platform';
import { openIn, ownerOf } from './support/openers.ts';

const NOBODY = { uid: 65534, gid: 65534 };
/** Reads each file and asks each socket. Prints the contents, the replies or the error codes. */
const VISITOR = `
  const { files, sockets } = JSON.parse(process.argv[1]);
  const read = (file) => require('node:fs/promises').readFile(file, 'latin1').catch(({ code }) => code);
  const ask = (socket) => require('node:stream/consumers')
    .text(require('node:net').connect(socket).end('GET secret\\r\\nAUTH guess\\r\\nSET planted x\\r\\nQUIT\\r\\n'))
    .catch(({ code }) => code);
  Promise.all([Promise.all(files.map(read)), Promise.all(sockets.map(ask))])
    .then((results) => console.log(JSON.stringify(results)));`;

function tcpPortsOf(pid: number): number[] {
  const descriptors = `/proc/${pid}/fd`;
  const held = readdirSync(descriptors).flatMap((name) => {
    try {
      return readlinkSync(path.join(descriptors, name));
    } catch {
      return [];
    }
  });
  const rows = ['tcp', 'tcp6'].flatMap((table) => readFileSync(`/proc/${pid}/net/${table}`, 'utf8').split('\n'));
  return rows
    .map((row) => row.trim().split(/\s+/))
    .filter((fields) => fields[3] === '0A' && held.includes(`socket:[${fields[9]}]`))
    .map(([, address = '']) => parseInt(address.split(':')[1] ?? '', 16));
}

test('another user reaches neither the server, nor its Redis port, nor its files', async ({ skip }) => {
  skip(!isLinux || process.getuid?.() !== 0, 'only root on Linux can act as a second user');
  const bench = testBench();
  const directory = bench.directory('data');
  mkdirSync(directory);
  const entries = () =>
    readdirSync(directory, { recursive: true, withFileTypes: true }).map((entry) => ({
      entry,
      file: path.join(entry.parentPath, entry.name),
    }));
  const earlier = await openIn(bench, directory, { redis: true });
  await earlier.put('secret', 'swordfish');
  await earlier.close();
  // As after unpacking an archive.
  for (const file of [bench.directory('.'), directory, ...entries().map(({ file }) => file)]) chmodSync(file, 0o755);

  const db = await openIn(bench, directory, { redis: true });
  const url = new URL(db.redisUrl as string);
  expect(url.password, 'a password that was readable').not.toBe(new URL(earlier.redisUrl as string).password);
  expect(JSON.stringify(db)).not.toContain(url.password);
  expect(tcpPortsOf(ownerOf(directory))).toEqual([Number(url.port)]);

  const files = entries().flatMap(({ entry, file }) => (entry.isFile() ? file : []));
  const unixSockets = entries().flatMap(({ entry, file }) => (entry.isSocket() ? { path: file } : []));
  const targets = JSON.stringify({ files, sockets: [{ host: HOST, port: Number(url.port) }, ...unixSockets] });
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', VISITOR, targets], { ...NOBODY, cwd: '/' });
  const [contents, [redisReply, ...socketReplies]] = JSON.parse(stdout) as [string[], string[]];
  const readable = files.filter((_, at) => contents[at] !== 'EACCES').map((file) => path.relative(directory, file));
  expect(readable.filter((name) => name !== 'SCRUB').sort()).toEqual(['FORMAT', 'LOCK']);
  expect(redisReply).toMatch(/^-NOAUTH .*\r\n-WRONGPASS .*\r\n-NOAUTH .*\r\n\+OK\r\n$/);
  expect(socketReplies).toEqual(['EACCES', 'EACCES']);

  const own = new Redis(url.href);
  bench.atEnd(() => own.disconnect());
  await own.select(0);
  expect(await own.mget('secret', 'planted')).toEqual(['swordfish', null]);
  expect(await own.call('sentinel', 'get-master-addr-by-name', 'kvorum')).toEqual([HOST, url.port]);
});

test("root's open leaves another user's store to that user", { tags: 'release' }, async ({ skip }) => {
  skip(!isLinux || process.getuid?.() !== 0, 'only root on Linux can act as a second user');
  const bench = testBench();
  const directory = bench.directory('data');
  await (await openIn(bench, directory)).close();
  const files = () =>
    ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })].map((name) => path.join(directory, name));
  chmodSync(bench.directory('.'), 0o755);
  for (const file of files()) lchownSync(file, NOBODY.uid, NOBODY.gid);

  vi.stubEnv('ROOT_SECRET', 'swordfish');
  bench.atEnd(() => void vi.unstubAllEnvs());
  const db = await openIn(bench, directory, { redis: true });
  await db.put('city', 'Lund');
  const variables = await promisify(execFile)('cat', [`/proc/${ownerOf(directory)}/environ`], { ...NOBODY, cwd: '/' });
  expect(variables.stdout).not.toContain('swordfish');
  await db.close();
  expect(files().filter((file) => statSync(file).uid !== NOBODY.uid)).toEqual([]);

  // The owner can no longer reach the directory, but root still opens it.
  chmodSync(bench.directory('.'), 0o700);
  expect((await (await openIn(bench, directory)).get('city'))?.text).toBe('Lund');
});
