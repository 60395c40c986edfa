/**
 * The contents of a mirror, as a function of the events of a watch that starts with the state.
 *
 * State: the visible entries; the entries of a load in progress; the events of each partition's incomplete transaction.
 * Invariant: the visible entries change only at `synced` and at the last event of a transaction in one partition.
 */
import type { GroupId } from '@kvorum/common';
import { bytesToMapKey } from '@kvorum/common';
import { entryOf } from './mirror-entry.ts';
import type { MirrorChange, MirrorEntry, WatchEvent, WatchPutEvent, WatchRemoveEvent } from './watch.ts';

type KeyEvent = WatchPutEvent | WatchRemoveEvent;
type Entries = Map<string, MirrorEntry>;

export class MirroredKeys {
  #visible: Entries = new Map();
  #loading: Entries | undefined = new Map();
  readonly #transactions = new Map<GroupId, KeyEvent[]>();
  #isStale = false;

  /** The visible entries, keyed by `bytesToMapKey` of the key. */
  get entries(): ReadonlyMap<string, MirrorEntry> {
    return this.#visible;
  }

  get isCurrent(): boolean {
    return !this.#isStale && this.#loading === undefined;
  }

  /** Returns the changes that became visible. */
  apply(event: WatchEvent): MirrorChange[] {
    switch (event.type) {
      case 'stale':
      case 'resumed':
        this.#isStale = event.type === 'stale';
        return [];
      case 'reset':
        this.#loading = new Map();
        this.#transactions.clear();
        return [];
      case 'synced':
        return this.#showLoaded();
      default:
        return this.#onKeyEvent(event);
    }
  }

  #onKeyEvent(event: KeyEvent): MirrorChange[] {
    if (this.#loading !== undefined) {
      applyTo(this.#loading, event);
      return [];
    }
    const transaction = this.#transactions.get(event.group) ?? [];
    this.#transactions.set(event.group, transaction);
    transaction.push(event);
    return event.hasMore ? [] : transaction.splice(0).flatMap((each) => applyTo(this.#visible, each) ?? []);
  }

  #showLoaded(): MirrorChange[] {
    const before = this.#visible;
    this.#visible = this.#loading ?? before;
    this.#loading = undefined;
    const changes: MirrorChange[] = [];
    for (const [name, previous] of before)
      if (!this.#visible.has(name)) changes.push(changeOf('delete', previous, undefined, previous));
    for (const [name, entry] of this.#visible) {
      const previous = before.get(name);
      if (previous?.version !== entry.version) changes.push(changeOf('put', entry, entry, previous));
    }
    return changes;
  }
}

/** Returns undefined for the removal of an absent key. */
function applyTo(entries: Entries, event: KeyEvent): MirrorChange | undefined {
  const name = bytesToMapKey(event.key);
  const previous = entries.get(name);
  if (event.type !== 'put') return entries.delete(name) ? changeOf(event.type, event, undefined, previous) : undefined;
  const entry = entryOf(event);
  entries.set(name, entry);
  return changeOf('put', entry, entry, previous);
}

function changeOf(
  type: MirrorChange['type'],
  { key, keyText }: Pick<MirrorEntry, 'key' | 'keyText'>,
  entry: MirrorEntry | undefined,
  previous: MirrorEntry | undefined,
): MirrorChange {
  return { type, key, keyText, entry, previous };
}
