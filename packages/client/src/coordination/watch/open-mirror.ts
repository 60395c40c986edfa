/**
 * A mirror: drains a watch into `MirroredKeys`, and tells its listeners.
 *
 * State: the keys, the listeners, and whether the watch has ended.
 */
import { bytesToMapKey, KvorumError } from '@kvorum/common';
import { setStallDeadline } from '../../core/steps/steps.ts';
import { badRequest, checkSignal, keyBytes } from '../../calls/options/arguments.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { Bytes } from '../../calls/key-value.ts';
import { Listeners } from './listeners.ts';
import { forEachInSlices } from '../../calls/boundary/time-slices.ts';
import { MirroredKeys } from './mirrored-keys.ts';
import { OpenWatch } from './open-watch.ts';
import type { Mirror, MirrorChange, MirrorEntry, MirrorOptions, Watch } from './watch.ts';
import type { ClientScope } from '../../calls/client-scope.ts';

export async function openMirror(scope: ClientScope, prefix: Bytes, options: MirrorOptions): Promise<Mirror> {
  const { context } = scope;
  const signal = checkSignal(options);
  const timeoutMs = context.timeoutOf(options);
  const given: unknown = prefix;
  if (given === undefined) throw badRequest("mirror takes a prefix; use '' for all keys");
  const watch = new OpenWatch(scope, { prefix, start: 'state', signal });
  return new OpenMirror(watch, await load(context, watch, timeoutMs));
}

/** Reads the watch up to the batch with its first `synced`, and leaves it open. */
async function load({ clock, core }: ClientContext, watch: Watch, timeoutMs: number): Promise<MirroredKeys> {
  const keys = new MirroredKeys();
  let failure = new KvorumError('closed', 'the client was closed');
  let progressMs = clock.monotonicMs();
  const advancedMs = () => Math.max(progressMs, core.advancedMs, core.watches.advancedMs);
  const cancelTimer = setStallDeadline(clock, timeoutMs, advancedMs, () => {
    const remedy = 'check that every partition has a quorum';
    failure = new KvorumError('unavailable', `loading the mirror made no progress for ${timeoutMs} ms; ${remedy}`);
    void watch.close();
  });
  try {
    const batches = watch.batches();
    for (let next = await batches.next(); next.done !== true; next = await batches.next()) {
      const events = next.value;
      for (const event of events) keys.apply(event);
      if (events.some(({ type }) => type === 'synced')) return keys;
      if (events.some((event) => event.type === 'put' && event.isState)) progressMs = clock.monotonicMs();
    }
    throw failure;
  } finally {
    cancelTimer();
  }
}

export class OpenMirror implements Mirror {
  readonly closed: Promise<KvorumError | undefined>;
  /**
   * Receives each transaction or reload whole. The listeners may get a large one over several turns of the event loop.
   */
  onApplied: ((changes: readonly MirrorChange[]) => void) | undefined;
  readonly #watch: Watch;
  readonly #keys: MirroredKeys;
  readonly #listeners = new Listeners<MirrorChange>();
  #isEnded = false;

  constructor(watch: Watch, keys: MirroredKeys) {
    this.#watch = watch;
    this.#keys = keys;
    this.closed = this.#follow();
  }

  get size(): number {
    return this.#keys.entries.size;
  }

  get isStale(): boolean {
    return this.#isEnded || !this.#keys.isCurrent;
  }

  get(key: Bytes): MirrorEntry | undefined {
    return this.#keys.entries.get(bytesToMapKey(keyBytes(key)));
  }

  has(key: Bytes): boolean {
    return this.get(key) !== undefined;
  }

  entries(): IterableIterator<[string, MirrorEntry]> {
    const sorted = [...this.#keys.entries].sort(([a], [b]) => (a < b ? -1 : 1));
    return sorted.map(([, entry]): [string, MirrorEntry] => [entry.keyText, entry]).values();
  }

  onChange(listener: (change: MirrorChange) => void): () => void {
    return this.#listeners.add(listener);
  }

  async close(): Promise<void> {
    this.#listeners.clear();
    await this.#watch.close();
    await this.closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(): Promise<KvorumError | undefined> {
    try {
      for await (const event of this.#watch) {
        const changes = this.#keys.apply(event);
        this.onApplied?.(changes);
        await forEachInSlices(changes, (change) => this.#listeners.notify(change));
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return error.code === 'cancelled' ? undefined : error;
    } finally {
      this.#isEnded = true;
      this.#listeners.clear();
    }
  }
}
