/** The output of etcd, Consul, Redis and Kvorum's other commands, whole and as jq leaves it. */
import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import type { Format } from '../../src/transfer/options.ts';
import { parse } from './parse.ts';

const json = JSON.stringify;
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const PAIRS = [
  ['shop/name', 'Corner Bakery'],
  ['shop/empty', ''],
  ['shop/price', '12.50'],
] as const;

type Maker = (key: string, value: string) => Record<string, unknown>;
const etcd: Maker = (key, value) => ({
  key: base64(key),
  create_revision: 2,
  mod_revision: 2,
  version: 1,
  value: base64(value) || undefined,
});
const consul: Maker = (key, value) => ({ key, flags: 0, value: base64(value) });
const marked: Record<string, Maker> = {
  etcd,
  "etcd's gateway": (key, value) => ({ ...etcd(key, value), create_revision: '2', mod_revision: '2', version: '1' }),
  Consul: consul,
  "Consul's HTTP API": (Key, value) => ({ LockIndex: 0, Key, Flags: 0, Value: base64(value) || null, ModifyIndex: 7 }),
};
const reads: Record<string, Maker> = {
  'mget --json': (key, value) => ({ key, found: true, value, version: 3 }),
  'cas --json': (key, value) => ({ command: 'cas', key, applied: false, value, version: 3 }),
  'a listing': (key, value) => ({ key, value, version: 3 }),
  'get --json': (key, value) => ({ command: 'get', key, found: true, value, version: 3 }),
  'the HTTP API': (key, value) => ({ keyBase64: base64(key), valueBase64: base64(value), version: 3 }),
};
const containers: Record<string, (records: object[]) => string> = {
  lines: (records) => records.map((record) => json(record)).join('\n'),
  indented: (records) => records.map((record) => json(record, null, 2)).join('\n'),
  array: (records) => json(records, null, 2),
  arrays: (records) => records.map((record) => json([record])).join('\n'),
};
const recordsOf = (make: Maker): object[] => PAIRS.map(([key, value]) => make(key, value));
const lines = (...records: object[]): string => records.map((record) => json(record)).join('\n');

async function refusalOf(text: string | Buffer, format?: Format): Promise<string> {
  return parse(text, { format }).then(
    ({ warnings }) => `accepted: ${warnings.join('\n')}`,
    (error: Error) => error.message,
  );
}

/** Follows the remedy of the refusal or warning that ends with `purpose`. */
async function afterRemedy(text: string, purpose: string, format?: Format) {
  const advised = new RegExp(`--format (\\w+) to ${purpose}`).exec(await refusalOf(text, format))?.[1];
  expect(advised).toBeDefined();
  return (await parse(text, { format: advised as Format })).pairs;
}

describe.each(Object.entries(containers))('records as %s', (_, write) => {
  test.each(Object.entries(marked))('of %s are read without a warning', async (_, make) => {
    const records = recordsOf(make);
    expect(await parse(write(records))).toMatchObject({ pairs: PAIRS, warnings: [] });
    expect(await parse(write(records.slice(0, 1)))).toMatchObject({ pairs: PAIRS.slice(0, 1), warnings: [] });
  });

  test.each(Object.entries(reads))(
    'of %s lack TTLs, and are read only with the suggested --format',
    async (_, make) => {
      const records = recordsOf(make);
      expect(await afterRemedy(write(records), 'import')).toEqual(PAIRS);
      expect(await afterRemedy(write(records.slice(0, 1)), 'import')).toEqual(PAIRS.slice(0, 1));
    },
  );

  test.each([etcd, consul])('with only key and value are decoded by the suggested --format: %#', async (make) => {
    const records = PAIRS.map(([key, value]) => make(key, value)).map(({ key, value = null }) => ({ key, value }));
    expect(await afterRemedy(write(records), 'decode')).toEqual(PAIRS);
    // An export of 0.3 can have such values, and is no array.
    const isRefused = make === etcd || write(records).startsWith('[');
    const kept = isRefused ? await afterRemedy(write(records), 'keep') : (await parse(write(records))).pairs;
    expect(kept[0]).toEqual([records[0]?.key, records[0]?.value]);
  });

  test.each<[Maker, Format]>([
    [etcd, 'json'],
    [etcd, 'jsonl'],
    [etcd, 'consul'],
    [consul, 'json'],
    [consul, 'jsonl'],
    [consul, 'etcd'],
  ])('under the wrong format are refused, and the suggested --format decodes them: %#', async (make, format) => {
    expect(await afterRemedy(write(recordsOf(make)), 'decode', format)).toEqual(PAIRS);
  });

  test.each([etcd, consul])('that jq has decoded are not decoded again: %#', async (make) => {
    const { pairs, warnings } = await parse(write(recordsOf((key, value) => ({ ...make(key, value), key, value }))));
    expect({ pairs, warnings }).toEqual({ pairs: PAIRS, warnings: [expect.stringContaining('taken as text')] });
  });

  test('of etcd with only their keys decoded are read by the suggested --format', async () => {
    expect(await afterRemedy(write(recordsOf((key, value) => ({ ...etcd(key, value), key }))), 'decode')).toEqual(
      PAIRS,
    );
  });
});

