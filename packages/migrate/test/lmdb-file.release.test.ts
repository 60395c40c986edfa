import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Noise } from '@kvorum/testing';
import { beforeEach, expect, it } from 'vitest';
import { extract } from '@kvorum/test-support/fixture';
import { temporaryDirectory } from '@kvorum/test-support/temporary-directory';
import { MigrationError } from '../src/index.ts';
import { LmdbFile } from '../src/lmdb/lmdb-file.ts';

const PAGE = 4096;
const HEADER = 24;
let directory: string;
let file: string;
beforeEach(() => {
  directory = temporaryDirectory();
  extract('lmdb', directory);
  file = path.join(directory, 'n1/state/data.mdb');
});

function using<T>(name: string, use: (lmdb: LmdbFile) => T): T {
  const lmdb = new LmdbFile(name);
  try {
    return use(lmdb);
  } finally {
    lmdb.close();
  }
}

const recordsOf = (lmdb: LmdbFile) => [...lmdb.scan(Buffer.alloc(0))];

/** The positions of the structures in a file whose tree has two levels. */
function locate(bytes: Buffer) {
  const meta = bytes.readUInt32LE(152) > bytes.readUInt32LE(PAGE + 152) ? 0 : PAGE;
  const root = bytes.readUInt32LE(meta + 136) * PAGE;
  const nodesOf = (page: number) =>
    Array.from(
      { length: bytes.readUInt16LE(page + 20) / 2 },
      (_, index) => page + HEADER + bytes.readUInt16LE(page + HEADER + 2 * index),
    );
  const children = nodesOf(root);
  const leaves = children.map((node) => bytes.readUInt32LE(node) * PAGE);
  const nodes = leaves.flatMap(nodesOf);
  const large = nodes.find((node) => bytes.readUInt16LE(node + 4) === 1)!;
  return { meta, root, children, leaves, nodes, large };
}

// The hashes are those of the records that lmdb 3.5.6 reads.
it.each([
  ['n1/log', 'f25eacfba08e1c92e19eaa1d9f2a18ccbfcc6f3f'],
  ['n1/state', 'c666fd2d8abaa1d26b1e53c4471b084d380918f9'],
])('reads the same records from %s as LMDB', (name, expected) => {
  const hash = createHash('sha1');
  for (const { key, value } of using(path.join(directory, name, 'data.mdb'), recordsOf)) hash.update(key).update(value);
  expect(hash.digest('hex')).toBe(expected);
});

it('finds each key and each prefix, and nothing between the keys', () => {
  using(file, (lmdb) => {
    const records = recordsOf(lmdb);
    expect([...lmdb.keys()]).toEqual(records.map(({ key }) => key));
    for (const { key, value } of records) {
      expect(lmdb.get(key)?.equals(value)).toBe(true);
      expect(lmdb.get(Buffer.concat([key, Buffer.from('\0absent')]))).toBeUndefined();
    }
    for (const prefix of new Set(records.map(({ key }) => key.toString('hex', 0, 10)))) {
      const found = Array.from(lmdb.scan(Buffer.from(prefix, 'hex')), ({ key }) => prefix + key.toString('hex'));
      expect(found).toEqual(records.map(({ key }) => key.toString('hex')).filter((key) => key.startsWith(prefix)));
    }
    expect(lmdb.get(Buffer.of(255))).toBeUndefined();
  });
});

it.each<[string, string, (bytes: Buffer, at: ReturnType<typeof locate>) => unknown]>([
  ['another kind of file', 'it has no LMDB header', (bytes) => bytes.fill('text')],
  ['an invalid page size', 'a meta page is invalid', (bytes) => bytes.writeUInt32LE(2 ** 31, 48)],
  ['an excessive depth', 'a meta page is invalid', (bytes, at) => bytes.writeUInt16LE(9999, at.meta + 102)],
  ['a wrong count', 'records instead of 1', (bytes, at) => bytes.writeUInt32LE(1, at.meta + 128)],
  ['a root outside the file', 'beyond the last page', (bytes, at) => bytes.writeUInt32LE(2 ** 31, at.meta + 136)],
  ['a cycle', 'has an invalid header', (bytes, at) => bytes.writeUInt32LE(at.root / PAGE, at.children[0])],
  ['a shared page', 'is out of order', (bytes, at) => bytes.writeUInt32LE(at.leaves[0]! / PAGE, at.children[1])],
  ['a node outside its page', 'is invalid', (bytes, at) => bytes.writeUInt16LE(PAGE, at.root + HEADER)],
  ['a key longer than its page', 'is invalid', (bytes, at) => bytes.writeUInt16LE(PAGE, at.nodes[0]! + 6)],
  ['a value longer than its page', 'is invalid', (bytes, at) => bytes.writeUInt32LE(PAGE, at.nodes[0])],
  ['a value longer than the file', 'has an invalid length', (bytes, at) => bytes.writeUInt32LE(2 ** 32 - 1, at.large)],
])('refuses %s', (_, cause, corrupt) => {
  const bytes = readFileSync(file);
  corrupt(bytes, locate(bytes));
  writeFileSync(file, bytes);
  expect(() => new LmdbFile(file)).toThrow(`${file} is corrupt: `);
  expect(() => new LmdbFile(file)).toThrow(cause);
});

it.each([0, 100, PAGE, 2 * PAGE])('refuses a file that ends after %i bytes', (length) => {
  writeFileSync(file, readFileSync(file).subarray(0, length));
  expect(() => new LmdbFile(file)).toThrow(/is corrupt: it (?:is truncated|has \d+ bytes instead of)/);
});

it('reads all records or refuses the file, whichever byte of its structure changes', () => {
  const intact = readFileSync(file);
  const { length } = using(file, recordsOf);
  const { meta, root, children, leaves, nodes } = locate(intact);
  const noise = new Noise(1);
  let refusals = 0;
  for (let round = 0; round < 100; round += 1) {
    const [starts, bytes] = round % 2 === 0 ? [[meta, root, ...leaves], 40] : [[...children, ...nodes], 8];
    const corrupt = Buffer.from(intact);
    corrupt[starts[noise.below(starts.length)]! + noise.below(bytes)] = noise.below(256);
    writeFileSync(file, corrupt);
    try {
      expect(using(file, recordsOf).length).toBe(length);
    } catch (error) {
      expect(error).toBeInstanceOf(MigrationError);
      refusals += 1;
    }
  }
  expect(refusals).toBeGreaterThan(30);
});
