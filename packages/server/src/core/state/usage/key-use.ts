/**
 * What stored keys count, for `du` and for quotas. A key counts its name and its value. An attachment or an owner
 * record counts only bytes, towards the key that owns it. Stateless. Reads throw `COLD`.
 */
import type { KeyRange } from '@kvorum/common';
import { equalBytes, PAGE_BYTES_READ_MAX } from '@kvorum/common';
import type { UsageAnswer, UsageQuery, UsageRow, Use } from '@kvorum/common/internal';
import { addUse, nameStartOf, noUse } from '@kvorum/common/internal';
import { compareKey } from '../../storage/key-order.ts';
import { Attachments } from '../attachments/attachments.ts';
import type { LiveKeys } from '../key-value/key-table.ts';

/** What a key costs a page besides its size, and what the start of a scan costs. */
const KEY_COST_BYTES = 512;
const SEEK_COST_BYTES = 8 * 1024;
/**
 * What each byte of a key's name costs a page. A name may go into the reply, which is smaller than what a page reads.
 */
const NAME_COST_FACTOR = 8;

/** What a key counts against a quota. `valueBytes` is undefined for an absent key. */
export function useOf(key: Uint8Array, valueBytes: number | undefined): Use {
  if (valueBytes === undefined) return noUse();
  const nameStart = nameStartOf(key);
  return { keys: nameStart === undefined ? 0 : 1, bytes: key.length - (nameStart ?? 0) + valueBytes };
}

/** The key that this one counts towards: itself, or its owner. Undefined for an attachment without an owner record. */
export function countedKeyOf(
  key: Uint8Array,
  valueOf: (key: Uint8Array) => Uint8Array | undefined,
): Uint8Array | undefined {
  const attachments = Attachments.at(key);
  return attachments === undefined ? key : valueOf(attachments.ownerRecord);
}

/** Reads ranges until it has done a few milliseconds of work. */
export class PageReader {
  readonly #keys: LiveKeys;
  #spentBytes = 0;

  constructor(keys: LiveKeys) {
    this.#keys = keys;
  }

  get isSpent(): boolean {
    return this.#spentBytes >= PAGE_BYTES_READ_MAX;
  }

  /** Returns the rest of the range; undefined if it was read to its end. */
  read(range: KeyRange, visit: (key: Uint8Array, value: Uint8Array) => void): KeyRange | undefined {
    let rest: KeyRange | undefined;
    this.#spentBytes += SEEK_COST_BYTES;
    for (const { key, value } of this.#keys.inOrder(range, false, (start) => (rest = { start, end: range.end }))) {
      if (this.isSpent) return { start: key, end: range.end };
      this.#spentBytes += KEY_COST_BYTES + NAME_COST_FACTOR * key.length + value.length;
      visit(key, value);
    }
    // The scan has spent its own budget on tombstones.
    if (rest !== undefined) this.#spentBytes = Infinity;
    return rest;
  }

  sum(range: KeyRange): { readonly use: Use; readonly rest: KeyRange | undefined } {
    const use = noUse();
    return { use, rest: this.read(range, (key, value) => addUse(use, useOf(key, value.length))) };
  }
}

export function usagePage(keys: LiveKeys, query: UsageQuery): UsageAnswer {
  const page = new PageReader(keys);
  const rows: UsageRow[] = [];
  const rest = page.read({ start: query.key, end: query.end }, (key, value) => {
    const length = segmentEndOf(key, query);
    let row = rows.at(-1);
    if (row === undefined || compareKey(row.name, key, 0, length) !== 0) {
      row = { name: key.slice(0, length), keys: 0, bytes: 0, heads: [] };
      rows.push(row);
    }
    addUse(row, useOf(key, value.length));
    const attachments = Attachments.linkedBy(value);
    if (attachments === undefined || nameStartOf(key) === undefined) return;
    const record = attachments.ownerRecord;
    const owner = keys.get(record)?.value;
    // A copy of a link has no attachments.
    if (owner !== undefined && !equalBytes(owner, key)) return;
    addUse(row, useOf(record, key.length));
    const attached = owner && page.sum(attachments.range);
    if (attached !== undefined && attached.rest === undefined) addUse(row, attached.use);
    else row.heads.push(attachments.head);
  });
  return { type: 'usage', rows, next: rest?.start, allowed: [] };
}

/**
 * The offset at which the key's segment ends. The separator that ends first counts, so that all keys that begin with a
 * segment belong to it.
 */
function segmentEndOf(key: Uint8Array, { offset, separators }: UsageQuery): number {
  for (let end = offset; end < key.length; end += 1)
    for (const separator of separators)
      if (end - separator.length >= offset && compareKey(separator, key, end - separator.length, end) === 0) return end;
  return key.length;
}