test.each([
  PAIRS.map((pair) => pair.map((text) => json(base64(text))).join()).join('\n'),
  PAIRS.map(([key, value]) => `${key}\t${base64(value)}`).join('\n'),
  json(Object.fromEntries(PAIRS.map((pair) => pair.map(base64)))),
])('base64 in a table or an object is decoded by the suggested --format: %j', async (text) => {
  expect(await afterRemedy(text, 'decode')).toEqual(PAIRS);
});

test('one record with base64 and an extra member is decoded by the suggested --format', async () => {
  const text = json({ key: base64('shop/price'), value: base64('12.50'), note: 'new' });
  expect(await afterRemedy(text, 'decode')).toEqual(PAIRS.slice(2));
});

test.each(['true', '1500', 'Oslo', 'd41d8cd98f00b204e9800998ecf8427e'])('%s is not taken for base64', async (value) => {
  expect(await parse(json([{ key: 'name', value }]))).toMatchObject({ pairs: [['name', value]], warnings: [] });
});

const header = { cluster_id: 1, revision: 4 };
const [name, empty, price] = recordsOf(etcd) as [object, object, object];
const entries = recordsOf((key, value) => ({ key, value, version: 2 }));

test.each([
  lines({ header, kvs: [name], more: true, count: 3 }, { header, kvs: [empty, price], count: 2 }),
  json({ kvs: PAIRS.map(([key, value]) => ({ key: base64(key), value: base64(value) })) }),
])('reads the complete listing %j', async (text) => {
  expect(await parse(text)).toMatchObject({ pairs: PAIRS, warnings: [], omissions: [] });
});

test.each([
  json({ entries }, null, 2),
  lines({ entries: entries.slice(0, 1), next: 'c2hvcA' }, { entries: entries.slice(1) }),
  json({ command: 'mget', results: entries }),
])('reads the listing %j, which lacks TTLs, only with --format', async (text) => {
  await expect(parse(text)).rejects.toThrow('lacks TTLs');
  for (const format of ['json', 'jsonl'] as const)
    expect(await parse(text, { format })).toMatchObject({ pairs: PAIRS, warnings: [], omissions: [] });
});

test.each([
  { command: 'history', key: 'a', value: 'old', version: 2 },
  { command: 'watch', event: 'put', key: 'a', value: 'old', version: 2, group: 1 },
  { type: 'put', key: 'a', value: 'old', version: 2, group: 1, hasMore: false },
])('reads the change %j only with --format, and warns', async (change) => {
  await expect(parse(lines(change, change))).rejects.toThrow('lacks TTLs');
  expect((await parse(json(change), { format: 'jsonl' })).warnings).toContainEqual(expect.stringContaining(EXPORT));
});

test.each(['key,value,version\na,1,2\n', json([{ key: 'a', value: '1', version: 2, owner: 'ada' }])])(
  "reads an application's own version in %j",
  async (text) => expect((await parse(text)).pairs).toEqual([['a', '1']]),
);

test.each<[string, string, Format?]>([
  [json({ header, kvs: [name], more: true, count: 3 }), 'etcd has more keys'],
  [json({ entries, next: 'c2hvcA' }), 'the listing has more pages', 'json'],
  [json({ entries: [], folders: [{ prefix: 'a/' }, { prefix: 'b/' }] }), 'left out 2 folders'],
  [lines({ ...consul('a', 'text'), flags: 42 }), 'the Consul flags of 1 key'],
])('reports an omission in %j', async (text, omission, format) => {
  expect(await parse(text, { format })).toMatchObject({ warnings: [], omissions: [expect.stringContaining(omission)] });
});

