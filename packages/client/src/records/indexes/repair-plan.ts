/**
 * Plans the transaction that makes one index match one record, by the invariants of bucket-indexes.ts.
 *
 * State: the steps of the plan. Invariant: they check every read and every guess on which a write or the outcome
 * depends.
 */
import type { TransactionCheck, TransactionOperation, Versioned } from '@kvorum/common';
import { encodeUtf8, equalBytes } from '@kvorum/common';
import type { IndexMark } from '@kvorum/common/internal';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { keyBytes } from '../../calls/options/arguments.ts';
import type { RepairPlan } from './commit-plans.ts';
import { readStored, unchanged } from './commit-plans.ts';
import { suitsRecord } from './entry-lifetime.ts';
import { entryExpiry, entryPut } from './entry-steps.ts';
import { IndexKeys } from './index-keys.ts';
import type { KeySource } from './key-source.ts';
import type { StoredIndex } from './stored-index.ts';

/** A record whose entries in one index may be wrong. */
export interface Repair {
  readonly index: StoredIndex;
  /** The key within the bucket. */
  readonly key: string;
  /** The record as the caller has read it; undefined if it is absent. */
  readonly stored: Versioned | undefined;
  /** The marks that the repair removes. It removes the record's own mark in any case. */
  readonly marks?: readonly IndexMark[] | undefined;
}

/** What the caller knows from its scans. It saves the reads of single keys. */
export interface RepairHints {
  /** Whether a record or an entry may have a TTL. */
  readonly hasTtls: boolean;
  /** Whether every record has been covered or marked, so that only a wrong entry needs a repair. */
  readonly areListsComplete: boolean;
  /** Guesses whether the entry is absent. It otherwise is taken to name the record. A wrong guess costs an attempt. */
  readonly seemsAbsent?: ((entryKey: string, key: string) => boolean) | undefined;
}

export type RepairOutcome =
  /** With a `rival`, the record is a duplicate. It has got its other entries, and is marked. */
  | { readonly type: 'repaired'; readonly written: number; readonly rival: string | undefined }
  | { readonly type: 'changed' }
  | { readonly type: 'invalid' };

export class RepairPlanner {
  readonly #source: KeySource;
  readonly #repair: Repair;
  readonly #hints: RepairHints;
  readonly #fullKey: string;
  readonly #holder: Uint8Array;
  readonly #checks: TransactionCheck[] = [];

  constructor(source: KeySource, repair: Repair, hints: RepairHints) {
    this.#source = source;
    this.#repair = repair;
    this.#hints = hints;
    this.#fullKey = repair.index.format.prefix + repair.key;
    this.#holder = encodeUtf8(repair.key);
  }

