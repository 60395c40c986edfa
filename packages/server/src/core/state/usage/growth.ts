/** How much writes add under each quota, before they are applied. Reads throw `COLD`. */
import type { KeyRange } from '@kvorum/common';
import { bytesToMapKey, parseCounter } from '@kvorum/common';
import type { Use } from '@kvorum/common/internal';
import { addUse, noUse } from '@kvorum/common/internal';
import { overlap } from '../../storage/cold-read.ts';
import { Attachments, isOwnerRecord } from '../attachments/attachments.ts';
import type { LiveKeys } from '../key-value/key-table.ts';
import type { KeyWrite } from '../key-writes.ts';
import { countedKeyOf, PageReader, useOf } from './key-use.ts';
import type { PrefixIndex } from './prefix-index.ts';

/** The count of the attachments that get a new owner. It advances by one page each time that their write is added. */
export interface MoveCount {
  readonly use: Use;
  readonly rest: KeyRange | undefined;
  /** The heartbeat rounds since a write has needed it. */
  idleRounds: number;
}

export class Growth<T extends { readonly prefix: string }> {
  /** The growth under each quota that has any. */
  readonly byQuota = new Map<T, Use>();
  /** The keys whose shrinking has offset the growth of others, as map keys. Later transactions count them as new. */
  readonly offsetting = new Set<string>();
  /** The owner records that other parts of the transaction write, by map key. */
  owners: Map<string, Pick<KeyWrite, 'value'> | undefined> | undefined;
  /** Whether the writes move more attachments under a quota than are counted so far. */
  isPartial = false;
  readonly #index: PrefixIndex<T>;
  readonly #keys: () => LiveKeys;
  readonly #moves: Map<string, MoveCount>;

  constructor(index: PrefixIndex<T>, keys: () => LiveKeys, moves = new Map<string, MoveCount>()) {
    this.#moves = moves;
    this.#index = index;
    this.#keys = keys;
  }

  /** Adds a write of a key that is not hidden, as if it were new. Reads nothing. */
  addPut(bytes: Uint8Array, keyStart: number, keyEnd: number, valueBytes: number): void {
    for (const quota of this.#index.covering(bytes, keyStart, keyEnd)) {
      const use = useIn(this.byQuota, quota);
      use.keys += 1;
      use.bytes += keyEnd - keyStart + valueBytes;
    }
  }

  /**
   * Adds the writes of one transaction. Unless it `isExact`, all keys count as new, and it reads only the owners of
   * attachments. `net` has the transaction's change in other groups. Returns it with the change in this group added.
   */
  addWrites(writes: readonly KeyWrite[], isExact: boolean, net = new Map<T, Use>()): Map<T, Use> {
    const keys = this.#keys();
    const page = new PageReader(keys);
    const latest = new Map(writes.map((write) => [bytesToMapKey(write.key), write]));
    const valueOf = (key: Uint8Array) =>
      (latest.get(bytesToMapKey(key)) ?? this.owners?.get(bytesToMapKey(key)) ?? keys.get(key))?.value;
    const shrinking: string[] = [];
    let hasGrowth = net.size > 0;
    overlap(latest, ([name, { key, value, delta }]) => {
      const quotas = this.#index.covering(countedKeyOf(key, valueOf));
      if (quotas.length === 0) return;
      if (isOwnerRecord(key)) this.#addMove(key, quotas, page, net);
      const former = isExact && !this.offsetting.has(name) ? keys.get(key)?.value : undefined;
      const bytes = former === undefined || delta === undefined ? value?.length : sumBytes(former, delta);
      const change = addUse(useOf(key, bytes), useOf(key, former?.length), -1);
      if (change.bytes < 0) shrinking.push(name);
      hasGrowth ||= change.bytes > 0;
      for (const quota of quotas) addUse(useIn(net, quota), change);
    });
    if (hasGrowth) for (const name of shrinking) this.offsetting.add(name);
    for (const [quota, use] of net)
      if (use.keys > 0 || use.bytes > 0) addUse(useIn(this.byQuota, quota), atLeastNone(use));
    return net;
  }

  /** Notes writes that may offset the growth in other groups. */
  addOffsetting(writes: readonly KeyWrite[]): void {
    for (const { key } of writes) this.offsetting.add(bytesToMapKey(key));
  }

  /** Adds the attachments that a new owner, or a revert, brings under its quotas. */
  #addMove(record: Uint8Array, quotas: readonly T[], page: PageReader, net: Map<T, Use>): void {
    const owner = this.#keys().get(record)?.value;
    const entered = quotas.filter((quota) => !this.#index.covering(owner).includes(quota));
    if (entered.length === 0) return;
    const attachments = Attachments.at(record) as Attachments;
    const head = this.#keys().get(owner === undefined ? attachments.retainedHead : attachments.head);
    if (owner === undefined && head === undefined) return;
    // Every change of a collection writes its head.
    const name = `${attachments.id} ${head?.version ?? 0}`;
    const count = this.#moves.get(name) ?? { use: noUse(), rest: attachments.range, idleRounds: 0 };
    const next = count.rest && page.sum(count.rest);
    this.#moves.set(name, { use: addUse(count.use, next?.use ?? noUse()), rest: next?.rest, idleRounds: 0 });
    this.isPartial ||= next?.rest !== undefined;
    for (const quota of entered) addUse(useIn(net, quota), count.use);
  }
}

/**
 * The size of a value after an `add`. A counter that shrinks offsets nothing, because concurrent adds may make it grow
 * again.
 */
function sumBytes(value: Uint8Array, delta: bigint): number {
  const counter = parseCounter(value);
  return Math.max(value.length, counter === undefined ? 0 : String(counter + delta).length);
}

export function atLeastNone({ keys, bytes }: Use): Use {
  return { keys: Math.max(0, keys), bytes: Math.max(0, bytes) };
}

/** The entry of the item, which is created if there is none. */
export function useIn<T>(uses: Map<T, Use>, item: T): Use {
  let use = uses.get(item);
  if (use === undefined) {
    use = noUse();
    uses.set(item, use);
  }
  return use;
}
