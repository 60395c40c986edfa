/**
 * What one call collects from a scan of a bucket's records, in place of the entries of an index that is not ready.
 *
 * State: the leads that it has found. Invariant: a search in order holds at most twice its `leadsMax`, and ends with
 * the first leads after `after`. Its caller gets the rest from further searches.
 */
import type { Found } from './key-source.ts';
import type { Lead } from './lead.ts';
import type { Positions, StoredIndex } from './stored-index.ts';
import type { Wants } from './unsettled-records.ts';

/** The most leads that one scan finds for a range. */
const LEADS_MAX = 50_000;
/** The leads that the first scan finds beyond the likely matches, because some are stale or get filtered out. */
const SPARE_LEADS = 1000;

/** What a look-up asks for. */
export interface Wanted {
  readonly wants: Wants;
  /** How the caller reads a range. Undefined for unique values, which need all of their few holders at once. */
  readonly order?: { readonly reverse?: boolean; readonly likelyMatches?: number } | undefined;
}

export class RecordSearch {
  readonly index: StoredIndex;
  readonly #wanted: Wanted;
  readonly #after: Lead | undefined;
  readonly #leadsMax: number;
  readonly #leads: Lead[] = [];
  /** The last lead that is kept, once a later one has been left out. */
  #last: Lead | undefined;

  constructor(index: StoredIndex, wanted: Wanted, after?: Lead) {
    this.index = index;
    this.#wanted = wanted;
    this.#after = after;
    const likelyMatches = after === undefined ? (wanted.order?.likelyMatches ?? Infinity) : Infinity;
    this.#leadsMax = wanted.order === undefined ? Infinity : Math.min(likelyMatches + SPARE_LEADS, LEADS_MAX);
  }

  /** Whether the search must also find a value that moves from one record to another during the scan. */
  get isForUniqueValues(): boolean {
    return this.#wanted.order === undefined;
  }

  /** Forgets what a scan that has failed has shown. */
  restart(): void {
    this.#leads.length = 0;
    this.#last = undefined;
  }

  consider(key: string, positions: Positions, stored: Found): void {
    for (const [entryKey, position] of positions) {
      if (!this.#wanted.wants(entryKey, position)) continue;
      const lead = { entryKey, key, seen: this.isForUniqueValues ? stored : undefined };
      if (this.#after !== undefined && this.#compare(lead, this.#after) <= 0) continue;
      if (this.#last !== undefined && this.#compare(lead, this.#last) > 0) continue;
      this.#leads.push(lead);
      if (this.#leads.length >= 2 * this.#leadsMax) this.#trim();
    }
  }

  /** `continuesAfter` is the last of the leads, if further ones have been left out. */
  finish(): { readonly leads: readonly Lead[]; readonly continuesAfter: Lead | undefined } {
    this.#trim();
    return { leads: this.#leads, continuesAfter: this.#last };
  }

  #trim(): void {
    if (this.#leads.length <= this.#leadsMax) return;
    this.#leads.sort((a, b) => this.#compare(a, b));
    this.#leads.length = this.#leadsMax;
    this.#last = this.#leads.at(-1);
  }

  /** The duplicates of a unique value have the same entry, so their keys decide. */
  #compare(a: Lead, b: Lead): number {
    const [first, second] = a.entryKey === b.entryKey ? [a.key, b.key] : [a.entryKey, b.entryKey];
    if (first === second) return 0;
    const ascending = first < second ? -1 : 1;
    return this.#wanted.order?.reverse === true ? -ascending : ascending;
  }
}