  /** A later attempt reads the record again, and guesses nothing. */
  async plan(isFirstAttempt: boolean): Promise<RepairPlan<RepairOutcome>> {
    const { index, key, stored } = this.#repair;
    if (!isFirstAttempt && (await readStored(this.#source, this.#fullKey))?.version !== stored?.version)
      return this.#planOfChanged();
    const located = await index.locate(key, stored);
    if (located instanceof InvalidValueError) return this.#planOfInvalid();
    this.#checks.push(unchanged(this.#fullKey, stored));

    const entryKeys = [...(located?.positions.keys() ?? [])];
    const recordTtlMs =
      this.#hints.hasTtls && entryKeys.length > 0 ? await this.#source.ownTtlMsOf(this.#fullKey) : undefined;
    const held: string[] = [];
    const missing: string[] = [];
    let rival: string | undefined;
    for (const entryKey of entryKeys) {
      const state = await this.#stateOf(entryKey, isFirstAttempt);
      if (typeof state === 'object') {
        rival ??= state.rival;
        continue;
      }
      held.push(entryKey);
      const isRight = state === 'own' && (!this.#hints.hasTtls || (await this.#hasSuitableTtl(entryKey, recordTtlMs)));
      if (!isRight) missing.push(entryKey);
    }

    const outcome = { type: 'repaired', written: missing.length, rival } as const;
    if (missing.length === 0 && rival === undefined && this.#hints.areListsComplete) return withoutSteps(outcome);
    const operations = [...(await this.#puts(missing, recordTtlMs)), ...this.#coverSteps(held, rival !== undefined)];
    return { checks: this.#checks, operations, outcome };
  }

  /** The write may have kept the entries that were to be repaired. It has renewed a mark, but has set none. */
  #planOfChanged(): RepairPlan<RepairOutcome> {
    const outcome = { type: 'changed' } as const;
    return this.#repair.marks === undefined ? this.#marking(outcome) : withoutSteps(outcome);
  }

  #marking(outcome: RepairOutcome): RepairPlan<RepairOutcome> {
    const mark = { type: 'mark', key: keyBytes(this.#fullKey), marker: keyBytes(this.#repair.index.marker) } as const;
    return { checks: [], operations: [mark], outcome };
  }

  /** Another schema may accept the record, so its entries stay. A mark leaves it to a client with that schema. */
  #planOfInvalid(): RepairPlan<RepairOutcome> {
    const outcome = { type: 'invalid' } as const;
    const needsMark = this.#repair.marks === undefined && !this.#hints.areListsComplete;
    return needsMark ? this.#marking(outcome) : withoutSteps(outcome);
  }

  /** An entry is `free` if it is absent or stale. A `rival` is another record that holds it rightly. */
  async #stateOf(entryKey: string, mayGuess: boolean): Promise<'own' | 'free' | { rival: string }> {
    const { index, key } = this.#repair;
    const seemsAbsent = mayGuess ? this.#hints.seemsAbsent?.(entryKey, key) : undefined;
    // No other record can hold such an entry rightly. A wrong guess only writes it again, which a first build may do.
    if (seemsAbsent === true && !index.isUnique && !this.#hints.areListsComplete) return 'free';
    const guessed = seemsAbsent === true ? undefined : this.#holder;
    const holder = seemsAbsent === undefined ? (await readStored(this.#source, entryKey))?.value : guessed;
    if (holder === undefined) {
      this.#checks.push(unchanged(entryKey, undefined));
      return 'free';
    }
    const hasHolder = { type: 'value', key: keyBytes(entryKey), value: holder } as const;
    if (equalBytes(holder, this.#holder)) {
      this.#checks.push(hasHolder);
      return 'own';
    }
    const other = index.holderIn(holder);
    const otherKey = index.format.prefix + other;
    const record = await readStored(this.#source, otherKey);
    // Both records had the value at this read, so a rival needs no check.
    if (index.isUnique && (await index.belongsTo(entryKey, other, record))) return { rival: other };
    this.#checks.push(hasHolder, unchanged(otherKey, record));
    return 'free';
  }

  async #puts(entryKeys: readonly string[], recordTtlMs: number | undefined): Promise<TransactionOperation[]> {
    // An entry without a TTL cannot expire too early, so only a TTL needs the check.
    const needsCheck = entryKeys.length > 0 && recordTtlMs !== undefined;
    const expiry = entryExpiry(needsCheck ? await this.#readCheckedTtlMs() : undefined);
    return entryKeys.map((entryKey) => entryPut(keyBytes(entryKey), this.#repair.key, expiry, true));
  }

  /** Sets the entry list, and removes the marks. An entry that has left a mark, and is not listed, is stale. */
  #coverSteps(entryKeys: readonly string[], isDuplicate: boolean): TransactionOperation[] {
    const { index, marks = [] } = this.#repair;
    const marker = keyBytes(index.marker);
    const entries = entryKeys.map((entryKey) => keyBytes(entryKey));
    const isPartial = isDuplicate || undefined;
    const steps: TransactionOperation[] = [{ type: 'cover', key: keyBytes(this.#fullKey), marker, entries, isPartial }];
    for (const { changedKey, record, sequence } of marks) {
      if (equalBytes(changedKey, record)) continue;
      if (!entries.some((entry) => equalBytes(entry, changedKey)))
        steps.push({ type: 'delete-entry', key: changedKey, holder: this.#holder });
      steps.push({ type: 'unmark', key: changedKey, marker, record, sequence });
    }
    return steps;
  }

  async #hasSuitableTtl(entryKey: string, recordTtlMs: number | undefined): Promise<boolean> {
    const lifetime = await this.#source.lifetimeOf(entryKey);
    return lifetime !== undefined && suitsRecord(lifetime.expiresInMs, recordTtlMs);
  }

  /** Reads the stamp first, so that the commit fails if `touch` or `persist` changes the TTL. */
  async #readCheckedTtlMs(): Promise<number | undefined> {
    const stamp = new IndexKeys(this.#repair.index.format.prefix).stamp(this.#source.layout, this.#fullKey);
    this.#checks.push(unchanged(stamp, await readStored(this.#source, stamp)));
    return this.#source.ownTtlMsOf(this.#fullKey);
  }
}

function withoutSteps(outcome: RepairOutcome): RepairPlan<RepairOutcome> {
  return { checks: [], operations: [], outcome };
}
