/** Reads the stored keys of a bucket and its indexes, all at one level or all from one cluster snapshot. */
import { isUtf8 } from 'node:buffer';
import type { Answer, GroupId, KeyLifetime, Layout, Query, ScanDetail, Versioned } from '@kvorum/common';
import { groupsOfPrefix } from '@kvorum/common';
import { isIndexKey } from '@kvorum/common/internal';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import { storedResult, textDecoder, unexpected } from '../../calls/boundary/results.ts';
import type { ClientContext } from '../../calls/context.ts';
import type { CallOptions, GetManyOptions, ServedBy } from '../../calls/key-value.ts';
import { checkLevel, keyBytes, keyRange } from '../../calls/options/arguments.ts';
import type { Answered, Source } from '../../keys/reads/range-reads.ts';
import { sourceOf } from '../../keys/reads/range-reads.ts';
import { countWithTtls, scanGroups } from '../../keys/reads/scan.ts';
import { Partition } from '../../partitions/partition.ts';
import { repeatAfterSplit } from '../../partitions/walk.ts';

export interface Found extends Versioned {
  readonly served: ServedBy;
}

export interface ScannedKey extends Versioned {
  readonly key: string;
}

export type FoundKey = ScannedKey & Found;

export interface TextRange {
  readonly prefix?: string;
  readonly from?: string;
  readonly to?: string;
  readonly reverse?: boolean;
  readonly likelyKeys?: number | undefined;
}

const NO_VALUE = new Uint8Array();

export class KeySource {
  readonly context: ClientContext;
  readonly options: GetManyOptions;
  readonly layout: Layout;
  readonly #source: Source;

  /** A source with the option `snapshot` must be released. */
  static async open(context: ClientContext, options: GetManyOptions): Promise<KeySource> {
    return new KeySource(context, options, await sourceOf(context, options));
  }

  /** Runs the work with a new source, and again with another one if a split has outdated its groups. */
  static use<Result>(
    context: ClientContext,
    options: CallOptions,
    work: (source: KeySource) => Promise<Result>,
  ): Promise<Result> {
    return repeatAfterSplit(async () => work(await KeySource.open(context, options)));
  }

  private constructor(context: ClientContext, options: GetManyOptions, source: Source) {
    this.context = context;
    this.options = options;
    this.layout = source.layout;
    this.#source = source;
  }

  /** Whether the source reads at the default level and from no snapshot, as the work that calls share does. */
  get readsFromLeaders(): boolean {
    return this.options.snapshot !== true && checkLevel(this.options) === undefined;
  }

  get(key: string): Promise<Found | undefined> {
    const bytes = keyBytes(key);
    return (
      this.#source.snapshot?.get(bytes) ??
      this.context.call(() => ({ type: 'get', key: bytes }), this.options, storedResult)
    );
  }

  /** Asks a group of `layout`. `type` is that of the answer. Unlike `get`, it keeps no process alive. */
  query<Type extends Answer['type']>(group: GroupId, query: Query, type: Type): Promise<Answered<Type>> {
    return this.#source.query(Partition.of(this.layout, group), query, type);
  }

  /** Omits the keys that are not text, which no bucket can name. With the detail `keys`, the values are empty. */
  async *scan(wanted: TextRange, detail: ScanDetail = 'values'): AsyncGenerator<FoundKey, void, undefined> {
    const { reverse = false, likelyKeys, prefix = '' } = wanted;
    const groups = groupsOfPrefix(this.layout, Buffer.from(prefix));
    const entries = scanGroups(
      Partition.all(this.layout, groups),
      this.#source.ask,
      { range: keyRange(wanted), reverse, limit: Infinity, likelyKeys },
      detail,
    );
    for await (const { key, version, value = NO_VALUE, served } of entries)
      if (isUtf8(key)) yield { key: textDecoder.decode(key), version, value: new Uint8Array(value), served };
  }

  /** Scans a bucket's records. The bucket's prefix alone is no record's key. */
  async *records(
    format: BucketFormat<unknown>,
    detail: ScanDetail = 'values',
    likelyKeys?: number,
  ): AsyncGenerator<FoundKey, void, undefined> {
    for await (const stored of this.scan({ prefix: format.prefix, likelyKeys }, detail))
      if (stored.key !== format.prefix && !isIndexKey(format.shortKey(stored.key))) yield stored;
  }

  /** False if no key with this prefix has a TTL or a lease. */
  async mayExpire(prefix: string): Promise<boolean> {
    const answers = groupsOfPrefix(this.layout, Buffer.from(prefix)).map(async (group) => {
      for await (const { ttls } of countWithTtls(
        Partition.of(this.layout, group),
        this.#source.ask,
        keyRange({ prefix }),
      ))
        if (ttls?.count !== 0) return true;
      return false;
    });
    return (await Promise.all(answers)).includes(true);
  }

  async lifetimeOf(key: string): Promise<KeyLifetime | undefined> {
    const { reply } = await this.context.submit({ type: 'ttl', key: keyBytes(key) }, this.options);
    if (reply.type !== 'ttl') throw unexpected(reply);
    return reply.found;
  }

  /** The time that a record has left, if it has a TTL of its own. A lease's may be renewed. */
  async ownTtlMsOf(key: string): Promise<number | undefined> {
    const lifetime = await this.lifetimeOf(key);
    return lifetime?.lease === undefined ? lifetime?.expiresInMs : undefined;
  }

  keepAlive(): void {
    this.#source.snapshot?.keepAlive();
  }

  release(): void {
    this.#source.snapshot?.release();
  }
}
