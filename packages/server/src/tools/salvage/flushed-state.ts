/**
 * A view of a stored state as a flush would leave it, which writes nothing. After a cut it shows one heir, and does
 * without shadows, which may be incomplete.
 *
 * State: the flushed records, in memory over the stored ones.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import type { Block } from '../../adapters/storage/lsm-tree/block.ts';
import { blockOf } from '../../adapters/storage/lsm-tree/block.ts';
import { allKeys, merged, REMOVED } from '../../adapters/storage/lsm-tree/sorted-table.ts';
import type { CutFlush, Division } from '../../core/state/splits/division.ts';
import { fateOf, tallyOf } from '../../core/state/heirs/record-fates.ts';
import type { GroupStorage } from '../../core/state/side-records.ts';
import { SIDE_RECORD } from '../../core/state/side-records.ts';
import { RecordSpan, spansOf } from '../../core/storage/record-span.ts';
import type { StateRecord, StateSnapshot } from '../../core/storage/storage-ports.ts';

const READ_BYTES = 64 * 1024;

export class FlushedState {
  readonly #place: GroupStorage;
  readonly #changes: Block;
  readonly #isShown: (record: RecordSpan) => boolean;

  /** The state that the cut gives an heir of the group at `place`. Throws CorruptRecord. */
  static ofHeir(place: GroupStorage, flush: CutFlush, division: Division, group: GroupId): FlushedState {
    const inherits = (record: RecordSpan): boolean => [group, 'copied'].includes(fateOf(record, division));
    const shadow = new FlushedState(place, flush.records, inherits);
    const rewritten = flush.cut.recordsOf({ group, division, tallies: shadow.#tallies() });
    return new FlushedState({ group, storage: shadow }, spansOf(rewritten));
  }

  constructor(
    place: GroupStorage,
    flushed: Iterable<RecordSpan>,
    isShown: (record: RecordSpan) => boolean = () => true,
  ) {
    this.#place = place;
    this.#isShown = isShown;
    const changes: StateRecord[] = [];
    for (const record of flushed) if (isShown(record)) changes.push(copyOf(record));
    this.#changes = blockOf(changes);
  }

  get(_: GroupId, key: Uint8Array): Uint8Array | undefined {
    const changed = this.#changes.find(key);
    if (changed !== undefined) return changed === REMOVED ? undefined : (changed as Uint8Array);
    const span = new RecordSpan().moveTo(key, 0, key.length, key.length, true);
    return this.#isShown(span) ? this.#place.storage.get(this.#place.group, key) : undefined;
  }

  snapshot(_: GroupId, range = allKeys, reverse = false): StateSnapshot {
    const records = this.#inOrder(range, reverse);
    return {
      next: () => {
        const next = records.next();
        return next.done === true ? [] : [copyOf(next.value)];
      },
      close: () => void records.return(),
    };
  }

  *#inOrder(range: KeyRange, reverse: boolean): Generator<RecordSpan, void> {
    const view = this.#place.storage.snapshot(this.#place.group, range, reverse);
    try {
      for (const record of merged([this.#changes.inOrder(range, reverse), spansIn(view)], reverse))
        if (!record.isRemoved && this.#isShown(record)) yield record;
    } finally {
      view.close();
    }
  }

  #tallies(): Map<string, number> {
    const tallies = new Map<string, number>();
    for (const record of this.#inOrder(keysWith(Uint8Array.of(SIDE_RECORD)), false)) {
      const name = tallyOf(record);
      if (name !== undefined) tallies.set(name, (tallies.get(name) ?? 0) + 1);
    }
    return tallies;
  }
}

function* spansIn(view: StateSnapshot): Iterable<RecordSpan> {
  for (let part = view.next(READ_BYTES); part.length > 0; part = view.next(READ_BYTES)) yield* spansOf(part);
}

function copyOf({ key, value }: RecordSpan): StateRecord {
  return { key: new Uint8Array(key), value: value && new Uint8Array(value) };
}
