/**
 * SCAN. It reads a run of pages at once, and stores where each of them ends with one write. A cursor names a run and
 * one of those ends.
 *
 * 1. The node keeps the pages for a moment, for the same caller and options. Before it returns one, it checks
 *    which of its keys still exist.
 * 2. Later, or at another node, a page is read again, and is cut at a stored end.
 * 3. A page that reaches no stored end begins a new run.
 *
 * Invariants: each key of a reply existed at some moment after its SCAN arrived; a run's id is a digest of its pages,
 * so a kept page has the names of one that was read during the scan that asks for it.
 */
import { storedValueOf, transactionPartsOf } from '@kvorum/client/internal';
import type { ScanResult } from '@kvorum/client';
import type { Arguments } from '../commands/command.ts';
import type { ScanOptions } from '../commands/scan-options.ts';
import { INVALID_CURSOR, parseCursor, parseScanOptions } from '../commands/scan-options.ts';
import { cursorOf, placeInRun, RUN_PAGES_MAX, runIdOf } from '../data/cursor.ts';
import { encodeItems, parseItems } from '../data/items.ts';
import { storedTypeOf } from '../data/value.ts';
import type { Hold } from '../execution/transaction/read-budget.ts';
import { listedPrefix } from '../execution/transaction/store.ts';
import { ARGUMENT_BYTES, KEY_BYTES_MAX, LISTING_BYTES } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { fail, fromBytes, toBytes } from '../resp/reply.ts';
import type { Cursors, KeptPage, ScanPage } from '../services/cursors.ts';
import type { SessionContext } from './session-context.ts';

const PAGE_KEYS_MAX = 10_000;
/** The number of keys in a run, which ends with the page that reaches it. */
const RUN_KEYS = 2000;
/** The default COUNT of a scan that goes on. Each page costs a round trip, and a read of its partitions. */
const LATER_COUNT = 250;

interface Scan extends ScanOptions {
  readonly session: SessionContext;
  /** The prefix of the database. */
  readonly prefix: string;
  readonly hold: Hold;
  /** The caller and the options. */
  readonly scope: string;
}

interface Run {
  /** The cursor of the first end. Those of the others count up from it. */
  readonly id: number;
  readonly ends: readonly string[];
  readonly stored: string;
}

export async function scanKeys(
  session: SessionContext,
  prefix: string,
  [given, ...words]: Arguments,
  hold: Hold,
): Promise<Reply> {
  const { cursors } = session.shared.services;
  const cursor = parseCursor(given);
  const options = parseScanOptions(words, true, cursor === 0 ? undefined : LATER_COUNT);
  const count = Math.min(options.count, PAGE_KEYS_MAX);
  const scan = { ...options, count, session, prefix, hold, scope: encodeItems([session.callerId, prefix, ...words]) };
  if (cursor === 0) return beginRun(scan, undefined);
  const run = await findRun(cursors, prefix, cursor);
  const after = run.ends[cursor - run.id] ?? fail(INVALID_CURSOR);
  const page = (await checkKeptPage(scan, cursor)) ?? (await readAgain(scan, run, after));
  return page === undefined ? beginRun(scan, after) : replyWith(cursors, run, page);
}

async function findRun(cursors: Cursors, prefix: string, cursor: number): Promise<Run> {
  const place = placeInRun(cursor);
  const id = cursor - (place ?? 0);
  const stored = (await cursors.find(String(id))) ?? fail(INVALID_CURSOR);
  if (place === undefined)
    return cursorOf(prefix, stored) === String(id) ? runOfOne(prefix, stored) : fail(INVALID_CURSOR);
  const ends = parseItems(stored) ?? [];
  return ends.shift() === prefix ? { id, ends, stored } : fail(INVALID_CURSOR);
}

/** Returns a run with a single end. */
function runOfOne(prefix: string, end: string): Run {
  return { id: Number(cursorOf(prefix, end)), ends: [end], stored: end };
}

