/**
 * What a replica stores under each quota. No command reads it, so replicas may learn of a quota at different times.
 *
 * State: a tally for each prefix. Invariant: a counted tally equals the use of the stored keys, and is stored with
 * them.
 *
 * Stored form (side record 17, from cluster version 5): a list with each quota's prefix as text, its keys and its
 * bytes.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, FRAME_BYTES_MAX } from '@kvorum/common';
import type { GroupUse, Use } from '@kvorum/common/internal';
import { addUse, noUse } from '@kvorum/common/internal';
import type { Flush, FlushSteps } from '../../storage/record-span.ts';
import { spansOf } from '../../storage/record-span.ts';
import type { StateRecord } from '../../storage/storage-ports.ts';
import { isAttachment, isOwnerRecord } from '../attachments/attachments.ts';
import type { Intent } from '../intents/intent-record.ts';
import type { IntentTable } from '../intents/intent-table.ts';
import type { KeyTable } from '../key-value/key-table.ts';
import type { KeyWrite } from '../key-writes.ts';
import type { GroupStorage, RecordKind } from '../side-records.ts';
import { encodeRecord, flushOf, SIDE_RECORD, sideKinds, storedRecord } from '../side-records.ts';
import type { Table } from '../state-machine.ts';
import type { MoveCount } from './growth.ts';
import { atLeastNone, Growth } from './growth.ts';
import { useOf } from './key-use.ts';
import { PrefixIndex } from './prefix-index.ts';
import { UsageFlush } from './usage-flush.ts';

export interface Tally extends Use {
  readonly prefix: string;
  /** Whether the tally includes all keys that were stored when it began. */
  isCounted: boolean;
  /** What the stored intents would add. Undefined before the tally's first flush. */
  intended?: Use;
}

/** The bound on what a write of an owner record adds, since its attachments come with it. */
const ANY_BYTES = 2 ** 50;

const talliesRecord: RecordKind<readonly Tally[]> = {
  prefix: [SIDE_RECORD, sideKinds.usage],
  what: (group) => `the use of the quotas in group ${group}`,
  write: (writer, tallies) =>
    void writer.list(tallies, (w, { prefix, keys, bytes }) => w.text(prefix).uint(keys).uint(bytes)),
  read: (reader) =>
    reader.list(FRAME_BYTES_MAX, (r) => ({
      prefix: r.text(FRAME_BYTES_MAX),
      keys: r.uint(),
      bytes: r.uint(),
      isCounted: true,
    })),
};

export class UsageTable implements Table {
  /** The ids of the links that flushes have dropped, until the node takes them. */
  readonly unlinked: string[] = [];
  readonly #keys: KeyTable;
  readonly #intents: IntentTable;
  readonly #moves = new WeakMap<Intent, Map<string, MoveCount>>();
  #index: PrefixIndex<Tally>;
  #mayBeStored: boolean;

  constructor(place: GroupStorage, keys: KeyTable, intents: IntentTable) {
    this.#keys = keys;
    this.#intents = intents;
    this.#index = new PrefixIndex(storedRecord(place, talliesRecord, '') ?? []);
    this.#mayBeStored = this.tallies.length > 0;
  }

  get tallies(): readonly Tally[] {
    return this.#index.all;
  }

  /** The intents that count as pending. A large transaction counts from its finish. */
  #shares(): Intent[] {
    return [...this.#intents.all].filter(({ isPart }) => !isPart);
  }

  /**
   * Keeps tallies for just these prefixes. Returns the new ones, to which the caller must add the keys stored now. No
   * flush may be in flight.
   */
  track(prefixes: readonly string[]): Tally[] {
    const known = new Map(this.tallies.map((tally) => [tally.prefix, tally]));
    this.#index = new PrefixIndex(
      prefixes.map((prefix) => known.get(prefix) ?? { prefix, keys: 0, bytes: 0, isCounted: false }),
    );
    return this.tallies.filter(({ prefix }) => !known.has(prefix));
  }

  /**
   * Reports the use of each quota. An exact report is as of the last flush. Any other bounds the present use from
   * above. Neither reads the storage.
   */
  report(isExact: boolean): GroupUse[] {
    const { changes, bytes, hasOwnerRecord } = this.#keys.unflushed;
    const bound = { keys: changes, bytes };
    const intended = this.#shares().flatMap(writesOf);
    for (const { key, value } of intended) addUse(bound, useOf(key, value?.length));
    if (hasOwnerRecord || intended.some(({ key }) => isOwnerRecord(key))) bound.bytes = ANY_BYTES;
    return this.tallies.map((tally) => ({
      prefix: tally.prefix,
      isCounted: tally.isCounted,
      stored: atLeastNone(tally),
      pending: isExact ? (tally.intended ?? noUse()) : bound,
    }));
  }

  /**
   * What an intent adds and frees. Its locks keep that exact. While attachments are being counted, each call advances
   * by a page.
   */
  reportIntent(revision: Version): GroupUse[] {
    const intent = this.#intents.get(revision);
    if (intent === undefined) return [];
    const moves = this.#moves.get(intent) ?? new Map<string, MoveCount>();
    this.#moves.set(intent, moves);
    const growth = new Growth(this.#index, () => this.#keys.without(undefined), moves);
    if (intent.isPart && intent.writes.some(({ key }) => isAttachment(key)))
      for (const { isPart, writes } of this.#intents.all)
        for (const { key, record } of isPart ? writes : [])
          if (isOwnerRecord(key)) (growth.owners ??= new Map()).set(bytesToMapKey(key), record);
    return Array.from(growth.addWrites(writesOf(intent), true), ([{ prefix }, net]) => ({
      prefix,
      isCounted: !growth.isPartial,
      stored: atLeastNone(addUse(noUse(), net, -1)),
      pending: atLeastNone(net),
    }));
  }

  /** Starts this table's flush. The keys' table must have started its own. */
  startFlush(): Flush {
    const index = this.#index;
    if (index.all.length === 0 && !this.#mayBeStored) return flushOf([]);
    const keys = this.#keys;
    const flush = new UsageFlush(index, keys);
    const intents = this.#shares();
    const counted = index.all.filter(({ isCounted }) => isCounted);
    let intended: Growth<Tally> | undefined;
    const readIntents = (): void => {
      const flushed = keys.flushedKeys();
      intended = new Growth(index, () => flushed);
      for (const intent of intents) intended.addWrites(writesOf(intent), true);
    };
    function* steps(): FlushSteps {
      yield* flush.steps();
      if (intents.length > 0) yield { type: 'read', read: readIntents };
    }
    const record = (): StateRecord => {
      const next = counted.map((tally) => ({
        ...tally,
        ...atLeastNone(addUse({ ...tally }, flush.changes.get(tally) ?? noUse())),
      }));
      return encodeRecord(talliesRecord, '', next.length === 0 ? undefined : next);
    };
    return {
      steps: steps(),
      records: { [Symbol.iterator]: () => spansOf([record()])[Symbol.iterator]() },
      flushed: () => {
        this.#mayBeStored = counted.length > 0;
        for (const id of flush.unlinked) this.unlinked.push(id);
        for (const [tally, change] of flush.changes) addUse(tally, change);
        for (const tally of index.all) tally.intended = intended?.byQuota.get(tally) ?? noUse();
      },
    };
  }
}

/** The intent's writes, without the touches. */
function writesOf({ revision, writes }: Intent): KeyWrite[] {
  return writes.flatMap(({ key, record }) =>
    record && record.version !== revision ? [] : { key, value: record?.value },
  );
}
