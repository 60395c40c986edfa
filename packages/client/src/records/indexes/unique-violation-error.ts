/**
 * The error for records that would share, or do share, a value of a unique index. It omits the value, which is often
 * personal data.
 */
import { KvorumError } from '@kvorum/common';
import { hideTokens } from '../../calls/options/secret.ts';

/** Two records with the same value in a unique index. */
export interface IndexDuplicate {
  /** The name of the index. */
  readonly index: string;
  /** The key, within the bucket, of the record that cannot have the value. */
  readonly key: string;
  /** The key, within the bucket, of the record that holds the value. */
  readonly holder: string;
}

/** A `KvorumError` with the code `unique-violation`. No record was written. */
export class UniqueViolationError extends KvorumError implements IndexDuplicate {
  /** The name of the bucket. */
  readonly bucket: string;
  /** The name of the index. */
  readonly index: string;
  /** The key, within the bucket, of the record that cannot have the value. */
  override readonly key: string;
  /** The key, within the bucket, of the record that holds the value. */
  readonly holder: string;
  /** The duplicate that the other fields describe. From `reindex`, also the further ones, up to 1,000 in all. */
  readonly duplicates: readonly IndexDuplicate[];

  /** @internal */
  constructor(bucket: string, duplicates: readonly [IndexDuplicate, ...IndexDuplicate[]], remedy: string) {
    const [{ index, key, holder }] = duplicates;
    const [first, second] = [key, holder].map((each) => JSON.stringify(hideTokens(`${bucket}/${each}`)));
    const cause = `${first} has the same value as ${second} in the unique index ${JSON.stringify(index)}`;
    super('unique-violation', `${cause}; ${remedy}`);
    this.bucket = bucket;
    this.index = index;
    this.key = key;
    this.holder = holder;
    this.duplicates = duplicates;
  }
}
