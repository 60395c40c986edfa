/**
 * Read-only access to the records of one LMDB data file. It takes no lock and writes nothing. Every method throws
 * MigrationError if the file is unreadable or corrupt.
 */
import { closeSync, fstatSync, openSync } from 'node:fs';
import { readFailure, reading } from '../errors.ts';
import { checkTree } from './check-tree.ts';
import type { LeafNode } from './pages.ts';
import { Pages } from './pages.ts';

export class LmdbFile {
  readonly path: string;
  readonly #descriptor: number;
  readonly #modifiedMs: number;
  readonly #pages: Pages;

  /** Opens the file, and verifies the whole tree. */
  constructor(file: string) {
    this.path = file;
    this.#descriptor = reading(file, () => openSync(file, 'r'));
    try {
      this.#modifiedMs = fstatSync(this.#descriptor).mtimeMs;
      this.#pages = new Pages(this.#descriptor);
      checkTree(this.#pages);
    } catch (error) {
      this.close();
      throw readFailure(file, error);
    }
  }

  /** True if another process has written to the file since it was opened. */
  get wasModified(): boolean {
    return fstatSync(this.#descriptor).mtimeMs !== this.#modifiedMs;
  }

  get(key: Buffer): Buffer | undefined {
    const [first] = this.#from(key);
    return first?.key.equals(key) ? this.#valueOf(first) : undefined;
  }

  *keys(): Generator<Buffer> {
    for (const { key } of this.#from(Buffer.alloc(0))) yield key;
  }

  /** Yields the records whose keys start with `prefix`, in key order and with the prefix removed. */
  *scan(prefix: Buffer): Generator<{ readonly key: Buffer; readonly value: Buffer }> {
    for (const node of this.#from(prefix)) {
      if (!prefix.equals(node.key.subarray(0, prefix.length))) return;
      yield { key: node.key.subarray(prefix.length), value: this.#valueOf(node) };
    }
  }

  close(): void {
    closeSync(this.#descriptor);
  }

  #valueOf(node: LeafNode): Buffer {
    return reading(this.path, () => node.readValue());
  }

  /** Yields the leaf nodes below a page whose keys are at least `start`, in key order. */
  *#from(start: Buffer, page = this.#pages.meta.root, height = this.#pages.meta.depth): Generator<LeafNode> {
    if (page === undefined) return;
    if (height <= 1) {
      yield* reading(this.path, () => this.#pages.leaf(page)).filter(({ key }) => key.compare(start) >= 0);
      return;
    }
    const nodes = reading(this.path, () => this.#pages.branch(page));
    const first = nodes.findLastIndex(({ key }, index) => index === 0 || key.compare(start) <= 0);
    for (const { child } of nodes.slice(first)) yield* this.#from(start, child, height - 1);
  }
}
