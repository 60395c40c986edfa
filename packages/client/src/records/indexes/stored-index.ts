/**
 * One declared index: where a record belongs in it.
 *
 * A record's *position* is its encoded value, followed by its encoded key unless the value must be unique. Its
 * *entry* is a key that holds the shortened position, and whose value is the record's key. A record has one position
 * for each of its distinct values, and only an index that is declared with `keys` gives it several.
 */
import { types } from 'node:util';
import type { Version, Versioned } from '@kvorum/common';
import { defaultLimits } from '@kvorum/common';
import { INDEX_ENTRIES_PER_RECORD_MAX } from '@kvorum/common/internal';
import type { BucketFormat } from '../buckets/bucket-format.ts';
import type { BucketEntry } from '../buckets/buckets.ts';
import { RoundedIntegerError } from '../buckets/codecs.ts';
import { InvalidValueError } from '../buckets/invalid-value-error.ts';
import { textDecoder } from '../../calls/boundary/results.ts';
import { badRequest, describe } from '../../calls/options/arguments.ts';
import { identityOf, mayHaveIdentity } from './function-identity.ts';
import { encodeText, encodeValue, hasAbsentPart, shortened } from './index-encoding.ts';
import type { IndexKeys } from './index-keys.ts';
import type { IndexDefinitions } from './indexes.ts';

/** The size of one record's entry keys in one index. A write that replaces them all must fit into one command. */
const ENTRY_KEYS_BYTES_MAX = 128 * 1024;
/** The holder of an entry whose value is no key. An entry proves nothing, so any valid key can stand in. */
const NO_HOLDER = '\0';

/** An element of the option `indexes`, in either form. */
export type Definition = IndexDefinitions<never>[string];

/** A record's positions, by the keys of their entries. A record that the index leaves out has none. */
export type Positions = ReadonlyMap<string, string>;

const NO_POSITIONS: Positions = new Map();

/** A record that is in the index. */
export interface Located<Output = unknown> {
  readonly record: BucketEntry<Output>;
  readonly positions: Positions;
}

/** Where a function finds its entries among the stored copies of its index. */
export interface Placement {
  readonly marker: string;
  /** Whether the copy has the function's values. If not, its entries are only hints, and writes are unaware of it. */
  readonly isOwn: boolean;
  /** The registration for which that is known: its `since` in the marker's partition. */
  readonly since: Version | undefined;
  /** The copies of other functions. */
  readonly otherMarkers: readonly string[];
}

export class StoredIndex<Output = unknown> {
  readonly format: BucketFormat<Output>;
  readonly name: string;
  readonly isUnique: boolean;
  /** Whether the index is declared with `keys`. */
  readonly isMultiValued: boolean;
  /** The marker of the first copy, which names the index. */
  readonly firstMarker: string;
  /** The key that says that the copy exists, and the prefix of its entries. */
  readonly marker: string;
  readonly placement: Placement;
  readonly #keys: IndexKeys;
  readonly #definition: Definition;
  readonly #compute: (value: never) => unknown;
  #identity: string | undefined;
  #declaration: string | undefined;
  /** The latest result of `at`. */
  #placed: StoredIndex<Output> | undefined;

  /** An index without a placement owns no copy. */
  constructor(
    format: BucketFormat<Output>,
    keys: IndexKeys,
    name: string,
    definition: Definition,
    placement?: Placement,
  ) {
    this.format = format;
    this.name = name;
    this.isUnique = definition.unique === true;
    this.isMultiValued = definition.keys !== undefined;
    this.firstMarker = keys.marker(name, this);
    this.placement = placement ?? { marker: this.firstMarker, isOwn: false, since: undefined, otherMarkers: [] };
    this.marker = this.placement.marker;
    this.#keys = keys;
    this.#definition = definition;
    this.#compute = (definition.keys ?? definition.key).bind(definition);
  }

  /** Names the function. A program without a schema may give it other values, such as a record without defaults. */
  get identity(): string {
    this.#identity ??= identityOf(this.#definition) + (this.format.validating.readsOutput ? '+' : '');
    return this.#identity;
  }

  get hasVersion(): boolean {
    return this.#definition.version !== undefined;
  }

