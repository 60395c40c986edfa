/**
 * Decodes the pages of an LMDB data file: a B+ tree under the newer of two meta pages. LMDB has no checksums, so every
 * offset, length and page number is checked before it is used. An invalid one throws DecodeError.
 *
 * The offsets are those of lmdb-js 3 on 64-bit little-endian machines (MDB_page_header, MDB_meta and MDB_node in
 * mdb.c).
 */
import { fstatSync, readSync } from 'node:fs';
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
/**
 * The largest value that is read, far above any record of release 0.0. It bounds the allocation for a corrupt length.
 */
const VALUE_BYTES_MAX = 2 ** 30;

interface Meta {
  readonly pageSize: number;
  readonly depth: number;
  readonly records: number;
  /** The number of the root page; undefined if the tree is empty. */
  readonly root: number | undefined;
  readonly lastPage: number;
  readonly transaction: number;
}

export interface BranchNode {
  /** A lower bound of the keys below the child. The key of a page's first node has no meaning. */
  readonly key: Buffer;
  readonly child: number;
}

export interface LeafNode {
  readonly key: Buffer;
  readValue(): Buffer;
}

export class Pages {
  readonly meta: Meta;
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.meta = newestMeta(descriptor);
  }

  branch(number: number): BranchNode[] {
    return this.#nodes(number, PAGE_KIND.branch).map(({ key, node }) => ({
      key,
      child: node.readUIntLE(NODE.child, 6),
    }));
  }

  leaf(number: number): LeafNode[] {
    return this.#nodes(number, PAGE_KIND.leaf).map(({ key, node }) => {
      const [length, flags] = [node.readUInt32LE(NODE.valueBytes), node.readUInt16LE(NODE.flags)];
      const rest = node.subarray(NODE.bytes + key.length);
      if (flags === 0 && length <= rest.length) return { key, readValue: () => rest.subarray(0, length) };
      expect(flags === VALUE_OVERFLOWS && rest.length >= OVERFLOW_REFERENCE_BYTES, `page ${number} is invalid`);
      return { key, readValue: () => this.#overflow(u64(rest, 0), length) };
    });
  }

  /** Returns the nodes of a page, with their keys. Each `node` runs from the node's header to the end of the page. */
  #nodes(number: number, kind: number): { key: Buffer; node: Buffer }[] {
    const page = this.#read(number, kind, this.meta.pageSize);
    const invalid = `page ${number} is invalid`;
    const body = page.subarray(PAGE.bytes);
    const [lower, upper] = [page.readUInt16LE(PAGE.lower), page.readUInt16LE(PAGE.upper)];
    const length = lower >> 1;
    expect(length >= (kind === PAGE_KIND.leaf ? 1 : 2) && lower <= upper && upper <= body.length, invalid);
    return Array.from({ length }, (_, index) => {
      const offset = body.readUInt16LE(2 * index);
      const node = body.subarray(offset);
      expect(offset >= upper && node.length >= NODE.bytes, invalid);
      const keyEnd = NODE.bytes + node.readUInt16LE(NODE.keyBytes);
      expect(keyEnd <= node.length, invalid);
      return { key: node.subarray(NODE.bytes, keyEnd), node };
    });
  }

  /** Reads a large value. It fills consecutive pages, of which only the first has a header. */
  #overflow(first: number, length: number): Buffer {
    const { lastPage, pageSize } = this.meta;
    const pages = this.#read(first, PAGE_KIND.overflow, PAGE.bytes).readUInt32LE(PAGE.overflowPages);
    expect(
      first + pages - 1 <= lastPage && PAGE.bytes + length <= pages * pageSize && length <= VALUE_BYTES_MAX,
      `the value at page ${first} has an invalid length`,
    );
    return readBytes(this.#descriptor, first * pageSize + PAGE.bytes, length);
  }

  #read(number: number, kind: number, bytes: number): Buffer {
    const { lastPage, pageSize, transaction } = this.meta;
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
  const root = u64(page, META.root);
  return {
    pageSize,
    depth,
    records: u64(page, META.records),
    root: root === NO_PAGE ? undefined : root,
    lastPage: u64(page, META.lastPage),
    transaction: u64(page, META.transaction),
  };
}

function readBytes(descriptor: number, position: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  expect(readSync(descriptor, bytes, 0, length, position) === length, 'it is truncated');
  return bytes;
}

function u64(bytes: Buffer, offset: number): number {
  return Number(bytes.readBigUInt64LE(offset));
}

export function expect(condition: boolean, otherwise: string): void {
  if (!condition) throw new DecodeError(otherwise);
}
