/**
 * Scans an index: merges its entries with the candidates, reads the records, and yields those that still have their
 * positions.
 *
 * State: the keys that a scan has yielded. Invariant: it yields no record twice, also across the calls that cursors
 * connect, unless the record's values change between those calls.
 */
import type { IndexEntry } from '@kvorum/common/internal';
import type { BucketResult } from '../buckets/buckets.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { timeSlice } from '../../calls/boundary/time-slices.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { GetManyOptions } from '../../calls/key-value.ts';
import { keyRange } from '../../calls/options/arguments.ts';
import type { Batch } from '../../keys/reads/batch.ts';
import { itemsOf } from '../../keys/reads/batch.ts';
import type { AskForPage } from '../../keys/reads/scan.ts';
import { scanBatches } from '../../keys/reads/scan.ts';
import { hasAbsentPart, HEAD_LENGTH, HIGHEST, parseValue } from './index-encoding.ts';
import type { Span } from './index-range.ts';
import { includes, intersection, rankOf, spanAfter } from './index-range.ts';
import { warnOfDuplicate } from './index-warnings.ts';
import type { Lead } from './lead.ts';
import { leadOf } from './lead.ts';
import { LookUp } from './look-up.ts';
import { placeForLookUp } from './placed-index.ts';
import type { StoredIndex } from './stored-index.ts';
import { Partition } from '../../partitions/partition.ts';
import { resumeAfterSplit } from '../../partitions/walk.ts';

/** The most records that a scan reads at once. */
const READS_AT_ONCE = 64;

export interface IndexScan {
  readonly span: Span;
  /** The scan resumes after this cursor. */
  readonly cursor?: unknown;
  readonly reverse?: boolean;
  /** How many matches the consumer is likely to take. */
  readonly likelyMatches?: number;
  /** Whether a match needs no `record`. The scan then trusts the entry lists. */
  readonly isCount?: boolean;
  /** Whether a record is a match at each of its positions, instead of only at the first. */
  readonly repeatsRecords?: boolean;
}

export interface Match<Output> {
  readonly key: string;
  /** The position, which the record's key follows only if duplicates share the position. */
  readonly cursor: string;
  /** An invalid record stands at the position of its entry, or of its decoded value. Undefined only in a count. */
  readonly record: BucketResult<Output> | InvalidValueError | undefined;
}

interface Ranked<Output> extends Omit<Match<Output>, 'cursor'> {
  readonly position: string;
  readonly rank: string;
}

/** Like `scanIndexInBatches`, one match at a time. */
export function scanIndex<Output>(
  context: ClientContext,
  index: StoredIndex<Output>,
  scan: IndexScan,
  options: GetManyOptions,
): AsyncGenerator<Match<Output>, void, undefined> {
  return itemsOf(scanIndexInBatches(context, index, scan, options), (match) => match);
}

/** A look-up knows the marks of its own groups only, so after a split a new one continues behind the last match. */
export function scanIndexInBatches<Output>(
  context: ClientContext,
  declared: StoredIndex<Output>,
  scan: IndexScan,
  options: GetManyOptions,
): AsyncGenerator<Batch<Match<Output>>, void, undefined> {
  const yielded = new Set<string>();
  let { cursor } = scan;
  return resumeAfterSplit(async function* () {
    const span = intersection(scan.span, spanAfter(declared, cursor, scan.reverse === true));
    const index = await placeForLookUp(context, declared, options);
    const positions = positionsIn(index, span);
    const wants = (_: string, position: string): boolean => includes(positions, position);
    const lookUp = await LookUp.open(context, index, { wants, order: scan }, options);
    const keepAlive = (): void => lookUp.source.keepAlive();
    try {
      if (span.from >= span.to) return;
      for await (const leads of batchesOf(index, leadsIn(lookUp, positions, scan), scan.likelyMatches)) {
        await timeSlice();
        lookUp.reportMissingEntries(leads);
        // A record with many values has as many leads, and each confirmation computes all of its positions.
        const open = leads.filter(({ key }) => !yielded.has(key));
        const items: Match<Output>[] = [];
        for (const match of await matchesOf(lookUp, open, scan, span)) {
          if (yielded.has(match.key)) continue;
          if (scan.repeatsRecords !== true) yielded.add(match.key);
          // The entry of an invalid record may not tell its exact position.
          if (!(match.record instanceof InvalidValueError)) ({ cursor } = match);
          items.push(match);
        }
        keepAlive();
        yield { items, keepAlive };
      }
    } finally {
      lookUp.close();
    }
  });
}

