/** `export` and `import` against a cluster in this process. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Readable, Writable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { KvorumError } from '@kvorum/common';
import { objectsOf, useCluster } from '@kvorum/test-support/cli/cluster-session';
import { runsOf, sampleOf } from '@kvorum/test-support/sample';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import type { CommandContext } from '../../src/command.ts';
import { importKeys } from '../../src/transfer/import-keys.ts';

const { cluster, begin, run } = useCluster();
const fixture = (name: string): string => fileURLToPath(new URL(`../../../../fixtures/${name}`, import.meta.url));
const pipe = (text: string | Buffer, ...flags: string[]) =>
  run(['import', '-', ...flags], { input: Readable.from([Buffer.from(text)]) });
const rows = (count: number): string =>
  `key,value\n${Array.from({ length: count }, (_, at) => `k${at},${'v'.repeat(50)}\n`).join('')}`;
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

async function contents(prefix = '') {
  const { client } = cluster();
  const found: Record<string, [string, number | undefined]> = {};
  for await (const { key, value } of client.scan({ prefix })) {
    const leftMs = (await client.ttl(key))?.expiresInMs;
    found[hex(key.subarray(prefix.length))] = [hex(value), leftMs && Math.round(leftMs / 3_600_000)];
  }
  return found;
}

afterEach(async () => {
  vi.restoreAllMocks();
  await cluster().client.deletePrefix('', { all: true });
});

test('export --snapshot has the values and TTLs of one instant, and no leased keys', async () => {
  const { client } = cluster();
  const lease = await client.lease({ ttlMs: 60_000 });
  await Promise.all([
    client.put('a', '1', { ttlMs: 3_600_000 }),
    client.put('b', '2'),
    client.put('c', '3', { lease }),
  ]);
  const { out, err } = await run(['export', '--snapshot']);
  expect(objectsOf(out)).toEqual([
    {
      key: 'a',
      value: '1',
      ttlMs: expect.closeTo(3_600_000, -5) as number,
      expiresAtMs: expect.closeTo(Date.now() + 3_600_000, -6) as number,
    },
    { key: 'b', value: '2' },
  ]);
  expect(err).toContain('left out 1 key with a lease');
  expect((await run(['scan', '--snapshot', '--reverse', '--limit', '2'])).out).toBe('c\t3\nb\t2\n');
  expect((await run(['count', '--snapshot', '--level', 'eventual'])).err).toContain('a snapshot is linearizable');
  await lease.revoke();
});

test('any keys, values and TTLs survive the round trip', async () => {
  const { client } = cluster();
  const text = fc
    .string({ unit: fc.constantFrom(...'a"\\\n\0\ufeff\u2028😀') })
    .map((each) => new TextEncoder().encode(each));
  const bytes = fc.oneof(fc.uint8Array(), text);
  const entry = fc.record({ key: bytes.filter((key) => key.length > 0), value: bytes, hours: fc.nat(2) });
  const property = fc.asyncProperty(fc.array(entry, { minLength: 1 }), async (entries) => {
    await Promise.all(
      entries.map(({ key, value, hours }) => client.put(key, value, { ttlMs: hours * 3_600_000 || undefined })),
    );
    const before = await contents();
    const { out } = await run(['export']);
    await client.deletePrefix('', { all: true });
    expect((await pipe(out)).status).toBe(0);
    expect(await contents()).toEqual(before);
    await client.deletePrefix('', { all: true });
  });
  await fc.assert(property, { seed: 1, numRuns: runsOf(25) });
});

test('text that looks like base64 survives the round trip', async () => {
  await run('put c2hvcA== Q29ybmVy');
  const before = await contents();
  expect(await pipe((await run(['export'])).out, '--prefix', 'copy/')).toMatchObject({ status: 0, err: '' });
  expect(await contents('copy/')).toEqual(before);
});

test('import reads get --json and mget --json, which lack TTLs, only with --format', async () => {
  await run('put a 1');
  const [get, mget] = [await run(['get', 'a', '--json']), await run(['mget', 'a', 'b', '--json'])];
  for (const { out } of [get, mget])
    expect(await pipe(out, '--prefix', 'no/')).toMatchObject({ status: 1, err: expect.stringContaining('export') });
  await pipe(get.out, '--prefix', 'get/', '--format', 'jsonl');
  const { err } = await pipe(mget.out, '--prefix', 'mget/', '--format', 'json');
  expect(err).toBe('left out 1 key that did not exist\n');
  expect((await run(['scan'])).out).toBe('a\t1\nget/a\t1\nmget/a\t1\n');
});

test('import leaves out leased keys, and exits with 3 after any omission', async () => {
  const kvs = [
    { key: 'YQ==', value: 'MQ==', lease: 7 },
    { key: 'Yg==', value: 'Mg==' },
  ];
  const etcd = (rest = {}): string => JSON.stringify({ header: { revision: 1 }, kvs, ...rest });
  expect(await pipe(etcd())).toMatchObject({ status: 3, out: '1 key imported from etcd, 1 left out\n' });
  expect((await run(['scan'])).out).toBe('b\t2\n');
  expect(await pipe(etcd(), '--leased-as-permanent')).toMatchObject({ status: 0, err: '' });
  expect((await run(['scan'])).out).toBe('a\t1\nb\t2\n');
  expect((await pipe(etcd({ more: true }), '--leased-as-permanent')).status).toBe(3);
});

test('import warns that it does not apply a TTL to an unchanged key', async () => {
  await run('put a 1');
  expect((await pipe('{"key":"a","value":"1","ttlMs":5000}')).err).toContain('not applied to 1 unchanged key');
});

test('the largest key and value survive the round trip', { tags: 'release' }, async () => {
  const [key, value] = [Buffer.alloc(1024, 1), Buffer.alloc(1 << 20, 1)];
  await cluster().client.put(key, value);
  const { out } = await run(['export']);
  expect((await pipe(out)).out).toContain('1 unchanged');
});

test('an export of format 1 imports, and its TTLs count from the import', async () => {
  expect(await run(['import', fixture('export-1.jsonl')])).toEqual({
    status: 0,
    out: 'OK 5 keys imported from jsonl\n',
    err: 'the file has no deadline for 1 key with a TTL, which therefore counts from now\n',
  });
  expect(await contents()).toEqual({
    '61': ['47c3b67465626f7267', undefined],
    '62': ['00ff', undefined],
    '63': ['', undefined],
    '64': ['310a32', 8760],
    ff00: ['78', undefined],
  });
});

test('an export of format 2 imports with --restart-ttls, and exports again in the same format', async () => {
  expect(await run(['import', fixture('export-2.jsonl'), '--restart-ttls'])).toMatchObject({ status: 0, err: '' });
  expect(await contents()).toMatchObject({ '64': ['310a32', 8760], '65': ['73657373696f6e', 1] });
  const withoutTimes = (text: string): string => text.replaceAll(/Ms":\d+/g, 'Ms":');
  expect(withoutTimes((await run(['export'])).out)).toBe(withoutTimes(readFileSync(fixture('export-2.jsonl'), 'utf8')));
});

test('export takes a prefix, leaves out leased keys, and prints only keys with --json', async () => {
  const { client } = cluster();
  const lease = await client.lease({ ttlMs: 60_000 });
  await Promise.all([client.put('p/a', '1'), client.put('p/b', '2', { lease }), client.put('q', '3')]);
  expect(await run(['export', 'p/', '--json'])).toEqual({
    status: 0,
    out: '{"key":"p/a","value":"1"}\n',
    err: 'left out 1 key with a lease\n',
  });
  await lease.revoke();
});

test('export --no-snapshot pairs a TTL with the value that it belongs to', async () => {
  const { client } = cluster();
  await client.put('a', 'old', { ttlMs: 60_000 });
  vi.spyOn(client, 'ttl').mockImplementationOnce((key) => client.put(key, 'new').then(() => client.ttl(key)));
  expect((await run(['export', '--no-snapshot'])).out).toBe('{"key":"a","value":"new"}\n');
});

test('the output of a failed export is refused', async () => {
  await pipe(rows(600));
  const { client } = cluster();
  const ttl = client.ttl.bind(client);
  let calls = 0;
  vi.spyOn(client, 'ttl').mockImplementation((key) =>
    ++calls > 550 ? Promise.reject(new KvorumError('unavailable', 'down')) : ttl(key),
  );
  const { status, out } = await run(['export', '--no-snapshot']);
  expect(status).toBe(2);
  expect((await pipe(out)).err).toContain('line 501: the command that wrote this file failed');
});

test('the output of an export that is killed between two writes is refused', async () => {
  await pipe(rows(1200));
  const writes: string[] = [];
  const output = new Writable({
    write(chunk: Buffer, _encoding, done) {
      writes.push(chunk.toString());
      done();
    },
  });
  await run(['export'], { output });
  expect(writes.length).toBeGreaterThan(2);
  for (let count = 1; count < writes.length; count += 1)
    expect((await pipe(writes.slice(0, count).join(''))).err).toContain('the line may be truncated');
  expect((await pipe(writes.join(''))).out).toContain('1200 unchanged');
});

test('export ends quietly when its pipe is closed', async () => {
  await pipe(rows(10));
  const output = new Writable({
    write: (_chunk, _encoding, done) => done(Object.assign(new Error(), { code: 'EPIPE' })),
  });
  expect(await run(['export'], { output })).toMatchObject({ status: 141, err: '' });
});

test('import reads scan --json, which lacks TTLs, only with --format jsonl', async () => {
  await run(String.raw`put a 1; put \xff \xfe`);
  const before = await contents();
  const { out } = await run(['scan', '--json']);
  for (const text of [out, JSON.stringify(objectsOf(out))])
    expect(await pipe(text, '--prefix', 'copy/')).toMatchObject({ status: 1, err: expect.stringContaining('export') });
  expect(await contents()).toEqual(before);
  await pipe(out, '--prefix', 'copy/', '--format', 'jsonl');
  expect(await contents('copy/')).toEqual(before);
});

test('existing keys are replaced only with --overwrite, and a dry run writes nothing', async () => {
  await run('put a 1; put b 2');
  const input = '{"a": 1, "b": 20, "c": 30}';
  const before = await contents();
  const dry = await pipe(input, '--dry-run', '--json');
  expect(objectsOf(dry.out)).toMatchObject([{ format: 'json', keys: 3, written: 1, unchanged: 1, skipped: 1 }]);
  expect((await pipe(input, '--dry-run', '--overwrite')).out).toContain('2 of them overwritten');
  expect(await contents()).toEqual(before);
  expect(await pipe(input)).toEqual({
    status: 3,
    out: '1 key imported from json, 1 unchanged, 1 skipped\n',
    err: '1 key exists with another value: "b"; --overwrite replaces existing keys\n',
  });
  expect((await run(['scan'])).out).toBe('a\t1\nb\t2\nc\t30\n');
  expect((await pipe(input, '--overwrite')).status).toBe(0);
  expect((await run(['scan'])).out).toBe('a\t1\nb\t20\nc\t30\n');
});

test.each([
  ['k7,again\nk8,again\n', 'duplicate keys "k7" (lines 9 and 10002), "k8" (lines 10 and 10003)'],
  [',x\n', 'the key is empty'],
  [`${'k'.repeat(1025)},x\n`, 'has 1025 bytes; the limit is 1024'],
  [`big,${'x'.repeat(2 ** 20 + 1)}\n`, 'the value of "big" has 1048577 bytes'],
])('an invalid row at the end of piped input makes import write nothing: %#', async (last, message) => {
  const { status, err } = await pipe(rows(10_000) + last);
  expect({ status, keys: await cluster().client.count() }).toEqual({ status: 1, keys: 0 });
  expect(err).toContain('standard input: line 10002: ');
  expect(err).toContain(message);
});

const interruptions = [
  ['fails', 4],
  ['is cancelled', 4],
];

test.each(sampleOf(interruptions, 2))(
  'an import that %s says how far it came, and a rerun completes it',
  async (how, status) => {
    const { client } = cluster();
    const cas = client.cas.bind(client);
    let calls = 0;
    const spy = vi.spyOn(client, 'cas').mockImplementation((...args) => {
      if (++calls !== 5000) return cas(...args);
      if (how !== 'fails') void running.stop();
      return Promise.reject(new KvorumError('unavailable', 'down'));
    });
    const running = begin(['import', '-'], { input: Readable.from([Buffer.from(rows(10_000))]) });
    const ran = await running.done;
    expect(ran.status).toBe(status);
    expect(ran.err).toMatch(/\d+ of 10000 keys were processed: run the import again/);
    spy.mockRestore();
    expect((await pipe(rows(10_000))).status).toBe(0);
    expect(await client.count()).toBe(10_000);
  },
);

test('import reports the progress of checking and of writing', async () => {
  const told: string[] = [];
  const command = { file: '-', keyPrefix: new Uint8Array(), overwrite: false, dryRun: false } as const;
  await importKeys(command, {
    client: cluster().client,
    timeoutMs: 60_000,
    signal: new AbortController().signal,
    input: Readable.from([Buffer.from(rows(2))]),
    onProgress: (text: string) => void told.push(text),
  } as unknown as CommandContext);
  expect(told).toContain('import: checked 2 keys');
  expect(told.slice(-2)).toEqual(['import: 1 of 2 keys (50%)', 'import: 2 of 2 keys (100%)']);
});

test('Ctrl-C ends the wait for a pipe', async () => {
  const running = begin(['import', '-']);
  running.streams.input.write('key,value\na,1\n');
  expect(await running.stop()).toMatchObject({ status: 130 });
});

test("restore and import each suggest the other for a file in the other's format", async () => {
  const file = path.join(temporaryDirectory(), 'data');
  for (const text of ['{}', rows(100), Buffer.from(`\ufeff${rows(1)}`, 'utf16le')]) {
    writeFileSync(file, text);
    expect((await run(['restore', file])).err).toContain(`kvorum client import ${file}`);
  }
  expect((await run(['verify', fixture('export-1.jsonl')])).err).toContain('kvorum client import FILE');
  writeFileSync(file, Buffer.from(`${'00'.repeat(8)}04${'00'.repeat(7)}edda0ced`, 'hex'));
  for (const name of ['restore', 'verify']) expect((await run([name, file])).err).toContain('is an etcd snapshot');
  expect((await run(['import', fixture('backup-3.kvorum')])).err).toContain('is a backup; use "restore"');
});

test('a key that the token may not write is named with its line', async () => {
  vi.spyOn(cluster().client, 'cas').mockRejectedValue(new KvorumError('forbidden', 'outside the prefixes'));
  const { status, err } = await pipe('key,value\na,1\n');
  expect(status).toBe(5);
  expect(err).toContain('line 2, key "a": outside the prefixes');
});

test('one key is counted in the singular', async () => {
  await pipe('key,value\na,1\n');
  expect((await run(['verify'])).out).toBe('OK 1 key is the same on all members\n');
  expect((await run(['backup', path.join(temporaryDirectory(), 'all')])).out).toMatch(/^OK 1 key, /);
});
