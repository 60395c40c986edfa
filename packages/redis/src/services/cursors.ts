/**
 * The positions of scans, by cursor. They are stored in the cluster too, so that any node continues a scan. If that
 * write fails, as it does on a full disk, the cursor works at this node only.
 *
 * SCAN reads many pages at once, and stores the last name of each page in one temporary key. Its cursor is a digest of
 * those pages, plus a page's number. Before the node returns a page that it has read ahead, it checks the versions of
 * the page's keys with linearizable reads, and drops the keys that are gone.
 *
 * State: the positions that this node has lately saved, and the pages that SCAN has read ahead.
 */
import { LRUCache } from 'lru-cache';
import { ownKeys } from '../data/names.ts';
import { fromBytes, toBytes } from '../resp/reply.ts';
import { bytesOf } from '../resp/request-parser.ts';
import type { OwnCluster } from './cluster/own-cluster.ts';
import { ignoreOutage } from './cluster/own-cluster.ts';

/** The least lifetime of a cursor. It is stored for twice as long. */
const CURSOR_MS = 60 * 60 * 1000;
/** The timeout for storing a cursor. It outlasts an election. */
const WRITE_MS = 3000;
const ENTRY_BYTES = 256;
const VERSION_BYTES = 8;
/** How long a page that was read ahead is kept. */
const PAGE_MS = 1000;

export interface ScanPage {
  readonly names: string[];
  /** The last name that was read, whether it matches or not. The last page of a scan has none. */
  readonly end?: string;
}

export interface KeptPage extends ScanPage {
  /** The version that each name had when it was read. */
  readonly versions: readonly number[];
}

export class Cursors {
  readonly pages: LRUCache<string, KeptPage>;
  readonly #cluster: OwnCluster;
  readonly #known: LRUCache<string, { readonly position: string; readonly storedMs: number }>;

  constructor(cluster: OwnCluster, bytesMax: number) {
    this.#cluster = cluster;
    const maxSize = Math.ceil(bytesMax / 2);
    const sizeCalculation = ({ names, versions, end = '' }: KeptPage, key: string) =>
      ENTRY_BYTES + versions.length * VERSION_BYTES + bytesOf([key, end, ...names]);
    this.pages = new LRUCache({ maxSize, sizeCalculation, ttl: PAGE_MS });
    this.#known = new LRUCache({ maxSize, sizeCalculation: ({ position }) => ENTRY_BYTES + position.length });
  }

  async save(positions: Iterable<readonly [cursor: string, position: string]>): Promise<void> {
    await Promise.all(Array.from(positions, (each) => this.#save(...each).catch(ignoreOutage)));
  }

  async find(cursor: string): Promise<string | undefined> {
    const known = this.#known.get(cursor);
    if (known !== undefined) return known.position;
    const found = await this.#cluster.client.get(toBytes(ownKeys.cursors + cursor));
    return found && fromBytes(found.value);
  }

  async #save(cursor: string, given: string): Promise<void> {
    if (performance.now() - (this.#known.get(cursor)?.storedMs ?? -Infinity) < CURSOR_MS) return;
    // The copy keeps no larger string alive.
    const bytes = toBytes(given);
    const position = fromBytes(bytes);
    this.#known.set(cursor, { position, storedMs: -Infinity });
    const options = { ttlMs: 2 * CURSOR_MS, timeoutMs: WRITE_MS };
    await this.#cluster.client.put(toBytes(ownKeys.cursors + cursor), bytes, options);
    this.#known.set(cursor, { position, storedMs: performance.now() });
  }
}