/** A span of a unique index may begin among the duplicates of one position. */
function positionsIn({ isUnique }: StoredIndex, { from, to }: Span): Span {
  return { from: isUnique && !hasAbsentPart(from) ? from.slice(0, parseValue(from).end) : from, to };
}

/** Yields the entries and the candidates that may be in the span, in the order of their heads. */
async function* leadsIn(
  lookUp: LookUp<unknown>,
  { from, to }: Span,
  { reverse = false, likelyMatches = Infinity, isCount = false }: IndexScan,
): AsyncGenerator<Lead[], void, undefined> {
  const { index } = lookUp;
  const partitions = Partition.all(lookUp.source.layout, lookUp.groups);
  const range = keyRange({
    from: index.marker + from.slice(0, HEAD_LENGTH),
    to: index.marker + (to.length > HEAD_LENGTH ? to.slice(0, HEAD_LENGTH) + HIGHEST : to),
  });
  const ask: AskForPage<IndexEntry> = ({ group }, query) => lookUp.page(group, query, isCount ? 'listed' : 'records');
  // A read that is in flight while the look-up catches up could miss marks.
  let hasCaughtUp = false;
  const readAhead = { clock: lookUp.source.context.clock, isAllowed: () => hasCaughtUp };
  // The scan may meet the entry of its cursor, and a batch ends only when the lead after it is known.
  const wanted = { range, reverse, limit: Infinity, likelyKeys: likelyMatches + 2, readAhead };
  const start = () => scanBatches(partitions, ask, wanted, 'values');
  let entries = start();
  let next = await entries.next();
  const isFirstValid = await lookUp.catchUp();
  hasCaughtUp = true;
  if (!isFirstValid) {
    entries = start();
    next = await entries.next();
  }
  const order = (a: Lead, b: Lead): number => compare(headOf(index, a), headOf(index, b), reverse);
  /** The next one is the last. */
  let candidates: Lead[] = [];
  let previous: Lead | undefined;
  const takeCandidates = (): void => {
    const found = lookUp.takeCandidates();
    if (found.length > 0) candidates = [...candidates, ...found].sort((a, b) => order(b, a));
  };
  for (; ; next = await entries.next()) {
    takeCandidates();
    const leads: Lead[] = [];
    // The last candidates come before `undefined`, which stands for the end of the entries.
    const run = next.done === true ? [undefined] : next.value.map((entry) => leadOf(index, entry));
    for (const lead of run) {
      while (candidates.length > 0 && (lead === undefined || order(candidates.at(-1) as Lead, lead) <= 0)) {
        const candidate = candidates.pop() as Lead;
        // A record that has only now come to a position behind the scan did not have it throughout.
        if (previous === undefined || order(previous, candidate) <= 0) leads.push(candidate);
        if (!lookUp.hasMoreAfter(candidate)) continue;
        yield leads.splice(0);
        await lookUp.scanAfter(candidate);
        takeCandidates();
      }
      if (lead !== undefined) leads.push(lead);
    }
    previous = leads.at(-1) ?? previous;
    yield leads;
    if (next.done === true) return;
  }
}

/** Leads with the same head are in no order, so they share a batch. */
async function* batchesOf(
  index: StoredIndex,
  runs: AsyncIterable<readonly Lead[]>,
  firstSize = Infinity,
): AsyncGenerator<Lead[], void, undefined> {
  let batch: Lead[] = [];
  let size = Math.min(firstSize, READS_AT_ONCE);
  for await (const leads of runs)
    for (const lead of leads) {
      if (batch.length >= size && headOf(index, lead) !== headOf(index, batch.at(-1) as Lead)) {
        yield batch;
        batch = [];
        size = READS_AT_ONCE;
      }
      batch.push(lead);
    }
  yield batch;
}