test.each([
  lines({ ...name, lease: 1551669014443840000 }, { ...price, lease: 0 }),
  json({ header, kvs: [{ ...name, lease: '7587' }, price] }),
  json([
    { Key: 'a', Value: null, Flags: 0, Session: 'adf4238a' },
    { Key: 'b', Value: null, Flags: 0, Session: '' },
  ]),
  lines({ key: 'a', value: '1', lease: '1-2f' }, { key: 'b', value: '2', lease: null }),
])('leaves out the first key of %j for its lease, unless it is to become permanent', async (text) => {
  const all = await parse(text, { leasedAsPermanent: true });
  expect(all).toMatchObject({ pairs: { length: 2 }, warnings: [], omissions: [] });
  const omissions = [expect.stringContaining('left out 1 key with a lease')];
  expect(await parse(text)).toMatchObject({ pairs: all.pairs.slice(1), warnings: [], omissions });
});

test.each<[string, string, Format?]>([
  [json({ entries: [...entries, { key: 'gone', version: 0 }] }), 'left out 1 key that did not exist', 'json'],
  [json({ command: 'get', key: 'gone', found: false }), 'left out 1 key that did not exist'],
  [lines(empty), 'all values are empty'],
  [json([{ ...consul('a', 'text'), namespace: 'team' }]), 'ignored the member "namespace"'],
  [lines({ key: 'a', value: '1' }, { key: 'b', value: '2', expiresAt: 5, Value: '3' }), '"expiresAt", "Value"'],
  ['{"a":null,"b":"null"}', 'null is stored as the text "null", for 1 key'],
])('reports what it leaves out of %j', async (text, warning, format) => {
  expect((await parse(text, { format })).warnings).toEqual([expect.stringContaining(warning)]);
});

test('counts an ignored lifetime as an omission', async () => {
  const text = lines({ key: 'a', value: '1', expiresAt: 5, note: 'n' }, { key: 'b', value: '2' });
  expect((await parse(text)).omissions).toEqual([expect.stringContaining('"expiresAt", so its keys may never')]);
});

test('only warns of an ignored expiry if the user has chosen the column of the values', async () => {
  const parsed = await parse('card,holder,expiry\n4111,Ada,12/30\n', { keyColumn: 'card', valueColumn: 'holder' });
  expect(parsed).toMatchObject({ omissions: [], warnings: ['ignored the column "expiry"'] });
});

const ETCD = 'etcdctl get "" --prefix -w json';
const CONSUL = 'consul kv export';
const EXPORT = 'kvorum client export';
const tarOf = (file: string): Buffer => Buffer.from(`${file.padEnd(257, '\0')}ustar`.padEnd(512, '\0'));
const backup = readFileSync(new URL('../../../../fixtures/backup-3.kvorum', import.meta.url));

test.each<[string | Buffer, string]>([
  ['shop/name\n{"a":1,"b":2}\n', ETCD],
  ['name\nBakery, Oslo\nprice\n12,50\n', ETCD],
  ['"ClusterID" : 65\n"MemberID" : 13\n', ETCD],
  [Buffer.from('0a19089ec1939db097f3b25b', 'hex'), ETCD],
  [json({ Header: header, Events: [{ kv: name }] }), ETCD],
  [lines({ kv: name }, { type: 1, kv: price }), ETCD],
  [json({ header, deleted: 1, prev_kvs: [name] }), ETCD],
  [json([{ header, kvs: [name] }]), ETCD],
  [json({ action: 'get', node: { key: '/a', value: '1', modifiedIndex: 4 } }), "etcd's v2 API; run: jq"],
  [lines({ ...name, value: 'Corner Bakery' }), 'import the unchanged output of etcd'],
  [json({ Results: [{ KV: { LockIndex: 0, Key: 'a', Value: 'MQ==' } }], Errors: null }), CONSUL],
  ['shop/name:Bakery\nshop/price:12,50\n', CONSUL],
  [gzipSync(tarOf('meta.json')), CONSUL],
  [gzipSync(tarOf('keys.csv')), 'an archive, compressed with gzip; unpack it'],
  [gzipSync(backup), 'gunzip < FILE | kvorum client restore -'],
  [Buffer.from('28b52ffd0458', 'hex'), 'zstd -d'],
  [Buffer.from('7f454c4602010100ff', 'hex'), 'it is binary data'],
  ['{"key":"YQ==","mod_revision":NaN}', 'line 1: invalid JSON at "NaN}"'],
  ['key\nshop/a\nshop/b\nshop/c\n', 'line 1: expected JSON, or a key and a value'],
  ['REDIS0010', 'a Redis RDB file'],
  ['*3\r\n$3\r\nset\r\n$1\r\na\r\n$3\r\n1,2\r\n', 'redis-cli -p PORT --pipe'],
  ['SET a 1,2\nSET b 3,4\n', 'redis-cli -p PORT'],
  [json({ command: 'put', key: 'a', version: 3 }), 'has no "value"'],
  [json({ error: 'no quorum', code: 'unavailable', outcome: 'not-applied' }), 'the error reply of a server'],
  [json({ command: 'history', type: 'delete', key: 'a', version: 2 }), EXPORT],
  ['{"key":"a","value":"1"}\n{"key":"b","value":"1","key":"c","value":"2"}', 'line 2: the record has "key" twice'],
])('refuses %j', async (input, message) => {
  await expect(parse(input)).rejects.toThrow(message);
});

