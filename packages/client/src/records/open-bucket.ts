/**
 * The public interface for opening a bucket.
 */
import type { Bucket, BucketOptions, SchemaBucketOptions } from './buckets/buckets.ts';
import type { IndexDefinitions, IndexedBucket } from './indexes/indexes.ts';

/** The part of {@link Client} that opens buckets. */
export interface Buckets {
  /**
   * Returns a typed view of the keys under `name/` that maintains indexes. It sends nothing. Look-ups also find the
   * records of writers that do not declare an index, but only a writer that declares it is refused a duplicate.
   *
   * @throws `bad-request` for an invalid name or option.
   * @example
   * ```ts
   * const users = client.bucket('users', { schema, indexes: { email: { unique: true, key: (user) => user.email } } });
   * const ada = await users.index('email').get('ada@example.com');
   * ```
   */
  bucket<Output, Input, Indexes extends IndexDefinitions<Output>>(
    name: string,
    options: SchemaBucketOptions<Output, Input> & { readonly indexes: Indexes },
  ): IndexedBucket<Output, Input, Indexes>;
  /**
   * Returns a view with a schema, and with indexes whose names and kinds the compiler does not check.
   *
   * @deprecated TypeScript infers nothing beside type arguments. Omit them: the schema gives the types.
   * @throws `bad-request` for an invalid name or option.
   */
  bucket<Output, Input>(
    name: string,
    options: SchemaBucketOptions<Output, Input> & { readonly indexes: IndexDefinitions<Output> },
  ): IndexedBucket<Output, Input>;
  /**
   * Returns a view with indexes whose names and kinds the compiler does not check.
   *
   * @deprecated TypeScript infers nothing beside a type argument. Replace `bucket<User>(name, { indexes })` with
   *   `bucket(name, { codec: json<User>(), indexes })`.
   * @throws `bad-request` for an invalid name or option.
   */
  bucket<Value = never>(
    // Without a type argument, no name fits, and the next overload applies.
    name: [Value] extends [never] ? never : string,
    options: NoInfer<BucketOptions<Value> & { readonly schema?: undefined; readonly indexes: IndexDefinitions<Value> }>,
  ): IndexedBucket<Value, Value>;
  /**
   * Returns a view with indexes and without a schema. The codec gives the type of the values, as in `json<User>()`.
   * Without a codec or an annotated function of an index, the values have the type `any`, as in `JSON.parse`.
   *
   * @throws `bad-request` for an invalid name or option.
   */
  bucket<Value = ReturnType<JSON['parse']>, Indexes extends IndexDefinitions<Value> = IndexDefinitions<Value>>(
    name: string,
    options: BucketOptions<Value> & {
      readonly schema?: undefined;
      readonly indexes: Indexes & IndexDefinitions<Value>;
    },
  ): IndexedBucket<Value, Value, Indexes>;
  /**
   * Returns a typed view of the keys under `name/`. It sends nothing: a bucket exists only in the client.
   *
   * @param name - With a `{tag}` in it, all keys of the bucket are in one partition, which makes their transactions
   *   faster.
   * @throws `bad-request` for an invalid name or option.
   * @example
   * ```ts
   * const users = client.bucket('users', { schema: z.object({ name: z.string() }) });
   * await users.put('ada', { name: 'Ada' });
   * ```
   */
  bucket<Output, Input>(name: string, options: SchemaBucketOptions<Output, Input>): Bucket<Output, Input>;
  /**
   * Returns a view of the keys under `name/` without a schema. Only the codec checks values, so the type `Value` is not
   * enforced at run time. Sends no request.
   *
   * @throws `bad-request` for an invalid name or option.
   */
  bucket<Value = unknown>(
    name: string,
    options?: BucketOptions<Value> & { readonly schema?: undefined },
  ): Bucket<Value>;
}
