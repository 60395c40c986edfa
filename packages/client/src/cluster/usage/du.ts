/**
 * Implements `du`. Each group sums its keys by segment, in the order of the names, and this merges the pages as they
 * arrive.
 *
 * Invariant: memory holds two runs of pages per group and the largest entries, however many segments there are.
 */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { bytesToMapKey, defaultLimits, keysWith, KvorumError, mapKeyToBytes } from '@kvorum/common';
import type { GroupAddress, UsageAnswer, UsageQuery, UsageRow, Use } from '@kvorum/common/internal';
import {
  addUse,
  hiddenKinds,
  noUse,
  pagesIn,
  runFor,
  SEPARATOR_BYTES_MAX,
  SEPARATORS_MAX,
} from '@kvorum/common/internal';
import { checkInteger, rangeBytes } from '../../calls/options/arguments.ts';
import { unlessForeign } from '../../keys/reads/unless-foreign.ts';
import type { ClientContext } from '../../calls/context.ts';
import { layoutWithLog } from '../../calls/current-layout.ts';
import { textDecoder, unexpected } from '../../calls/boundary/results.ts';
import { indexSeparatorAfter } from '../../records/indexes/index-listing.ts';
import type { UsageOptions, UsageReport } from './usage.ts';
import { rangeOf } from '../../core/watch/key-selection.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { addressesOf, addressOf, addressOfKey, heirsAfter } from '../../core/routing/addresses.ts';
import { repeatAfterSplit } from '../../calls/across-splits.ts';

type Segments = Pick<UsageQuery, 'offset' | 'separators' | 'run'>;

/** A cursor over one range of one group. Names are map keys. */
interface Source {
  readonly address: GroupAddress;
  rest: KeyRange | undefined;
  /** The last names of its last two replies. */
  last: string;
  lastBefore: string;
}

const DATABASES = 16;
const LIMIT = { default: 100, max: 10_000 };
const HEADS_AT_ONCE = 8;
/** The segmentation that sums a range into one row: every key begins with the empty separator. */
const ONE_ROW: Segments = { offset: 0, separators: [new Uint8Array(0)] };

export async function du({ context, keyScope }: ClientScope, options: UsageOptions): Promise<UsageReport> {
  const { limit = LIMIT.default } = options;
  checkInteger('limit', limit, 1, LIMIT.max);
  const prefix = keyScope.keyPrefix(options.prefix ?? '').slice();
  const separators = [options.separator ?? ['/', ':']].flat().map((each) => rangeBytes(each, 'a separator').slice());
  checkInteger('the number of separators', separators.length, 1, SEPARATORS_MAX);
  for (const { length } of separators) checkInteger('the length of a separator', length, 1, SEPARATOR_BYTES_MAX);
  if (separators.length < SEPARATORS_MAX) separators.push(indexSeparatorAfter(prefix).slice());

  await layoutWithLog(context, 'du', options);
  const reader = new UsageReader(context, options);
  const prefixes = await reader.readablePrefixes(prefix);
  const total = noUse();
  const largest: (Use & { name: string; database: number })[] = [];
  const trim = () =>
    largest.sort((a, b) => b.bytes - a.bytes || a.database - b.database || (a.name < b.name ? -1 : 1)).splice(limit);
  let count = 0;
  for (let database = 0; database < DATABASES; database += 1) {
    const space = database === 0 ? '' : hiddenKinds.named + database.toString(DATABASES);
    const keyBytesMax = defaultLimits.keyBytesMax + space.length;
    const starts = prefixes.map((each) => mapKeyToBytes(space + each)).filter(({ length }) => length <= keyBytesMax);
    const namespaceBytes = keyScope.addedBytes === 0 ? 0 : space.length + keyScope.addedBytes;
    await reader.eachSegment(
      starts.map((bytes) => rangeOf({ type: 'prefix', bytes, namespaceBytes })),
      { offset: space.length + prefix.length, separators, run: runFor() },
      (name, use) => {
        addUse(total, use);
        count += 1;
        if (largest.push({ name: name.slice(space.length), database, keys: use.keys, bytes: use.bytes }) > 2 * limit)
          trim();
      },
    );
  }
  trim();
  const entries = largest.map((entry) => {
    const name = keyScope.localKey(mapKeyToBytes(entry.name));
    return { ...entry, name, nameText: textDecoder.decode(name) };
  });
  const others = {
    ...entries.reduce((rest, entry) => addUse(rest, entry, -1), { ...total }),
    entries: count - entries.length,
  };
  return { ...total, entries, others, isEstimate: reader.hasSeenWrites };
}