test.each([
  ['a\tone\\x0atwo\nb\t2\n', EXPORT],
  [json({ command: 'count', count: 3 }), EXPORT],
  [json({ items: recordsOf(consul) }), CONSUL],
  [lines({ key: base64('shop'), value: 'Corner Bakery' }), 'the keys look like base64'],
  [lines({ key: 'on', flags: 0, value: 'true' }, { key: 'port', flags: 0, value: '8080' }), 'taken as text'],
  ['key,value\napples,3\npears,4\nTotal,7\n', '"Total" on line 4 may be a row of totals'],
  ['key;value\na;1 000,50 kr\nb;2,25 kr\nc;3 kr\nAlla;1 005,75 kr\n', '"Alla" on line 5 may be a row of totals'],
  ['key,value\na,1\nNorth Total,1\nb,2\nGrand Total,3\n', 'line 3, "Grand Total" on line 5 may be rows'],
  ['key,comment\na,first\n', 'no column is named "value", so the values are taken from "comment"'],
  ['id,value\na,1\n', 'no column is named "key", so the keys are taken from "id"'],
])('says what it has assumed about %j', async (text, warning) => {
  expect((await parse(text)).warnings).toContainEqual(expect.stringContaining(warning));
});

test.each(['key,value\na,1\nb,2\nc,3\n', 'key,value\ntotal_limit,5\nsummary,x\n'])(
  'finds no totals in %j',
  async (text) => {
    expect((await parse(text)).warnings).toEqual([]);
  },
);

test('a --format is suggested for unmarked base64 values even if some are binary', async () => {
  const text = lines({ key: 'a', value: '//4BAg==' }, { key: 'b', value: base64('hello') });
  expect((await afterRemedy(text, 'decode'))[1]).toEqual(['b', 'hello']);
});

test("Consul's decoded values are not decoded again if they are valid base64 by chance", async () => {
  const text = json([
    { key: 'on', flags: 0, value: 'true' },
    { key: 'port', flags: 0, value: '8080' },
  ]);
  expect((await afterRemedy(text, 'keep')).map(([, value]) => value)).toEqual(['true', '8080']);
});

describe("records with the layout of Consul's export", () => {
  const fileOf = (values: unknown[], flags: unknown = 0): string =>
    json(
      values.map((value, at) => ({ key: `k${at}`, flags, value })),
      null,
      '\t',
    );
  const valuesOf = async (text: string) => (await parse(text)).pairs.map(([, value]) => value);

  test.each([[['hello world']], [['yes']], [['', 'dark blue', 'true']], [[100]]])(
    'keep the plain values %j',
    async (values) => {
      expect(await valuesOf(fileOf(values))).toEqual(values.map(String));
    },
  );

  test('keep a base64-like value as text if "flags" is not a number', async () => {
    expect(await valuesOf(fileOf(['true'], 'beta'))).toEqual(['true']);
  });

  test('are decoded if all values are base64, even of binary data or without padding', async () => {
    expect(await valuesOf(fileOf(['AAEC']).replaceAll('\n', '\r\n'))).toEqual(['\0\x01\x02']);
    expect(await valuesOf(fileOf([base64('hello')], null))).toEqual(['hello']);
    expect(await valuesOf(fileOf(['aGVsbG8']))).toEqual(['hello']);
  });

  test('are refused if one value of an export is damaged', async () => {
    expect(await refusalOf(fileOf(['a b', base64('hello'), base64('world')]))).toMatch(/^(?!accepted).*base64/);
  });
});
