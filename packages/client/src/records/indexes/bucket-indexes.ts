/**
 * The indexes that one bucket object declares.
 *
 * Invariants, for records that are written only through buckets with these declarations:
 * 1. In a ready index, every record has its entry. The transaction that writes a record writes its entries, unless
 *    the function has no copy yet, and a build adds those of older records.
 * 2. An entry expires after its record. Partitions expire keys independently, so its TTL is longer, and the entry of a
 *    leased record has none.
 * 3. An entry proves nothing. Its user reads the record and computes its position again, so a stale entry is
 *    harmless.
 * 4. An entry is deleted, or given to another record, only by a transaction that has read its record and has found, or
 *    made, the entry stale. The servers also delete an entry that has left its record's list.
 * 5. The entry of a unique value has one key, which every claim checks and writes, so at most one claim commits.
 * 6. `touch` and `persist` leave a record's version, so they also write its stamp. A transaction that copies a
 *    record's TTL to an entry reads the stamp first, and so conflicts with them.
 */
import type { BucketFormat } from '../buckets/bucket-format.ts';
import { badRequest, describe, isPlainObject } from '../../calls/options/arguments.ts';
import { IndexKeys } from './index-keys.ts';
import type { Definition } from './stored-index.ts';
import { StoredIndex } from './stored-index.ts';

const SHAPE =
  'write indexes: { NAME: { key: (value) => ..., unique: true, version: 1 } }, where unique and version are optional, ' +
  'and keys takes the place of key for several values per record';

export class BucketIndexes<Output = unknown> {
  readonly format: BucketFormat<Output>;
  readonly keys: IndexKeys;
  readonly all: readonly StoredIndex<Output>[];

  constructor(format: BucketFormat<Output>, definitions: unknown) {
    this.format = format;
    this.keys = new IndexKeys(format.prefix);
    this.all = checkDefinitions(definitions).map(([name, each]) => new StoredIndex(format, this.keys, name, each));
  }
}

/** Throws `bad-request` unless the bucket declares the index. */
export function indexNamed<Output>(indexes: BucketIndexes<Output> | undefined, name: unknown): StoredIndex<Output> {
  const all = indexes?.all ?? [];
  const index = all.find((each) => each.name === name);
  if (index !== undefined) return index;
  const names = all.map((each) => JSON.stringify(each.name)).join(', ');
  const remedy = names === '' ? 'declare it in the option indexes of bucket()' : `its indexes are ${names}`;
  throw badRequest(`the bucket has no index that is named by ${describe(name)}; ${remedy}`);
}

function checkDefinitions(definitions: unknown): [string, Definition][] {
  const refusal = (cause: string) => badRequest(`bucket() has no option "indexes" ${cause}; ${SHAPE}`);
  if (!isPlainObject(definitions)) throw refusal(`that takes ${describe(definitions)}`);
  return Object.entries(definitions).map(([name, definition]) => {
    if (!isDefinition(definition)) throw refusal(`with a member like ${JSON.stringify(name)}`);
    return [name, definition];
  });
}

function isDefinition(given: unknown): given is Definition {
  if (!isPlainObject(given)) return false;
  const { key, keys, unique = false, version = '', ...others } = given;
  const hasOneFunction = typeof (key ?? keys) === 'function' && (key === undefined || keys === undefined);
  const hasVersion = typeof version === 'string' || Number.isFinite(version);
  return hasOneFunction && hasVersion && typeof unique === 'boolean' && Object.keys(others).length === 0;
}

const declared = new WeakMap<object, BucketIndexes>();

/** Lets transactions find the indexes of a bucket, without making them a public member. */
export function registerIndexes(bucket: object, indexes: BucketIndexes): void {
  declared.set(bucket, indexes);
}

/** Undefined for a bucket without indexes. */
export function indexesOf<Output>(bucket: object): BucketIndexes<Output> | undefined {
  return declared.get(bucket) as BucketIndexes<Output> | undefined;
}
