/** The readers of `import`, without a cluster. */
import { Readable } from 'node:stream';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runsOf } from '@kvorum/test-support/sample';
import { EntrySpool } from '../../src/transfer/entry-spool.ts';
import { BadInput } from '../../src/transfer/entry.ts';
import { findDuplicates } from '../../src/transfer/find-duplicates.ts';
import { readEntries } from '../../src/transfer/read-entries.ts';
import type { InputOptions } from '../../src/transfer/options.ts';
import { parse } from './parse.ts';

const RUNS = { seed: 1, numRuns: runsOf(150) };

type Pairs = readonly (readonly [string, string])[];
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const json = JSON.stringify;
const table = (delimiter: string) => (pairs: Pairs, end: string) => {
  const cell = (text: string) => (/[",;\t\r\n]|^\s*$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  return [['key', 'value'], ...pairs].map((row) => row.map(cell).join(delimiter)).join(end);
};
const pretty = (value: unknown, end: string): string => json(value, null, 2).replaceAll('\n', end);

const writers: Record<string, (pairs: Pairs, end: string) => string> = {
  lines: (pairs, end) => pairs.map(([key, value]) => json({ key, value })).join(end),
  indented: (pairs, end) => pairs.map(([key, value]) => pretty({ key, value }, end)).join(end),
  object: (pairs, end) => `{${pairs.map(([key, value]) => `${json(key)}: ${json(value)}`).join(`,${end}`)}}`,
  consul: (pairs, end) =>
    pretty(
      pairs.map(([key, value]) => ({ key, flags: 0, value: base64(value) })),
      end,
    ),
  etcd: (pairs) =>
    json({
      header: { revision: 1 },
      kvs: pairs.map(([key, value]) => ({ key: base64(key), value: base64(value) || undefined })),
    }),
  commas: table(','),
  semicolons: table(';'),
  tabs: table('\t'),
};

const encoders: ((text: string) => Buffer)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\ufeff${text}`),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
];

const unit = fc.oneof(
  fc.constantFrom(...'",;\t\r\n\\ {}[]:0\ufeff\u2028é😀'),
  fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
);
const pairs = fc.array(fc.tuple(fc.string({ unit, minLength: 1 }), fc.string({ unit })), { minLength: 1 });
const lineEnd = fc.constantFrom('\n', '\r\n', '\r');
const chunkBytes = fc.integer({ min: 1, max: 80 });

describe('properties', () => {
  test.each(Object.entries(writers))('%s: text round-trips in any encoding and chunk size', async (_, write) => {
    const property = fc.asyncProperty(
      pairs,
      lineEnd,
      fc.boolean(),
      fc.constantFrom(...encoders),
      chunkBytes,
      async (given, end, hasLastEnd, encode, size) => {
        const text = write(given, end) + (hasLastEnd ? end : '');
        expect((await parse(encode(text), {}, size)).pairs).toEqual(given);
      },
    );
    await fc.assert(property, RUNS);
  });

  test('a JSON value that is not a string keeps its source text', async () => {
    const property = fc.asyncProperty(fc.array(fc.json({ stringUnit: unit })), chunkBytes, async (values, size) => {
      const sources = ['12345678901234567890123', '1.10', '-0', '1E+400', '{"a": [1.0, "\\u00e9"]}', ...values];
      const expected = sources.map((source, at) => [
        `k${at}`,
        source[0] === '"' ? (JSON.parse(source) as string) : source,
      ]);
      const object = `{${sources.map((source, at) => `"k${at}" : ${source} `).join()}}`;
      const lines = sources.map((source, at) => `{"key":"k${at}","value": ${source}}\n`).join('');
      for (const text of [object, lines]) expect((await parse(text, {}, size)).pairs).toEqual(expected);
    });
    await fc.assert(property, RUNS);
  });

  test('a corrupt file is parsed or refused, and JSON is parsed only if it is valid', async () => {
    const property = fc.asyncProperty(
      pairs,
      fc.constantFrom(...Object.entries(writers)),
      fc.nat(),
      fc.nat(3),
      fc.string({ unit, maxLength: 2 }),
      async (given, [name, write], place, removed, inserted) => {
        const text = write(given, '\n');
        const at = place % text.length;
        const corrupt = Buffer.from(text.slice(0, at) + inserted + text.slice(at + removed)).toString();
        const outcome = await parse(corrupt, name === 'object' ? { format: 'json' } : {}).catch(
          (error: unknown) => error,
        );
        if (outcome instanceof Error) expect(outcome).toBeInstanceOf(BadInput);
        else if (name === 'object') JSON.parse(corrupt.trim() || '{}');
      },
    );
    await fc.assert(property, { ...RUNS, numRuns: runsOf(1500) });
  });

  // Only a record that lies within one chunk can bypass the tokenizer.
  test('the records of an array give the same entries and faults, whole or byte by byte', async () => {
    const member = fc.constantFrom(
      ...[
        '"ttlMs":5000',
        '"ttlMs":5e3',
        '"ttlMs":5000.00',
        '"key":"other"',
        '"value":1.0',
        '"value":"é},{"',
        '"value":null',
      ],
      ...[
        '"__proto__":"x"',
        '"a":{"key":"b","value":"c"},"d":1',
        '"a":[{},{"key":"b","value":"c"},1]',
        '"a":?',
        '"a" 1',
      ],
    );
    const record = fc
      .option(member, { freq: 2 })
      .map((more) => `{"key":"a2V5","value":"dg=="${more ? `,${more}` : ''}}`);
    const gap = fc.constantFrom(',', ', ', ',\n', ',\r\n\t', ',\r', '\n,');
    const container = fc.constantFrom(['[', ']'], ['{"header":{"revision":1},"kvs":[', ']}'], ['[', '']);
    const items = fc.array(fc.tuple(record, gap), { minLength: 2, maxLength: 5 });
    // The quoted text of a syntax error ends with the chunk.
    const faultOf = (error) => error.message.replace(/(?<=invalid JSON) at .*/, '');
    await fc.assert(
      fc.asyncProperty(container, items, async ([before, after], list) => {
        // The first KiB always arrives as one chunk.
        const text = before.padEnd(1024) + list.flat().slice(0, -1).join('') + after;
        const read = (size) => parse(text, before === '[' ? { format: 'json' } : {}, size).catch(faultOf);
        expect(await read(text.length * 2)).toEqual(await read(1));
      }),
      RUNS,
    );
  });

  test('duplicates are found in any number of passes', async () => {
    const property = fc.asyncProperty(fc.array(fc.nat(3000), { size: 'large', maxLength: 120 }), async (keys) => {
      const spool = new EntrySpool(new Uint8Array());
      keys.forEach((key, line) => spool.add({ line, key: `${key}`, value: '', ttlMs: undefined }));
      const found = await findDuplicates(spool, 3, new AbortController().signal, 30);
      expect(found.length > 0).toBe(new Set(keys).size < keys.length);
      for (const { key, lines } of found) expect(lines.map((line) => `${keys[line]}`)).toEqual([key, key].map(String));
    });
    await fc.assert(property, RUNS);
  });
});

test.each<[string, string, InputOptions?]>([
  ['a title and blank rows', 'Settings, "May\n,\n\nKey,Value\n\na,007\n , \nb,1e3\n\n'],
  ['a line that names the delimiter', 'sep=;\r\nkey;value\r\na;007\r\nb;1e3'],
  ['a declared delimiter', 'sep=:\na:007\nb:1e3'],
  ['a padded title above one named column', 'Title;;\n;;\nname;value;\na;007;\nb;1e3;\n'],
  ['a padded title above numbered columns', 'T,,\nid,x,code\na,,007\nb,,1e3\n', { keyColumn: '1', valueColumn: '3' }],
  ['a title in brackets', '[2024] Prices\nkey,value\na,007\nb,1e3\n'],
  ['capitalized records', '[{"Key":"a","Value":"007"},{"Key":"b","Value":1e3}]'],
  ['mixed line endings', 'key,value\r\na,007\nb,"1e3"\r\n'],
  ['other columns, in another order', 'note,value,key,\nx,007,a,\ny,1e3,b,\n'],
  ['a space after each comma', 'key, value\na, 007\nb, "1e3"\n'],
  ['two columns of which one is named', 'name\tvalue\na\t007\nb\t1e3\n'],
  ['a space after some commas', 'key, value, note\na, 007, "x, y"\nb,1e3,"x, y"\n'],
  [
    'etcd with its members in another order',
    '{"count":2,"kvs":[{"value":"MDA3","mod_revision":2,"key":"YQ=="},{"key":"Yg==","value":"MWUz"}],"header":{}}',
  ],
  ['a banner of slashes', `${'/'.repeat(200)}\nkey,value\na,007\nb,1e3\n`],
  ['no header', 'a,007\nb,1e3\n'],
  ['named columns', 'Report\nid;x;code\na;;007\nb;;1e3\n', { keyColumn: 'id', valueColumn: 'code' }],
  ['numbered columns', 'x,007,a\ny,1e3,b\n', { keyColumn: '3', valueColumn: '2', noHeader: true }],
  ['an array of records', '[{"key":"a","value":"007"},{"key":"b","value":1e3}]'],
  ['joined JSON Lines', '\n{"key":"a","value":"007"}\n\n\ufeff{"key":"b","value":1e3}'],
  ["Consul's HTTP API", '[{"Key":"a","Flags":0,"Value":"MDA3"},{"Key":"b","Flags":0,"Value":"MWUz"}]'],
])('reads %s', async (_, text, options) => {
  expect((await parse(text, options)).pairs).toEqual([
    ['a', '007'],
    ['b', '1e3'],
  ]);
});

test('keeps spaces and inner quotes of cells, and reads a leading {tag} as CSV rather than JSON', async () => {
  expect((await parse('{t}a, 5" disk \n{t}b,{"n":1}\n')).pairs).toEqual([
    ['{t}a', ' 5" disk '],
    ['{t}b', '{"n":1}'],
  ]);
});

// Some titles are valid UTF-8 without a NUL. The characters 上, 不 and 本 have the bytes of LF, CR and a comma.
test.each(['', '設定', 'Настройки', '一覧', '上海', '不', '本', 'я'.repeat(600)])(
  'refuses UTF-16 without a byte order mark, title %#',
  async (title) => {
    for (const rows of ['\r\nkey,value\r\na,1\r\n', '\nключ,да', '\n{"a":"1"}']) {
      const bytes = Buffer.from(title + rows, 'utf16le');
      for (const input of [bytes, Buffer.from(bytes).swap16()])
        for (const chunkBytes of [1, 7, 4096])
          await expect(parse(input, {}, chunkBytes)).rejects.toThrow('UTF-16 without a byte order mark');
    }
  },
);

test('refuses UTF-16 that was appended to UTF-8, and reads a NUL inside a value', async () => {
  const start = Buffer.from('key,value\na,x\0y\0\n');
  expect((await parse(start)).pairs).toEqual([['a', 'x\0y\0']]);
  const appended = Buffer.concat([start, Buffer.from('b,2\n', 'utf16le')]);
  await expect(parse(appended)).rejects.toThrow(/line 4: .* UTF-16 without a byte order mark/);
});

test('reads an object whose only member is "command" as a key and a value', async () => {
  expect((await parse('{"command":"scan"}')).pairs).toEqual([['command', 'scan']]);
});

test.each<[string, string, InputOptions?]>([
  ['key,value\na,1\n,\nExported in May,\n', 'line 4 may be a note'],
  ['key,value\na,1\n\ufeffkey,value\n', 'line 3 repeats the header'],
  ['id,code\nb,2\n', 'line 1 is taken as the header', { keyColumn: '1', valueColumn: '2' }],
  ['a,x,1\n', 'ignored the column "2"', { keyColumn: '1', valueColumn: '3', noHeader: true }],
])('warns of %j', async (text, warning, options) => {
  expect((await parse(text, options)).warnings).toEqual([expect.stringContaining(warning)]);
});

test.each<[string, string, InputOptions?]>([
  ['Title\na,1\nb,2\nkey,value\nc,3\n', 'left out 2 rows above the header on line 4, from line 2 on'],
  ['a;1;\nid;code;\nc;3;\n', 'left out 1 row above', { keyColumn: 'id', valueColumn: 'code' }],
  ['a,1\nb,2\n', 'line 1 is taken as the header', { keyColumn: '1', valueColumn: '2' }],
  ['a,1\nb,2\n', 'line 1 is taken as the header', { keyColumn: '1' }],
  ['key,value,Expiry date,note\na,1,2030-01-01,\nb,2,,n\n', 'ignored the columns "Expiry date", "note"'],
  [',key,value,\n0,a,1,\n', 'ignored the column "1"'],
])('counts what it leaves out of %j as an omission', async (text, omission, options) => {
  expect((await parse(text, options)).omissions).toEqual([expect.stringContaining(omission)]);
});

test.each([
  'Settings\n\nkey,value\na,1\n',
  '"Settings, May",\n,\nkey,value\na,1\n',
  'Settings, May\nkey;value\na;1\n',
  'key,value,note\na,1,\n',
])('reads %j like a clean file', async (text) => {
  expect(await parse(text)).toMatchObject({ pairs: [['a', '1']], warnings: [], omissions: [] });
});

test('reads TTLs from columns', async () => {
  const { entries } = await parse('key,value,TTL (seconds)\na,1,60\nb,2,\nc,3,-1\n');
  expect(entries.map(({ ttlMs }) => ttlMs)).toEqual([60_000, undefined, undefined]);
});

test.each<[string | Buffer, string]>([
  ['id,name,email\n1,a,b\n', 'line 1: the columns "id", "name", "email" are ambiguous'],
  ['city,country\nOslo,Norway\n', 'line 1: the columns "city", "country" are ambiguous'],
  ['T\n\nkey,value,Value\n', 'line 3: columns 2 and 3 are both named "value"'],
  ['a;1,5\nb;2,5\n', 'line 1: both "," and ";" could separate'],
  ['key,value\r\na,"1\r\n2"\r\nb,1,5\r\n', 'line 4: expected 2 columns, but "b,1,5" has 3'],
  ['key,value\na,1\nb\n', 'line 3: expected 2 columns'],
  ['key,value\na,"1\nb,2\n', 'line 2: a quote is not closed'],
  ['key,value\na,"1\nb,"2"\n', 'line 2: text follows a closing quote'],
  ['key,value,ttl\na,1,60\n', 'line 2: "ttl" has no unit'],
  ['just words\n', 'line 1: expected JSON, or a key and a value'],
  [Buffer.from('key,value\r\na,1\r\nb,Göteborg\r\nc,3\r\nd,4\r\n', 'latin1'), 'line 3: the text is not UTF-8'],
  [gzipSync('key,value\n'), 'it is a gzip file'],
  ['{"key":"a","value":"1"}\n{"key":"b","value":"2"\n{"key":"c","value":"3"}\n', 'line 2: the JSON ends too early'],
  ['{"key":"a","value":"1"}\n\n{"key":"b","value":"2\n', 'line 3: invalid JSON'],
  ['{"key":"a","value":"1"}\nnul\n', 'line 2: invalid JSON'],
  ['{"command":"keys","key":"a","version":1}\n', 'line 1: the key "a" has no "value"'],
  ['{"key":"a","value":"*","encoding":"base64"}', 'line 1: the value "*" is not valid base64'],
  ['{"key":"a","value":"\\ud800"}', 'line 1: the value has half of a surrogate pair'],
  ['{"key":"a","value":"1","ttlMs":5}', 'line 1: the TTL "5"'],
  ['{"key":"a","value":"1"}\n{"error":{"code":"unavailable"}}', 'line 2: the command that wrote this file failed'],
  ['{"key":"a","value":"1","name":"b"}', 'line 1: an object with "key", "value" and "name" is ambiguous'],
  ['[{"key":"a","value":"b25l"}]', 'give --format consul'],
  ['{\n"a": 1,\n}', 'line 3: invalid JSON at "}"; expected a name'],
  ['{\r\n"a": 1,\r\n// note\r\n"b": 2}', 'line 3: invalid JSON at "// note"; JSON has no comments'],
  ['{\n"a": {\n"b": 1', 'line 3: the JSON ends too early'],
  ['```json\n{"a":1,"b":2}\n```', 'line 1: "```json" is not JSON'],
  ['[\n1]', 'line 2: expected an object'],
])('refuses %j', async (input, message) => {
  for (const size of [1, 7, 1000]) await expect(parse(input, {}, size)).rejects.toThrow(message);
});

test.each(['key,value\na,"', '{"a":"', '{"key":"a","value":""}\n{"key":"'])(
  'stops reading an endless entry: %j',
  async (start) => {
    function* endless(): Generator<Buffer> {
      yield Buffer.from(start);
      for (;;) yield Buffer.alloc(1 << 20, 'x');
    }
    const sink = { add: () => undefined, flush: () => Promise.resolve() };
    await expect(readEntries(Readable.from(endless()), {}, sink)).rejects.toThrow(BadInput);
  },
);
