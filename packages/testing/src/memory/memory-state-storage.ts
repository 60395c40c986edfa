/**
 * An AppliedStateStorage in memory.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { bytesToMapKey, mapKeyToBytes } from '@kvorum/common';
import type {
  AppliedStateStorage,
  PinnedState,
  StateInstall,
  StateMutation,
  StateRecord,
  StateSnapshot,
} from '@kvorum/server/core';
import { MemoryShadows, writeAll } from '@kvorum/server/core/internal';
import { Commits } from './commits.ts';

export class MemoryStateStorage implements AppliedStateStorage {
  readonly commits = new Commits();
  readonly #states = new Map<GroupId, Map<string, Uint8Array>>();
  readonly #shadows = new MemoryShadows();
  /** The records of the unfinished installs that outlast a restart. */
  readonly #unfinished = new Map<GroupId, Map<string, Uint8Array>>();
  /** Snapshots that were not closed. */
  openViews = 0;
  /** Installs that were given up. */
  aborted = 0;

  get(group: GroupId, key: Uint8Array): Uint8Array | undefined {
    return this.#states.get(group)?.get(bytesToMapKey(key));
  }

  snapshot(group: GroupId, range?: KeyRange, reverse = false): StateSnapshot {
    return this.#viewOf(this.#states.get(group) ?? new Map(), range, reverse);
  }

  #viewOf(state: ReadonlyMap<string, Uint8Array>, range: KeyRange | undefined, reverse: boolean): StateSnapshot {
    const start = bytesToMapKey(range?.start ?? new Uint8Array());
    const end = range?.end && bytesToMapKey(range.end);
    const isWithin = (name: string): boolean => name >= start && (end === undefined || name < end);
    const records = inKeyOrder([...state].filter(([name]) => isWithin(name)));
    if (reverse) records.reverse();
    let place = 0;
    this.openViews += 1;
    return {
      next: (maxBytes) => {
        const from = place;
        for (let bytes = 0; bytes < maxBytes && place < records.length; place += 1) {
          const { key, value } = records[place] as StateRecord;
          bytes += key.length + (value?.length ?? 0);
        }
        return records.slice(from, place);
      },
      close: () => {
        this.openViews -= 1;
      },
    };
  }

  /** @internal */
  pin(group: GroupId): PinnedState {
    const copy = new MemoryStateStorage();
    copy.#states.set(group, new Map(this.#states.get(group)));
    this.openViews += 1;
    return { get: copy.get.bind(copy), snapshot: copy.snapshot.bind(copy), close: () => void (this.openViews -= 1) };
  }

  /** @internal */
  shadowNote(group: GroupId): Uint8Array | undefined {
    return this.#shadows.noteOf(group);
  }

  install(group: GroupId): StateInstall {
    const staged = new Map<string, Uint8Array>();
    this.#unfinished.set(group, staged);
    return this.#installOf(group, staged);
  }

  /** @internal */
  unfinishedInstalls(): ReadonlyMap<GroupId, StateInstall> {
    return new Map([...this.#unfinished].map(([group, staged]) => [group, this.#installOf(group, staged)]));
  }

  #installOf(group: GroupId, staged: Map<string, Uint8Array>): StateInstall {
    const end = (): void => {
      if (this.#unfinished.get(group) === staged) this.#unfinished.delete(group);
    };
    return {
      snapshot: (range) => this.#viewOf(staged, range, false),
      add: (records, done) =>
        this.commits.add(() => {
          writeAll(staged, records);
          done();
        }),
      finish: (done) =>
        this.commits.add(() => {
          this.#states.set(group, staged);
          this.#shadows.drop(group);
          end();
          done();
        }),
      abort: () => {
        this.aborted += 1;
        end();
      },
    };
  }

  commit(mutations: readonly StateMutation[], done: () => void): void {
    this.commits.add(() => {
      for (const { group, records, shadows } of mutations) {
        this.write(group, records);
        for (const [heir, state] of this.#shadows.change(group, shadows)) this.#states.set(heir, state);
      }
      done();
    });
  }

  /** At once, as if it had been there from the start. */
  write(group: GroupId, records: Iterable<StateRecord>): void {
    const state = this.#states.get(group) ?? new Map<string, Uint8Array>();
    this.#states.set(group, state);
    writeAll(state, records);
  }

  /** In key order. */
  dump(group: GroupId): StateRecord[] {
    return inKeyOrder([...(this.#states.get(group) ?? [])]);
  }
}

function inKeyOrder(state: [string, Uint8Array][]): StateRecord[] {
  return state.sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, value]) => ({ key: mapKeyToBytes(name), value }));
}
