/**
 * Reads the state of a watch page by page, while its changes are already being delivered.
 *
 * A paged scan is not a snapshot. The subscription therefore starts first, at `base`, and delivers every later change,
 * and a page contributes only the keys that no change has touched: it omits versions above `base`, and the keys whose
 * changes were delivered while it was in flight. A key that was deleted before its page was read is missing from the
 * page, and its deletion is delivered. Once the changes have caught up with the newest page, the consumer has exactly
 * the group's keys at one revision.
 *
 * State: the groups that wait for a page, and the reads in flight. Invariant: at most `watchReadsMax` pages are in
 * flight, in one read per group.
 */
import type { Change, GroupId, KeyRange, PageEntry } from '@kvorum/common';
import { bytesToMapKey, KvorumError, PAGE_KEYS_MAX } from '@kvorum/common';
import { runFor } from '@kvorum/common/internal';
import type { Load } from './cursor.ts';
import type { PageAt, WatchHost } from './watch-host.ts';
import { retryDelayMs } from './watch-host.ts';

export interface LoaderListener {
  /** The host's `read`, paced together with that of other watches. */
  readonly read: WatchHost['read'];
  isFull(): boolean;
  /** `load` is the group's progress after these entries. */
  onPage(group: GroupId, entries: readonly PageEntry[], load: Load): void;
  onError(error: KvorumError): void;
}

interface Scan {
  readonly group: GroupId;
  readonly load: Load;
  readonly failures: number;
}

export class StateLoader {
  readonly #host: WatchHost;
  readonly #range: KeyRange;
  readonly #listener: LoaderListener;
  readonly #started = new Set<GroupId>();
  readonly #waiting: Scan[] = [];
  readonly #reads = new Map<GroupId, { readonly changedKeys: Set<string>; readonly cancel: () => void }>();
  readonly #retries = new Map<GroupId, () => void>();

  constructor(host: WatchHost, range: KeyRange, listener: LoaderListener) {
    this.#host = host;
    this.#range = range;
    this.#listener = listener;
  }

  /** True if no scan is unfinished. */
  get isIdle(): boolean {
    return this.#waiting.length + this.#reads.size + this.#retries.size === 0;
  }

  /** Does nothing if the group's scan has been started since the last `clear`. */
  start(group: GroupId, load: Load): void {
    if (this.#started.has(group)) return;
    this.#started.add(group);
    if (load.next !== undefined) this.#waiting.push({ group, load, failures: 0 });
    this.proceed();
  }

  onChanges(group: GroupId, changes: readonly Change[]): void {
    const read = this.#reads.get(group);
    if (read !== undefined) for (const { key } of changes) read.changedKeys.add(bytesToMapKey(key));
  }

  /** Takes the latest scan first: finishing a group before starting the next keeps cursors short. */
  proceed(): void {
    while (this.#reads.size < this.#host.timings.watchReadsMax && !this.#listener.isFull()) {
      const scan = this.#waiting.pop();
      if (scan === undefined) return;
      this.#read(scan);
    }
  }

  /** Abandons all scans. */
  clear(): void {
    for (const { cancel } of this.#reads.values()) cancel();
    for (const cancel of this.#retries.values()) cancel();
    this.#started.clear();
    this.#reads.clear();
    this.#retries.clear();
    this.#waiting.length = 0;
  }

  #read(scan: Scan): void {
    const { group, load } = scan;
    const { start, end } = this.#range;
    const key = load.next !== undefined && load.next.length > 0 ? load.next : start;
    const run = { ...runFor(), pagesMax: this.#pagesPerRead() };
    const query = { type: 'scan', key, end, reverse: false, detail: 'values', keysMax: PAGE_KEYS_MAX, run } as const;
    const changedKeys = new Set<string>();
    const cancel = this.#listener.read(group, query, (page) => {
      this.#reads.delete(group);
      if (!(page instanceof KvorumError)) this.#onPage(scan, page, changedKeys);
      else if (page.retryable) this.#retry(scan);
      else this.#listener.onError(page);
      this.proceed();
    });
    this.#reads.set(group, { changedKeys, cancel });
  }

  /** The groups share the pages in flight. */
  #pagesPerRead(): number {
    const partitions = (this.#host.layout()?.groups.length ?? Infinity) - 1;
    return Math.max(1, Math.floor(this.#host.timings.watchReadsMax / partitions));
  }

  #onPage({ group, load: { base, until } }: Scan, page: PageAt, changedKeys: ReadonlySet<string>): void {
    const untouched = page.entries.filter(
      ({ key, version }) => version <= base && (changedKeys.size === 0 || !changedKeys.has(bytesToMapKey(key))),
    );
    const load = { base, next: page.next, until: Math.max(until, page.revision) };
    if (load.next !== undefined) this.#waiting.push({ group, load, failures: 0 });
    this.#listener.onPage(group, untouched, load);
  }

  #retry({ group, load, failures }: Scan): void {
    const cancel = this.#host.clock.setTimer(retryDelayMs(this.#host, failures), () => {
      this.#retries.delete(group);
      this.#waiting.unshift({ group, load, failures: failures + 1 });
      this.proceed();
    });
    this.#retries.set(group, cancel);
  }
}