  /** False if one of these functions is known to differ from this one. */
  mayEqual(identities: readonly string[]): boolean {
    return identities.every((identity) => mayHaveIdentity(this.#definition, identity));
  }

  /** Names the index and the function. */
  get declaration(): string {
    this.#declaration ??= this.firstMarker + this.identity;
    return this.#declaration;
  }

  /** The same declaration, with the entries of a copy. */
  at(placement: Placement): StoredIndex<Output> {
    if (this.#placed?.placement !== placement)
      this.#placed = new StoredIndex(this.format, this.#keys, this.name, this.#definition, placement);
    return this.#placed;
  }

  /** The index and its bucket, for messages. */
  get title(): string {
    return `the index ${JSON.stringify(this.name)} of the bucket ${JSON.stringify(this.format.name)}`;
  }

  entryKey(position: string): string {
    return this.marker + shortened(position);
  }

  /** The key of the record that an entry with this value names. A plain writer can give an entry any value. */
  holderIn(value: Uint8Array): string {
    const key = textDecoder.decode(value);
    return key !== '' && Buffer.byteLength(this.format.prefix + key) <= defaultLimits.keyBytesMax ? key : NO_HOLDER;
  }

  /** `stored` is undefined for a value that is about to be written. */
  positionsOf(key: string, value: Output, stored?: Versioned): Positions {
    const positions = new Map<string, string>();
    for (const encoded of this.#encodedValuesOf(key, value, stored)) {
      const position = this.isUnique && !hasAbsentPart(encoded) ? encoded : encoded + encodeText(key);
      positions.set(this.entryKey(position), position);
    }
    const excess = this.isMultiValued ? excessOf(positions) : undefined;
    if (excess === undefined) return positions;
    const message = `the index ${JSON.stringify(this.name)} gives the record ${excess}`;
    throw new InvalidValueError(this.format.name, key, [{ message }], stored);
  }

  /** Finds the positions of a stored record. Returns undefined if the record is absent, or is left out. */
  async locate(key: string, stored: Versioned | undefined): Promise<Located<Output> | InvalidValueError | undefined> {
    if (stored === undefined) return undefined;
    try {
      const { format } = this;
      const validated = await format.validating.entryOf(key, stored);
      const positions = this.positionsOf(key, validated.value, stored);
      if (positions.size === 0) return undefined;
      return { record: format.validating === format ? validated : await format.entryOf(key, stored), positions };
    } catch (error) {
      if (error instanceof InvalidValueError) return error;
      throw error;
    }
  }

  /** Like `locate` for a record that a look-up has found at an entry's key. The raw view accepts an invalid one. */
  async locateAt(
    entryKey: string,
    key: string,
    stored: Versioned | undefined,
  ): Promise<Located<Output> | InvalidValueError | undefined> {
    const located = await this.locate(key, stored);
    if (!(located instanceof InvalidValueError) || this.format.validating === this.format) return located;
    const record = await this.format.entryOrError(key, stored as Versioned);
    if (record instanceof InvalidValueError) return record;
    return {
      record,
      positions: new Map([[entryKey, entryKey.slice(this.marker.length)], ...this.#positionsOfInvalid(located)]),
    };
  }

  /** Returns the positions of a stored record, even if it is invalid. */
  async positionsOfStored(key: string, stored: Versioned | undefined): Promise<Positions> {
    const located = await this.locate(key, stored);
    return located instanceof InvalidValueError
      ? this.#positionsOfInvalid(located)
      : (located?.positions ?? NO_POSITIONS);
  }

  /** Whether a record justifies an entry. An invalid record does, because another schema may accept it. */
  async belongsTo(entryKey: string, key: string, stored: Versioned | undefined): Promise<boolean> {
    const located = await this.locate(key, stored);
    return located instanceof InvalidValueError || located?.positions.has(entryKey) === true;
  }

  /** Encodes an argument of a look-up. */
  encodeArgument(what: string, given: unknown, encode = encodeValue): string {
    try {
      return encode(given);
    } catch (error) {
      throw badRequest(`${what} does not fit ${this.title}: ${(error as Error).message}`);
    }
  }

  /** Applies the function to the decoded value. If the codec or the function fails, the record has no position. */
  #positionsOfInvalid({ key, raw, cause }: InvalidValueError): Positions {
    if (raw === undefined) return NO_POSITIONS;
    try {
      const value = cause instanceof RoundedIntegerError ? cause.approximation : this.format.formsOf(key).decode(raw);
      return this.positionsOf(key, value as Output);
    } catch {
      return NO_POSITIONS;
    }
  }

  #encodedValuesOf(key: string, value: Output, stored: Versioned | undefined): string[] {
    try {
      const computed = this.#compute(value as never);
      // A promise is refused below, and its rejection must not end the process.
      if (computed instanceof Promise) computed.catch(() => undefined);
      const values = this.isMultiValued ? elementsOf(computed) : [computed];
      return values.filter((each) => !isMissing(each)).map((each) => encodeValue(withNulls(each)));
    } catch (cause) {
      const failure = cause instanceof Error ? cause.message : String(cause);
      const remedy = 'correct the record, or return undefined to leave it out';
      const message = `the function of the index ${JSON.stringify(this.name)} failed (${failure}); ${remedy}`;
      throw new InvalidValueError(this.format.name, key, [{ message }], stored, cause);
    }
  }
}

function elementsOf(computed: unknown): unknown[] {
  if (isMissing(computed)) return [];
  if (Array.isArray(computed) || types.isSet(computed)) return [...(computed as Iterable<unknown>)];
  throw new TypeError(`keys must return an array or a set of values; got ${describe(computed)}`);
}

/** Returns the cause and the remedy if one record has too many or too long values. */
function excessOf(positions: Positions): string | undefined {
  if (positions.size > INDEX_ENTRIES_PER_RECORD_MAX)
    return `${positions.size} values, and the limit is ${INDEX_ENTRIES_PER_RECORD_MAX}; return fewer values, or split the record`;
  let bytes = 0;
  for (const entryKey of positions.keys()) bytes += Buffer.byteLength(entryKey);
  if (bytes <= ENTRY_KEYS_BYTES_MAX) return undefined;
  const cause = `values whose entries take ${bytes} bytes, and the limit is ${ENTRY_KEYS_BYTES_MAX}`;
  return `${cause}; return fewer or shorter values, or split the record`;
}

/** An argument must say `null` for an absent part, so that a variable which was never set selects no records. */
function withNulls(value: unknown): unknown {
  return Array.isArray(value) && value.includes(undefined) ? Array.from(value, (part: unknown) => part ?? null) : value;
}

function isMissing(value: unknown): boolean {
  return value === undefined || value === null;
}
