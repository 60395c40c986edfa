/**
 * Plans the *direct put* of a record: one command that writes the record and its entries without a read. It needs a
 * bucket within one partition. Its checks stand in for the reads of a transaction:
 * - Each index is ready, so the servers release the old entries.
 * - No split has divided the bucket.
 * - Each unique entry is absent or names the record, also in the copies of other functions.
 * - No record has been marked in a unique index since the client settled it.
 *
 * State: the number of direct puts in a row that these checks have rejected. One rejection is normal, as for a value
 * that is taken. After two, the client asks for the state of the indexes first, which costs less than a rejection.
 */
import type { AtomicCommand, GroupId, Layout, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { encodeUtf8, groupsOfPrefix } from '@kvorum/common';
import type { Coverage } from '@kvorum/common/internal';
import { splitsOf } from '@kvorum/common/internal';
import { hasLog } from '../../core/data-path/admission.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions } from '../../calls/key-value.ts';
import { buildInBackground } from '../indexes/background-builds.ts';
import type { BucketIndexes } from '../indexes/bucket-indexes.ts';
import { entriesOfValue } from './entry-moves.ts';
import { canCover, claimKeysOf, claimPut, coverageOf, entryExpiry, entryPut, ttlMsOf } from '../indexes/entry-steps.ts';
import { KeySource } from '../indexes/key-source.ts';
import { lastMarkRead } from '../indexes/unsettled-records.ts';
import { placeForWrite } from '../indexes/placed-index.ts';
import { readState } from '../indexes/registration.ts';
import type { Settled } from '../indexes/settled.ts';
import { settlerOf } from '../indexes/settler.ts';
import type { StoredIndex } from '../indexes/stored-index.ts';

const REJECTIONS_MAX = 2;

export class DirectPuts {
  readonly #context: ClientContext;
  readonly #indexes: BucketIndexes;
  readonly #prefix: Uint8Array;
  #rejections = 0;

  constructor(context: ClientContext, indexes: BucketIndexes) {
    this.#context = context;
    this.#indexes = indexes;
    this.#prefix = encodeUtf8(indexes.format.prefix);
  }

  /**
   * `write` is the only operation of a command, and `key` its record. Returns the operations that replace it, with the
   * checks that they need, or undefined if it needs a transaction.
   */
  async plan(key: string, write: TransactionOperation, options: CallOptions): Promise<AtomicCommand | undefined> {
    // The entries of a record that keeps its TTL need that TTL.
    if (write.type !== 'put' || write.expiry.type === 'keep') return undefined;
    const layout = this.#context.core.layout ?? (await this.#context.ready(options));
    const group = this.#onlyGroupIn(layout);
    if (group === undefined || !canCover(key)) return undefined;
    const indexes = await placeForWrite(this.#context, this.#indexes, options);
    if (indexes.all.some(({ placement }) => placement.since === undefined)) return undefined;
    if (
      this.#rejections >= REJECTIONS_MAX &&
      !(await KeySource.use(this.#context, options, (source) => this.#wouldPass(source, indexes, group)))
    )
      return undefined;

    const targets = await entriesOfValue(indexes, key, write.value);
    const expiry = entryExpiry(ttlMsOf(write.expiry));
    const splits = splitsOf(layout);
    const checks: TransactionCheck[] = [];
    const covers: Coverage[] = [];
    const entryPuts: TransactionOperation[] = [];
    for (const [index, entryKeys] of targets) {
      const known = index.isUnique && entryKeys.length > 0 ? settlerOf(this.#context, index).known : undefined;
      if (known?.isEmpty === false && (await hasRival(known, index, key, entryKeys))) return undefined;
      const coverage = coverageOf(index, entryKeys);
      const { marker, entries } = coverage;
      // A client that has not settled yet can rely on an index that has never had a mark.
      const { since } = index.placement;
      const state = known?.stateOf(group);
      const settled = known && (state !== undefined && state.since === since ? state.newestMark : 0);
      checks.push({ type: 'index', key: write.key, marker, since, settled, splits });
      covers.push(coverage);
      for (const entry of entries) {
        if (index.isUnique) checks.push({ type: 'absent-or-value', key: entry, value: encodeUtf8(key) });
        entryPuts.push(entryPut(entry, key, expiry, true));
      }
      for (const claimKey of index.isUnique ? entryKeys.flatMap((entryKey) => claimKeysOf(index, entryKey)) : []) {
        const claim = claimPut(claimKey, key);
        checks.push({ type: 'absent-or-value', key: claim.key, value: encodeUtf8(key) });
        entryPuts.push(claim);
      }
    }
    return { type: 'atomic', key: write.key, checks, operations: [{ ...write, covers }, ...entryPuts] };
  }

  noteVerdict(isRejected: boolean): void {
    this.#rejections = isRejected ? this.#rejections + 1 : 0;
  }

  #onlyGroupIn(layout: Layout): GroupId | undefined {
    const groups = groupsOfPrefix(layout, this.#prefix);
    return groups.length === 1 && hasLog(layout) ? groups[0] : undefined;
  }

  async #wouldPass(source: KeySource, { all }: BucketIndexes, group: GroupId): Promise<boolean> {
    const passes = async (index: StoredIndex): Promise<boolean> => {
      const state = await readState(source, index, group);
      if (state?.isVerified !== true || state.since !== index.placement.since) {
        buildInBackground(this.#context, index);
        return false;
      }
      if (!index.isUnique) return true;
      const settler = settlerOf(this.#context, index);
      settler.notice(index, group, state);
      return state.newestMark <= lastMarkRead(settler.known.stateOf(group), state);
    };
    return (await Promise.all(all.map(passes))).every(Boolean);
  }
}

/** Whether the client remembers another marked record that has one of these entries. */
async function hasRival(known: Settled, index: StoredIndex, key: string, entryKeys: string[]): Promise<boolean> {
  const candidates = await known.candidates(index, (entryKey) => entryKeys.includes(entryKey));
  return candidates.some((candidate) => candidate.key !== key);
}