type Page = UsageAnswer & { readonly rest: KeyRange | undefined };

class UsageReader {
  hasSeenWrites = false;
  readonly #context: ClientContext;
  readonly #options: UsageOptions;
  readonly #revisions = new Map<GroupId, Version>();

  constructor(context: ClientContext, options: UsageOptions) {
    this.#context = context;
    this.#options = options;
  }

  /**
   * Returns the prefixes to count: `prefix` itself, or else those of the token that begin with it. None of them begins
   * with another.
   */
  async readablePrefixes(prefix: Uint8Array): Promise<string[]> {
    const asked = bytesToMapKey(prefix);
    const { allowed } = await repeatAfterSplit(() => this.#ask(addressOf(this.#layout, 1), keysWith(prefix), ONE_ROW));
    this.#revisions.clear();
    if (allowed.length === 0) return [asked];
    const within = [...new Set(allowed.map(bytesToMapKey))].filter((each) => each.startsWith(asked));
    if (within.length === 0)
      throw new KvorumError('forbidden', 'the prefix is outside the key prefixes of the token; omit it to see those');
    return within.filter((each) => !within.some((other) => other !== each && each.startsWith(other)));
  }

  /** Calls back once for each segment, when every group has passed it. */
  async eachSegment(
    ranges: readonly KeyRange[],
    segments: Segments,
    take: (name: string, use: Use) => void,
  ): Promise<void> {
    const sums = new Map<string, Use>();
    let open = ranges.flatMap((rest) =>
      addressesOf(this.#layout).map((address): Source => ({ address, rest, last: '', lastBefore: '' })),
    );
    const advance = async (source: Source): Promise<void> => {
      let page: Page;
      try {
        page = await this.#ask(source.address, source.rest as KeyRange, segments);
      } catch (error) {
        for (const address of heirsAfter(error, source.address)) open.push({ ...source, address });
        source.rest = undefined;
        return;
      }
      const { rows, rest } = page;
      await this.#addAttachments(rows);
      [source.rest, source.lastBefore] = [rest, source.last];
      for (const row of rows) {
        source.last = bytesToMapKey(row.name);
        sums.set(source.last, addUse(sums.get(source.last) ?? noUse(), row));
      }
    };
    for (let passed: string | undefined = ''; passed !== undefined;) {
      await Promise.all(open.filter(({ lastBefore }) => lastBefore <= (passed as string)).map(advance));
      open = open.filter(({ rest }) => rest !== undefined);
      [passed] = open.map(({ last }) => last).sort();
      for (const [name, use] of sums) if ((passed === undefined || name < passed) && sums.delete(name)) take(name, use);
    }
  }

  get #layout(): Layout {
    return this.#context.core.layout as Layout;
  }

  async #addAttachments(rows: readonly UsageRow[]): Promise<void> {
    const links = rows.flatMap((row) => row.heads.map((head) => ({ row, head })));
    const add = async ({ row, head }: (typeof links)[number]): Promise<void> => {
      for (let range: KeyRange | undefined = keysWith(head); range !== undefined;) {
        const rest: KeyRange = range;
        const ask = () => this.#ask(addressOfKey(this.#layout, head), rest, ONE_ROW);
        const page = await unlessForeign(repeatAfterSplit(ask));
        if (page === undefined) return;
        for (const use of page.rows) addUse(row, use);
        range = page.rest;
      }
    };
    while (links.length > 0) await Promise.all(links.splice(0, HEADS_AT_ONCE).map(add));
  }

  async #ask(address: GroupAddress, { start, end }: KeyRange, segments: Segments): Promise<Page> {
    const { reply, group } = await this.#context.submit(
      { type: 'usage', key: start, end, ...segments },
      this.#options,
      undefined,
      address,
    );
    if (reply.type !== 'usage') throw unexpected(reply);
    const pages = pagesIn(reply);
    for (const { served } of pages) {
      this.hasSeenWrites ||= served.revision !== (this.#revisions.get(group) ?? served.revision);
      this.#revisions.set(group, served.revision);
    }
    const next = pages.at(-1)?.next;
    return { ...reply, rows: pages.flatMap(({ rows }) => rows), rest: next && { start: next, end } };
  }
}