async function beginRun(scan: Scan, after: string | undefined): Promise<Reply> {
  const { prefix, scope, count } = scan;
  const { cursors } = scan.session.shared.services;
  const pages = await readPages(scan, after, Math.min(RUN_PAGES_MAX, Math.ceil(RUN_KEYS / count)));
  const [first, ...later] = pages as [KeptPage, ...KeptPage[]];
  if (first.end === undefined) return ['0', first.names];
  if (later.length === 0) return replyWith(cursors, runOfOne(prefix, first.end), first);
  const id = runIdOf(scope, JSON.stringify(pages, ['names', 'end']));
  const ends = pages.flatMap(({ end }) => end ?? []);
  later.forEach((page, place) => cursors.pages.set(scope + (id + place), page));
  return replyWith(cursors, { id, ends, stored: encodeItems([prefix, ...ends]) }, first);
}

/** Returns a kept page without the keys that are gone (rule 1), or undefined if the page must be read again. */
async function checkKeptPage(scan: Scan, cursor: number): Promise<ScanPage | undefined> {
  const { session, prefix, scope, type, count, hold } = scan;
  const page = session.shared.services.cursors.pages.get(scope + cursor);
  if (page === undefined || page.names.length === 0) return page;
  hold(Math.min(count * KEY_BYTES_MAX, LISTING_BYTES));
  const versions = await transactionPartsOf(session.client).versions(page.names.map((name) => toBytes(prefix + name)));
  // A key that was written since may have another type.
  const hasChanged = versions.some((version, at) => version !== undefined && version !== page.versions[at]);
  if (type !== undefined && hasChanged) return undefined;
  return { ...page, names: page.names.filter((_, at) => versions[at] !== undefined) };
}

/** Reads a page again, and cuts it at a stored end (rule 2). Returns undefined if it reaches none. */
async function readAgain(scan: Scan, { ends }: Run, after: string): Promise<ScanPage | undefined> {
  if (after === ends.at(-1)) return undefined;
  const [{ names, end: reached }] = (await readPages(scan, after, 1)) as [KeptPage];
  if (reached === undefined) return { names };
  const end = ends.findLast((each) => each <= reached) as string;
  return end === after ? undefined : { names: names.filter((name) => name <= end), end };
}

/**
 * Saves the run, and returns the page's reply. Saving the run again writes only if the new cursor might not last its
 * hour.
 */
async function replyWith(cursors: Cursors, { id, ends, stored }: Run, { names, end }: ScanPage): Promise<Reply> {
  if (end === undefined) return ['0', names];
  await cursors.save([[String(id), stored]]);
  return [String(id + ends.indexOf(end)), names];
}

/** Reads up to `pagesMax` pages, and at least one. */
async function readPages(scan: Scan, after: string | undefined, pagesMax: number): Promise<KeptPage[]> {
  const { session, prefix, glob, type, count, hold } = scan;
  const limit = count * pagesMax;
  const listed = listedPrefix(session.database, glob);
  const options = { prefix: listed, limit, cursor: after && toBytes(prefix + after) };
  const pages: KeptPage[] = [];
  const names: string[] = [];
  const versions: number[] = [];
  let [seen, nameBytes, valueBytes] = [0, 0, 0];
  hold(type === undefined ? Math.min(limit * KEY_BYTES_MAX, LISTING_BYTES) : LISTING_BYTES);
  for await (const entry of type === undefined ? session.client.keys(options) : session.client.scan(options)) {
    const name = fromBytes(entry.key).slice(prefix.length);
    const value = 'value' in entry ? fromBytes(storedValueOf(entry as ScanResult)) : '';
    [seen, valueBytes] = [seen + 1, valueBytes + value.length];
    if ((type === undefined || storedTypeOf(value) === type) && glob.matches(name)) {
      names.push(name);
      versions.push(entry.version);
      nameBytes += ARGUMENT_BYTES + name.length;
    }
    if (seen % count !== 0 && nameBytes < LISTING_BYTES) continue;
    pages.push({ names: names.splice(0), versions: versions.splice(0), end: name });
    if (seen === limit || nameBytes + valueBytes >= LISTING_BYTES) return pages;
  }
  return [...pages, { names, versions }];
}
