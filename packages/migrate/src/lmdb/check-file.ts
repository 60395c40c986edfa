/**
 * Verifies the structure of an LMDB data file with ordinary reads, before LMDB maps it. LMDB trusts its pages: on a corrupt
 * file it dies with a signal, or skips records without an error.
 *
 * The offsets are those of lmdb-js 3 on 64-bit little-endian machines (MDB_page_header, MDB_meta and MDB_node in mdb.c).
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { DecodeError } from '@kvorum/common';

const PAGE = { number: 0, transaction: 8, flags: 18, lower: 20, upper: 22, overflowPages: 20, bytes: 24 };
const META = {
  magic: 24,
  version: 28,
  pageSize: 48,
  flags: 52,
  treeFlags: 100,
  depth: 102,
  records: 128,
  root: 136,
  lastPage: 144,
  transaction: 152,
  bytes: 168,
};
const NODE = { valueBytes: 0, child: 0, flags: 4, keyBytes: 6, bytes: 8 };
const PAGE_KIND = { branch: 1, leaf: 2, overflow: 4, meta: 8 };
const PAGE_KIND_MASK = 0xff;
const PAGE_SIZES = [4096, 8192, 16_384, 32_768, 65_536];
const MAGIC = 0xbeefc0de;
const VERSION = 2;
/** MDB_INTEGERKEY, which describes the free list. Kvorum set no persistent flag of its own. */
const ENVIRONMENT_FLAGS = 8;
const NO_PAGE = 2 ** 64;
const DEPTH_MAX = 32;
const VALUE_OVERFLOWS = 1;
const OVERFLOW_REFERENCE_BYTES = 24;

/** Throws DecodeError unless every record of the last transaction is reachable, in order and within the file. */
export function checkLmdbFile(file: string): void {
  const descriptor = openSync(file, 'r');
  try {
    new TreeCheck(descriptor, newestMeta(descriptor)).run();
  } finally {
    closeSync(descriptor);
  }
}

interface Meta {
  readonly pageSize: number;
  readonly depth: number;
  readonly records: number;
  readonly root: number;
  readonly lastPage: number;
  readonly transaction: number;
}

/** Transactions alternate between two meta pages. A new file has transaction 0 in both. */
function newestMeta(descriptor: number): Meta {
  const even = readMeta(descriptor, 0);
  const odd = readMeta(descriptor, even.pageSize);
  const newest = even.transaction >= odd.transaction ? even : odd;
  const alternate = even.transaction % 2 === 0 && Math.abs(even.transaction - odd.transaction) === 1;
  expect(even.pageSize === odd.pageSize && (alternate || newest.transaction === 0), 'its meta pages disagree');
  const { size } = fstatSync(descriptor);
  const needed = (newest.lastPage + 1) * newest.pageSize;
  expect(size >= needed, `it has ${size} bytes instead of ${needed}`);
  return newest;
}

function readMeta(descriptor: number, position: number): Meta {
  const page = readBytes(descriptor, position, META.bytes);
  expect(page.readUInt32LE(META.magic) === MAGIC, 'it has no LMDB header');
  const pageSize = page.readUInt32LE(META.pageSize);
  const depth = page.readUInt16LE(META.depth);
  expect(
    page.readUInt16LE(PAGE.flags) === PAGE_KIND.meta &&
      page.readUInt32LE(META.version) === VERSION &&
      page.readUInt16LE(META.flags) === ENVIRONMENT_FLAGS &&
      page.readUInt16LE(META.treeFlags) === 0 &&
      PAGE_SIZES.includes(pageSize) &&
      depth <= DEPTH_MAX,
    'a meta page is invalid',
  );
  return {
    pageSize,
    depth,
    records: u64(page, META.records),
    root: u64(page, META.root),
    lastPage: u64(page, META.lastPage),
    transaction: u64(page, META.transaction),
  };
}

/** An in-order walk of the B+ tree. Keys must strictly increase, which also rules out cycles and shared pages. */
class TreeCheck {
  readonly #descriptor: number;
  readonly #meta: Meta;
  #records = 0;
  #lastKey: Buffer = Buffer.alloc(0);
  #lastSeparator: Buffer = Buffer.alloc(0);

  constructor(descriptor: number, meta: Meta) {
    this.#descriptor = descriptor;
    this.#meta = meta;
  }

  run(): void {
    const { root, depth, records } = this.#meta;
    if (root !== NO_PAGE) this.#visit(root, depth);
    expect(this.#records === records, `it has ${this.#records} records instead of ${records}`);
  }

  #visit(number: number, height: number): void {
    const isLeaf = height <= 1;
    const page = this.#readPage(number, isLeaf ? PAGE_KIND.leaf : PAGE_KIND.branch, this.#meta.pageSize);
    const invalid = `page ${number} is invalid`;
    const body = page.subarray(PAGE.bytes);
    const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)];
    const nodes = lower >> 1;
    expect(nodes >= (isLeaf ? 1 : 2) && lower <= upper && upper <= body.length, invalid);
    for (let index = 0; index < nodes; index += 1) {
      const offset = body.readUInt16LE(2 * index);
      const node = body.subarray(offset);
      expect(offset >= upper && node.length >= NODE.bytes, invalid);
      const keyEnd = NODE.bytes + node.readUInt16LE(NODE.keyBytes);
      expect(keyEnd <= node.length, invalid);
      const key = node.subarray(NODE.bytes, keyEnd);
      if (isLeaf) {
        expect(key.compare(this.#lastKey) > 0 && key.compare(this.#lastSeparator) >= 0, invalid);
        expect(this.#valueFits(node, node.subarray(keyEnd)), invalid);
        this.#lastKey = key;
        this.#records += 1;
        continue;
      }
      // The first node of a branch page has no separator.
      if (index > 0) {
        expect(key.compare(this.#lastKey) > 0, invalid);
        this.#lastSeparator = key;
      }
      this.#visit(node.readUIntLE(NODE.child, 6), height - 1);
    }
  }

  #valueFits(node: Buffer, afterKey: Buffer): boolean {
    const valueBytes = node.readUInt32LE(NODE.valueBytes);
    const flags = node.readUInt16LE(NODE.flags);
    if (flags === 0) return valueBytes <= afterKey.length;
    if (flags !== VALUE_OVERFLOWS || afterKey.length < OVERFLOW_REFERENCE_BYTES) return false;
    const first = u64(afterKey, 0);
    const pages = this.#readPage(first, PAGE_KIND.overflow, PAGE.bytes).readUInt32LE(PAGE.overflowPages);
    return first + pages - 1 <= this.#meta.lastPage && PAGE.bytes + valueBytes <= pages * this.#meta.pageSize;
  }

  #readPage(number: number, kind: number, bytes: number): Buffer {
    const { lastPage, pageSize, transaction } = this.#meta;
    expect(number <= lastPage, `page ${number} is beyond the last page`);
    const page = readBytes(this.#descriptor, number * pageSize, bytes);
    expect(
      u64(page, PAGE.number) === number &&
        u64(page, PAGE.transaction) <= transaction &&
        (page.readUInt16LE(PAGE.flags) & PAGE_KIND_MASK) === kind,
      `page ${number} has an invalid header`,
    );
    return page;
  }
}

function readBytes(descriptor: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  expect(readSync(descriptor, bytes, 0, length, position) === length, 'it is truncated');
  return bytes;
}

function u64(bytes: Buffer, offset: number): number {
  return Number(bytes.readBigUInt64LE(offset));
}

function expect(condition: boolean, otherwise: string): void {
  if (!condition) throw new DecodeError(otherwise);
}