/** Returns the matches of a batch within `span`, in order. */
async function matchesOf<Output>(
  lookUp: LookUp<Output>,
  leads: readonly Lead[],
  scan: IndexScan,
  span: Span,
): Promise<Match<Output>[]> {
  const byRank = new Map<string, Ranked<Output>>();
  for (let start = 0; start < leads.length; start += READS_AT_ONCE) {
    const confirming: Promise<Ranked<Output> | undefined>[] = [];
    for (const lead of leads.slice(start, start + READS_AT_ONCE)) {
      const listed = scan.isCount === true ? asListed(lookUp.index, lead) : undefined;
      if (listed === undefined) confirming.push(confirm(lookUp, lead, scan, span));
      else byRank.set(listed.rank, listed);
    }
    for (const ranked of await Promise.all(confirming)) {
      if (ranked === undefined) continue;
      // An overwritten entry may name an invalid record, which must not displace the record that has the position.
      if (!(ranked.record instanceof InvalidValueError && byRank.has(ranked.rank))) byRank.set(ranked.rank, ranked);
    }
  }
  const sorted = [...byRank.values()].sort((a, b) => compare(a.rank, b.rank, scan.reverse === true));
  const matches: Match<Output>[] = [];
  for (const [at, { key, position, rank, record }] of sorted.entries()) {
    const rival = lookUp.index.isUnique
      ? [sorted[at - 1], sorted[at + 1]].find((other) => other?.position === position)
      : undefined;
    if (rival !== undefined) warnOfDuplicate(lookUp.source.context, lookUp.index, key, rival.key);
    // The entry of an invalid record does not tell the rest of a long position.
    const isInSpan = includes(span, rank) || (record instanceof InvalidValueError && position.length > HEAD_LENGTH);
    if (isInSpan) matches.push({ key, cursor: rival === undefined ? position : rank, record });
  }
  return matches;
}

/** Returns undefined unless the record lists the entry, and the entry's key has the whole position. */
function asListed(index: StoredIndex, { key, entryKey, entry }: Lead): Ranked<never> | undefined {
  const position = entryKey.slice(index.marker.length);
  if (entry?.isListed !== true || position.length > HEAD_LENGTH) return undefined;
  return { key, position, rank: rankOf(index, position, key), record: undefined };
}

/** Returns undefined if the lead is stale, or if a call before the cursor has returned its record. */
async function confirm<Output>(
  lookUp: LookUp<Output>,
  lead: Lead,
  scan: IndexScan,
  span: Span,
): Promise<Ranked<Output> | undefined> {
  const { index } = lookUp;
  const { key, entryKey } = lead;
  const at = (position: string, record: Ranked<Output>['record']) => ({
    key,
    position,
    rank: rankOf(index, position, key),
    record,
  });
  const stored = await lookUp.recordOf(lead);
  const located = await lookUp.locate(lead, stored);
  if (located instanceof InvalidValueError) return at(entryKey.slice(index.marker.length), located);
  if (located === undefined || stored === undefined) return undefined;
  const isBeforeCursor = (position: string): boolean => {
    const rank = rankOf(index, position, key);
    return includes(scan.span, rank) && !includes(span, rank);
  };
  if (index.isMultiValued && [...located.positions.values()].some(isBeforeCursor)) return undefined;
  const { value, version } = located.record;
  return at(located.positions.get(entryKey) as string, { key, value, version, served: stored.served });
}

/** The part of an entry's key that is in the order of the positions. */
function headOf({ marker }: StoredIndex, { entryKey }: Lead): string {
  return entryKey.slice(0, marker.length + HEAD_LENGTH);
}

function compare(a: string, b: string, reverse: boolean): number {
  return a === b ? 0 : a < b === reverse ? 1 : -1;
}
