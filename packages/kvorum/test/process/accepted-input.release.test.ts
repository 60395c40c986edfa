/** Input that is accepted, although it comes near something that is refused. */
import { writeFileSync } from 'node:fs';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { formRedisCluster } from '@kvorum/test-support/redis/redis-cluster';
import { RespClient } from '@kvorum/test-support/redis/resp-client';
import { freePort, sharedBench } from '@kvorum/test-support/servers/bench';
import { outputOf, Release } from '@kvorum/test-support/servers/release';

const json = JSON.stringify;
const lines = (...records: object[]): string => records.map((record) => `${json(record)}\n`).join('');
const base64 = (text: string): string => Buffer.from(text).toString('base64');

const HEADERS = [
  { 'If-Unmodified-Since': 'Sat, 01 Jan 2000 00:00:00 GMT' },
  { Expires: 'Sat, 01 Jan 2000 00:00:00 GMT', ETag: '"7"' },
  { 'X-TTL': '0', 'X-Dry-Run': 'false', Overwrite: 'T', 'X-HTTP-Method-Override': 'PUT' },
  { 'X-Exp': 'variant-b', 'X-Check': '1', 'Max-Age': '5', 'X-Dry-Run': 'False' },
  { 'X-Idempotency-Key': 'a', 'X-Lock-Owner': 'ann', 'X-Expected-Entity-Length': '1', 'X-Lease-Region': 'eu' },
];

/** Each file, the key to look at, and its value. */
const FILES: [string, string, string][] = [
  [lines({ key: 'secret', value: base64('hunter2') }), 'secret', base64('hunter2')],
  [lines({ key: base64('name'), value: base64('Ann') }), base64('name'), base64('Ann')],
  [json({ password: base64('hunter2'), user: base64('admin') }), 'user', base64('admin')],
  [`key,value\npassword,${base64('hunter2')}\n`, 'password', base64('hunter2')],
  [lines(...['aGVsbG8=', 'd29ybGQ=', 'a b'].map((value, at) => ({ key: `${at}`, value, flags: 0 }))), '0', 'aGVsbG8='],
  [json([{ key: 'bytes', flags: 0, value: 'AQID' }], null, '\t'), 'bytes', '\x01\x02\x03'],
  ['{"key":"a","value":"default","value":"chosen"}\n{"key":"b","value":""}\n', 'a', 'chosen'],
  [json({ command: 'backup', schedule: 'daily' }), 'schedule', 'daily'],
  [json({ action: 'build', dir: '/tmp' }), 'dir', '/tmp'],
  [json({ error: 'Something failed', code: 500 }), 'code', '500'],
  [json({ key: 'abc', flags: 3 }), 'flags', '3'],
  [json({ header: { title: 'News', revision: 3 }, body: 'text' }), 'body', 'text'],
  [json({ entries: [], next: 'b', title: 'Diary' }), 'title', 'Diary'],
  ['path\tC:\\x64\\bin\nhome\t1\n', 'path', 'C:\\x64\\bin'],
  ['HTTP/1.1 200 OK\r\n\r\nkey,value\r\na,1\r\n', 'a', '1'],
];

const bench = sharedBench();
let [client, servers, redisPort] = [] as never[];
const textOf = async (key: string): Promise<string | undefined> => (await client.get(key))?.text;

beforeAll(async () => {
  const { cluster, ports } = await formRedisCluster(bench, 1, { partitions: 2 });
  [client, servers, redisPort] = [await cluster.connect(), cluster.node(0).endpoint, ports[0]];
});

describe('the library', () => {
  it('takes an empty text for an omitted address', async () => {
    vi.stubEnv('KVORUM_URL', `kvorum://${servers}`);
    onTestFinished(() => void vi.unstubAllEnvs());
    await using other = Release.current.library.createClient('');
    expect(other.servers).toEqual(client.servers);
  });

  it('ignores the arguments that a callback gets', async () => {
    const bucket = client.bucket('surplus', {}, null);
    await Promise.all(['id'].map(client.put.bind(client, 'surplus/a', '1', {})));
    await Promise.all([7].map(bucket.put.bind(bucket, 'b', 2, {})));
    await client.atomic().put('surplus/c', '3', undefined, 0).commit({}, 'event');
    await (await client.mutex('surplus', {}, 1).acquire({}, 2)).release();
    expect(await client.count({ prefix: 'surplus/' })).toBe(3);
  });
});

describe('the HTTP API', () => {
  const send = async (method: string, path: string, body: string, headers = {}): Promise<number> =>
    (await fetch(`http://${servers}/v1/${path}`, { method, body, headers })).status;

  it.each(HEADERS)('puts with the headers %j', async (headers) => {
    expect(await send('PUT', 'kv/headers', json(headers), headers)).toBe(200);
    expect(await textOf('headers')).toBe(json(headers));
  });

  it('takes the last value of a repeated field', async () => {
    const body = '{"checks":[],"operations":[{"type":"put","key":"twice","value":"a","value":"b"}],"checks":[]}';
    expect(await send('POST', 'txn', body)).toBe(200);
    expect(await textOf('twice')).toBe('b');
  });
});

describe('the command line', () => {
  it('takes the last value of a repeated flag', async () => {
    const unused = `127.0.0.1:${await freePort()}`;
    await outputOf(
      Release.current.kvorum('client', '-s', unused, '-s', servers, 'put', 'flag', 'v', '--ttl', '1s', '--ttl', '1h'),
    );
    expect((await client.ttl('flag')).expiresInMs).toBeGreaterThan(60_000);
  });

  it('imports files that resemble the output of other programs', async () => {
    const commands = FILES.flatMap(([text], at) => {
      const file = bench.directory(`import-${at}`);
      writeFileSync(file, text);
      return ['-e', `import ${file} --prefix file${at}/`];
    });
    await outputOf(Release.current.kvorum('client', '-s', servers, ...commands));
    const values = await Promise.all(FILES.map(([, key], at) => textOf(`file${at}/${key}`)));
    expect(values).toEqual(FILES.map(([, , value]) => value));
  });

  it('imports records with flags, whose loss is a partial result', async () => {
    const file = bench.directory('import-flags');
    writeFileSync(file, lines({ key: 'on', value: 'true', flags: 0 }, { key: 'name', value: 'a b', flags: 1 }));
    const { status } = await Release.current.kvorum('client', '-s', servers, 'import', file, '--prefix', 'flags/');
    expect([status, await textOf('flags/on')]).toEqual([3, 'true']);
  });

  it('purges the history during a snapshot scan', async () => {
    const scan = client.scan({ snapshot: true });
    await scan.next();
    // The snapshot would hold up the erasure.
    await outputOf(Release.current.kvorum('cluster', 'purge', 'history', '--yes', '--no-wait', '-s', servers));
    await scan.return();
  });
});

it('the Redis port keeps the history of a list of 8 KiB', async () => {
  await client.cluster.setHistory({ keepPrevious: ['list'] });
  const redis = await RespClient.open(redisPort);
  await redis.call('rpush', 'list', 'a'.repeat(4096), 'b'.repeat(4096));
  const { version } = await client.get('list');
  await redis.call('del', 'list');
  await client.revert('list', version);
  expect(await redis.call('llen', 'list')).toBe(':2\r\n');
});
