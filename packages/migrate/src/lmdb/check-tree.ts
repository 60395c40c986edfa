/**
 * Verifies the B+ tree of an LMDB file in one in-order walk, so that a later search cannot silently miss a record.
 * Keys must strictly increase, which also rules out cycles and shared pages.
 */
import type { Pages } from './pages.ts';
import { expect } from './pages.ts';

/** Throws DecodeError unless every record of the last transaction is reachable, in order and within the file. */
export function checkTree(pages: Pages): void {
  let found = 0;
  let lastKey: Buffer = Buffer.alloc(0);
  let lastSeparator = lastKey;

  function visitLeaf(number: number): void {
    for (const node of pages.leaf(number)) {
      expect(node.key.compare(lastKey) > 0 && node.key.compare(lastSeparator) >= 0, `page ${number} is out of order`);
      node.readValue();
      lastKey = node.key;
      found += 1;
    }
  }

  function visit(number: number, height: number): void {
    if (height <= 1) return visitLeaf(number);
    for (const [index, { key, child }] of pages.branch(number).entries()) {
      if (index > 0) {
        expect(key.compare(lastKey) > 0, `page ${number} is out of order`);
        lastSeparator = key;
      }
      visit(child, height - 1);
    }
  }

  const { root, depth, records } = pages.meta;
  if (root !== undefined) visit(root, depth);
  expect(found === records, `it has ${found} records instead of ${records}`);
}
