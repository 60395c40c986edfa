/**
 * Finds how one flush changes the use of each quota. It needs the size of each record that the flush overwrites. The
 * history has looked most of them up already, and the storage thread looks up the others.
 *
 * State: the changes by quota, and those of attachments by id until their owners are known.
 */
import type { KeyRange } from '@kvorum/common';
import { mapKeyToBytes } from '@kvorum/common';
import type { Use } from '@kvorum/common/internal';
import { addUse, isHidden, linkOf } from '@kvorum/common/internal';
import type { FlushSteps } from '../../storage/record-span.ts';
import { Attachments } from '../attachments/attachments.ts';
import type { KeyTable } from '../key-value/key-table.ts';
import { Lookups } from '../key-value/lookups.ts';
import { ABSENT } from '../key-value/replaced-values.ts';
import { useIn } from './growth.ts';
import { PageReader, useOf } from './key-use.ts';
import type { PrefixIndex } from './prefix-index.ts';

/** Stored attachments whose owner is now under other quotas. */
interface Move<T> {
  readonly from: readonly T[];
  readonly to: readonly T[];
  range: KeyRange;
}

export class UsageFlush<T extends { readonly prefix: string }> {
  readonly changes = new Map<T, Use>();
  /** The ids of the links under a quota that the flush deletes or replaces. */
  readonly unlinked = new Set<string>();
  readonly #index: PrefixIndex<T>;
  readonly #keys: KeyTable;
  readonly #attached = new Map<string, Use>();

  constructor(index: PrefixIndex<T>, keys: KeyTable) {
    this.#index = index;
    this.#keys = keys;
  }

  *steps(): FlushSteps {
    const others = this.#addKnown();
    const lookups = Lookups.of(others.map(({ key }) => key));
    for (const { key, valueBytes } of others) {
      if (lookups.isEmpty) yield* lookups.refill();
      const stored = lookups.takeValue();
      this.#checkLink(key, stored && linkOf(stored));
      const change = addUse(useOf(key, valueBytes), useOf(key, stored?.length), -1);
      const id = Attachments.at(key)?.id;
      if (id === undefined) this.#add(this.#index.covering(key), change);
      else addUse(useIn(this.#attached, id), change);
    }
    for (const [id, name] of this.#keys.flushing.overlay.links) this.#checkLink(mapKeyToBytes(name), id);
    const moves = yield* this.#addAttached();
    while (moves.length > 0) yield { type: 'read', read: () => this.#addMoves(moves) };
  }

  #checkLink(key: Uint8Array, formerId: string | undefined): void {
    if (formerId === undefined || this.#index.covering(key).length === 0) return;
    const value = this.#keys.flushing.overlay.get(key)?.found?.value;
    if ((value && linkOf(value)) !== formerId) this.unlinked.add(formerId);
  }

  /** Adds the changes whose former size is known, without allocating. Returns the others that may count. */
  #addKnown(): { readonly key: Uint8Array; readonly valueBytes: number | undefined }[] {
    const others: { key: Uint8Array; valueBytes: number | undefined }[] = [];
    this.#keys.flushing.overlay.eachSize((bytes, start, end, valueBytes, storedBytes) => {
      const quotas = this.#index.covering(bytes, start, end);
      if (storedBytes === undefined) {
        const mayCount =
          quotas.length > 0 ||
          (isHidden(bytes, start, end) && Attachments.at(bytes.subarray(start, end)) !== undefined);
        if (mayCount)
          others.push({ key: bytes.subarray(start, end), valueBytes: valueBytes === ABSENT ? undefined : valueBytes });
        return;
      }
      const keys = Number(valueBytes !== ABSENT) - Number(storedBytes !== ABSENT);
      const added = keys * (end - start) + Math.max(0, valueBytes) - Math.max(0, storedBytes);
      if (added !== 0) this.#add(quotas, { keys, bytes: added });
    });
    return others;
  }

  *#addAttached(): FlushSteps<Move<T>[]> {
    const moves: Move<T>[] = [];
    const lookups = Lookups.of(Array.from(this.#attached.keys(), (id) => new Attachments(id).ownerRecord));
    for (const [id, change] of this.#attached) {
      if (lookups.isEmpty) yield* lookups.refill();
      const { ownerRecord: record, range } = new Attachments(id);
      const owner = lookups.takeValue();
      const written = this.#keys.flushing.overlay.get(record);
      const from = this.#index.covering(owner);
      const to = written === undefined ? from : this.#index.covering(written.found?.value);
      this.#add(to, change);
      if (from === to) continue;
      const move = { from, to, range };
      this.#move(move, useOf(record, owner?.length));
      moves.push(move);
    }
    return moves;
  }

  /** Does one page of work. A cold read loses nothing of it. */
  #addMoves(moves: Move<T>[]): void {
    const page = new PageReader(this.#keys.storedKeys());
    for (let move = moves.at(-1); move !== undefined && !page.isSpent; move = moves.at(-1)) {
      const { use, rest } = page.sum(move.range);
      this.#move(move, use);
      if (rest === undefined) moves.pop();
      else move.range = rest;
    }
  }

  #move({ from, to }: Move<T>, use: Use): void {
    this.#add(from, use, -1);
    this.#add(to, use);
  }

  #add(quotas: readonly T[], use: Use, sign = 1): void {
    for (const quota of quotas) addUse(useIn(this.changes, quota), use, sign);
  }
}
