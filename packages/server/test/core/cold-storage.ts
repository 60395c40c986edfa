/** A state storage on a scripted disk: after `evictAll` every record is cold until the test completes its load. */
import { bytesToMapKey } from '@kvorum/common';
import { MemoryStateStorage } from '@kvorum/testing';
import { COLD } from '../../src/core/storage/cold-read.ts';

export class ColdStorage extends MemoryStateStorage {
  isSlow = false;
  /** The cold records that were read outside an attempt. */
  readonly waits: string[] = [];
  readonly #cached = new Set<string>();
  #loads: { name: string; onLoaded: () => void }[] = [];
  /** The callback of the prefetch whose attempt is running. */
  #attempting: (() => void) | undefined;

  /** The records in flight, without the first byte of their keys. */
  get loading(): string[] {
    return [...new Set(this.#loads.map(({ name }) => name.slice(1)))];
  }

  evictAll(): void {
    this.isSlow = true;
    this.#cached.clear();
  }

  /** Completes the loads of these keys, by default all. */
  load(...keys: string[]): void {
    const done = this.#loads.filter(({ name }) => keys.length === 0 || keys.includes(name.slice(1)));
    this.#loads = this.#loads.filter((load) => !done.includes(load));
    for (const { name } of done) this.#cached.add(name);
    for (const onLoaded of new Set(done.map((load) => load.onLoaded))) if (!this.#isLoading(onLoaded)) onLoaded();
  }

  prefetch(callback: () => void) {
    const onLoaded = () => callback();
    const isLoading = () => this.#isLoading(onLoaded);
    return {
      get isLoading() {
        return isLoading();
      },
      attempt: (read) => {
        this.#attempting = onLoaded;
        try {
          return read();
        } catch (error) {
          if (error !== COLD) throw error;
          return undefined;
        } finally {
          this.#attempting = undefined;
        }
      },
      complete: (read) => read(),
    };
  }

  override get(group, key) {
    this.#read([key]);
    return super.get(group, key);
  }

  override snapshot(group, range, reverse) {
    const view = super.snapshot(group, range, reverse);
    let part;
    const next = (maxBytes) => {
      part ??= view.next(maxBytes);
      this.#read(part.map(({ key }) => key));
      const read = part;
      part = undefined;
      return read;
    };
    return { next, close: view.close };
  }

  #isLoading(onLoaded: () => void): boolean {
    return this.#loads.some((load) => load.onLoaded === onLoaded);
  }

  #read(keys: readonly Uint8Array[]): void {
    const cold = this.isSlow ? keys.map((key) => bytesToMapKey(key)).filter((name) => !this.#cached.has(name)) : [];
    const onLoaded = this.#attempting;
    if (onLoaded === undefined) return void this.waits.push(...cold);
    this.#loads.push(...cold.map((name) => ({ name, onLoaded })));
    if (cold.length > 0) throw COLD;
  }
}
