/**
 * A view of the state that a cut gives one heir, for a replica that has the cut only in its log. It does without
 * shadows, which may be incomplete.
 *
 * State: the heir's share of the cut's commit, in memory over the parent's stored records.
 */
import type { GroupId, KeyRange } from '@kvorum/common';
import { keysWith } from '@kvorum/common';
import type { Block } from '../../adapters/storage/lsm-tree/block.ts';
import { blockOf } from '../../adapters/storage/lsm-tree/block.ts';
import { allKeys, merged, REMOVED } from '../../adapters/storage/lsm-tree/sorted-table.ts';
import type { CutFlush, Division } from '../../core/state/division.ts';
import { fateOf, tallyOf } from '../../core/state/record-fates.ts';
import type { GroupStorage } from '../../core/state/side-records.ts';
import { SIDE_RECORD } from '../../core/state/side-records.ts';
import { RecordSpan, spansOf } from '../../core/storage/record-span.ts';
import type { StateRecord, StateSnapshot } from '../../core/storage/storage-ports.ts';

const READ_BYTES = 64 * 1024;

export class HeirState {
  readonly #parent: GroupStorage['storage'];
  readonly #division: Division;
  readonly #heir: GroupId;
  #changes: Block;

  /** Throws CorruptRecord. */
  constructor(parent: GroupStorage['storage'], flush: CutFlush, division: Division, heir: GroupId) {
    this.#parent = parent;
    this.#division = division;
    this.#heir = heir;
    const flushed: StateRecord[] = [];
    for (const record of flush.records) if (this.#inherits(record)) flushed.push(copyOf(record));
    this.#changes = blockOf(flushed);
    this.#changes = blockOf([...flushed, ...flush.cut.recordsOf({ group: heir, division, tallies: this.#tallies() })]);
  }

  get(_: GroupId, key: Uint8Array): Uint8Array | undefined {
    const changed = this.#changes.find(key);
    if (changed !== undefined) return changed === REMOVED ? undefined : (changed as Uint8Array);
    const span = new RecordSpan().moveTo(key, 0, key.length, key.length, true);
    return this.#inherits(span) ? this.#parent.get(this.#division.parent, key) : undefined;
  }

  snapshot(_: GroupId, range = allKeys, reverse = false): StateSnapshot {
    const stored = this.#stored(range, reverse);
    const records = merged([this.#changes.inOrder(range, reverse), stored], reverse);
    return {
      next: () => {
        for (let next = records.next(); next.done !== true; next = records.next())
          if (!next.value.isRemoved) return [copyOf(next.value)];
        return [];
      },
      close: () => void stored.return(),
    };
  }

  #inherits(record: RecordSpan): boolean {
    const fate = fateOf(record, this.#division);
    return fate === 'copied' || fate === this.#heir;
  }

  *#stored(range: KeyRange, reverse: boolean): Generator<RecordSpan, void> {
    const view = this.#parent.snapshot(this.#division.parent, range, reverse);
    try {
      for (let part = view.next(READ_BYTES); part.length > 0; part = view.next(READ_BYTES))
        for (const record of spansOf(part)) if (this.#inherits(record)) yield record;
    } finally {
      view.close();
    }
  }

  #tallies(): Map<string, number> {
    const tallies = new Map<string, number>();
    const range = keysWith(Uint8Array.of(SIDE_RECORD));
    for (const record of merged([this.#changes.inOrder(range, false), this.#stored(range, false)], false)) {
      const name = record.isRemoved ? undefined : tallyOf(record);
      if (name !== undefined) tallies.set(name, (tallies.get(name) ?? 0) + 1);
    }
    return tallies;
  }
}

function copyOf({ key, value }: RecordSpan): StateRecord {
  return { key: new Uint8Array(key), value: value && new Uint8Array(value) };
}
