/**
 * What a writer does about an index that is not built. In an empty bucket, it builds the index. Otherwise a
 * record may lack its entry, so the writer scans the bucket before it claims a unique value.
 *
 * State: the check for an empty bucket that is in flight, and the claims that wait for the next scan. Invariant: the
 * concurrent writers of one bucket object share both, so it runs one scan at a time.
 */
import type { KvorumError } from '@kvorum/common';
import { deadlineMissed, throwAsNotApplied } from '../../core/steps/errors.ts';
import { setDeadline, waiting } from '../../core/steps/steps.ts';
import { toPromise } from '../../calls/boundary/bridge.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { IndexBuild } from './index-build.ts';
import { KeySource } from './key-source.ts';
import { hasNoRecords, saysBuilt } from './markers.ts';
import { runBuilds } from './run-builds.ts';
import type { StoredIndex } from './stored-index.ts';

interface Search {
  /** The keys of the records that were found, by the key of the wanted entry. */
  readonly holders: Map<string, string[]>;
  readonly done: Promise<void>;
}

export class UnbuiltIndex {
  readonly #context: ClientContext;
  readonly #index: StoredIndex;
  #emptyCheck: Promise<boolean> | undefined;
  #nextSearch: Search | undefined;
  /** Resolves when the latest search has ended. Never rejects. */
  #searched: Promise<unknown> = Promise.resolve();

  constructor(context: ClientContext, index: StoredIndex) {
    this.#context = context;
    this.#index = index;
  }

  /** Returns whether the index is built now. */
  buildIfEmpty(options: CallOptions): Promise<boolean> {
    this.#emptyCheck ??= KeySource.use(this.#context, {}, (source) => this.#buildIfEmpty(source))
      .catch(throwAsNotApplied)
      .finally(() => (this.#emptyCheck = undefined));
    return this.#await(this.#emptyCheck, options);
  }

  /** Returns the keys of the records that this entry would belong to. */
  async findHolders(entryKey: string, options: CallOptions): Promise<string[]> {
    const { holders, done } = (this.#nextSearch ??= this.#queueSearch());
    const found = holders.get(entryKey) ?? [];
    holders.set(entryKey, found);
    await this.#await(done, options);
    return found;
  }

  /** The build is a whole run, which also finds what unaware writers have written before the registration. */
  async #buildIfEmpty(source: KeySource): Promise<boolean> {
    if (await hasNoRecords(source, this.#index)) await runBuilds(source, [await IndexBuild.begin(source, this.#index)]);
    return saysBuilt(await source.get(this.#index.marker));
  }

  #queueSearch(): Search {
    const holders = new Map<string, string[]>();
    const done = this.#searched.then(() => this.#search(holders));
    this.#searched = done.catch(() => undefined);
    return { holders, done };
  }

  async #search(holders: Search['holders']): Promise<void> {
    const { format } = this.#index;
    const source = await KeySource.open(this.#context, {}).finally(() => (this.#nextSearch = undefined));
    for await (const stored of source.records(format)) {
      const key = format.shortKey(stored.key);
      for (const entryKey of (await this.#index.positionsOfStored(key, stored)).keys())
        holders.get(entryKey)?.push(key);
    }
  }

  /** Waits for shared work, until the caller's own deadline or cancellation. */
  async #await<Result>(work: Promise<Result>, { signal, timeoutMs = Infinity }: CallOptions): Promise<Result> {
    const { clock } = this.#context;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    const settled = Promise.allSettled([work]);
    const timedOut = (): KvorumError =>
      deadlineMissed(`while the write searched the bucket, because ${this.#index.title} is not built; call reindex()`);
    const end = waiting<void>((finish) => {
      void settled.then(() => finish());
      const leftMs = (): number => deadlineMs - clock.monotonicMs();
      return [setDeadline(clock, leftMs, () => finish(timedOut()))];
    });
    await toPromise(end, signal);
    return work;
  }
}
