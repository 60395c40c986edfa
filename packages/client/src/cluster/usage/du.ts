/**
 * Implements `du`. Each group sums its keys by segment, in the order of the names, and this merges the pages as they
 * arrive.
 *
 * Invariant: the client keeps two runs of pages per group and the largest entries, however many segments there are.
 */
import type { GroupId, KeyRange, Layout, Version } from '@kvorum/common';
import { bytesToMapKey, defaultLimits, keysWith, KvorumError, mapKeyToBytes } from '@kvorum/common';
import type { UsageAnswer, UsageQuery, UsageRow, Use } from '@kvorum/common/internal';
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
import { textDecoder } from '../../calls/boundary/results.ts';
import { indexSeparatorAfter } from '../../records/indexes/index-listing.ts';
import type { UsageOptions, UsageReport } from './usage.ts';
import { rangeOf } from '../../core/watch/key-selection.ts';
import type { ClientScope } from '../../calls/client-scope.ts';
import { Partition } from '../../partitions/partition.ts';
import { inHeirs, inPartition, pagesFrom } from '../../partitions/walk.ts';

type Segments = Pick<UsageQuery, 'offset' | 'separators' | 'run'>;

/** A cursor over one range of one partition. Names are map keys. */
interface Cursor {
  readonly partition: Partition;
  readonly rest: KeyRange;
  /** The last names of its last two replies. */
  readonly last: string;
  readonly lastBefore: string;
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
    const { allowed } = await this.#sumIn(1, keysWith(prefix));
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
    const partitions = Partition.all(this.#context.core.layout as Layout);
    let open = ranges.flatMap((rest) => partitions.map((partition) => ({ partition, rest, last: '', lastBefore: '' })));
    const advance = async (partition: Partition, { rest, last: lastBefore }: Cursor): Promise<Cursor[]> => {
      const { rows, next } = await this.#ask(partition, rest, segments);
      await this.#addAttachments(rows);
      let last = lastBefore;
      for (const row of rows) {
        last = bytesToMapKey(row.name);
        sums.set(last, addUse(sums.get(last) ?? noUse(), row));
      }
      return next === undefined ? [] : [{ partition, rest: { ...rest, start: next }, last, lastBefore }];
    };
    for (let passed: string | undefined = ''; passed !== undefined;) {
      const advancing = open.map(async (cursor) =>
        cursor.lastBefore > (passed as string) ? cursor : inHeirs(cursor.partition, (heir) => advance(heir, cursor)),
      );
      open = (await Promise.all(advancing)).flat(2);
      [passed] = open.map(({ last }) => last).sort();
      for (const [name, use] of sums) if ((passed === undefined || name < passed) && sums.delete(name)) take(name, use);
    }
  }

  async #addAttachments(rows: readonly UsageRow[]): Promise<void> {
    const links = rows.flatMap((row) => row.heads.map((head) => ({ row, head })));
    const add = async ({ row, head }: (typeof links)[number]): Promise<void> => {
      const { end } = keysWith(head);
      const read = async (start: Uint8Array): Promise<Partial<UsageAnswer>> =>
        (await unlessForeign(this.#sumIn(head, { start, end }))) ?? {};
      for await (const page of pagesFrom(head, read)) for (const use of page.rows ?? []) addUse(row, use);
    };
    while (links.length > 0) await Promise.all(links.splice(0, HEADS_AT_ONCE).map(add));
  }

  #sumIn(groupOrKey: GroupId | Uint8Array, range: KeyRange): Promise<UsageAnswer> {
    return inPartition(this.#context, groupOrKey, this.#options, (partition) => this.#ask(partition, range, ONE_ROW));
  }

  async #ask(partition: Partition, { start: key, end }: KeyRange, segments: Segments): Promise<UsageAnswer> {
    const { group } = partition;
    const reply = await partition.ask(this.#context, { type: 'usage', key, end, ...segments }, 'usage', this.#options);
    const pages = pagesIn(reply);
    for (const { served } of pages) {
      this.hasSeenWrites ||= served.revision !== (this.#revisions.get(group) ?? served.revision);
      this.#revisions.set(group, served.revision);
    }
    return { ...reply, rows: pages.flatMap(({ rows }) => rows), next: pages.at(-1)?.next };
  }
}
