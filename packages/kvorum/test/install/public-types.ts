/**
 * Assertions on public types. The install check compiles this file against the installed packages, and never runs it.
 */
import type { Bucket, Client, Namespace } from '@kvorum/client';
import { bytes, DELETE, idempotencyKeyFrom, json, text } from '@kvorum/client';
import { open } from 'kvorum/local';
import { z } from 'zod';

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;

/** `typeOf(value).is<T>(true)` compiles only if the value has exactly the type T. */
declare function typeOf<Actual>(value: Actual): { is<Expected>(same: Same<Actual, Expected>): void };

export async function bucketsInferTheirTypes(client: Client): Promise<void> {
  typeOf(client.bucket('b')).is<Bucket<unknown>>(true);
  typeOf(client.bucket<number[]>('b')).is<Bucket<number[]>>(true);
  typeOf(client.bucket('b', { codec: json<boolean>() })).is<Bucket<boolean>>(true);
  typeOf(client.bucket('b', { codec: bytes() })).is<Bucket<Uint8Array>>(true);
  typeOf(client.bucket('b', { codec: text(), schema: z.enum(['on', 'off']) })).is<Bucket<'on' | 'off'>>(true);
  // @ts-expect-error The assertion itself can fail.
  typeOf(client.bucket('b')).is<Bucket<string>>(true);

  const User = z.object({ name: z.string(), born: z.string().transform((day) => new Date(day)) });
  const ada = { name: 'Ada', born: '1815-12-10' };
  const users = client.bucket('users', { schema: User });
  typeOf(users).is<Bucket<{ name: string; born: Date }, { name: string; born: string }>>(true);
  typeOf(await users.update('a', () => ada)).is<z.output<typeof User>>(true);
  typeOf(await users.update('a', (user) => user && ada)).is<z.output<typeof User> | undefined>(true);
  typeOf(await users.update('a', (user) => (user ? DELETE : ada))).is<z.output<typeof User> | undefined>(true);
  // @ts-expect-error The function returns nothing.
  await users.update('a', (user): void => void user);
  // @ts-expect-error A write takes the schema's input, not its output.
  await users.put('a', { name: 'Ada', born: new Date() });
  await users.update('a', (user) => user && { ...user, name: 'Ben' });
  await users.cas('a', { expectedVersion: 1 }, { name: 'Ada', born: new Date() });
  await client.transaction((tx) => tx.in(users).put('a', { name: 'Ada', born: new Date() }));
  typeOf((await users.raw.get('a'))?.value).is<z.input<typeof User> | undefined>(true);
  // @ts-expect-error The stored form is the schema's input.
  await users.raw.update('a', () => ({ name: 'Ada', born: new Date() }));
  const any: Bucket<unknown> = users;
  await any.count();
  // @ts-expect-error The name is missing.
  client.atomic().in(users).put('a', { born: '' });
}

export async function indexesInferTheirTypes(client: Client): Promise<void> {
  const schema = z.object({ email: z.string().optional(), born: z.string().transform((day) => new Date(day)) });
  const users = client.bucket('users', {
    schema,
    indexes: {
      email: { unique: true, key: (user) => user.email, version: 2 },
      born: { key: (user) => [user.born, user.email] },
    },
  });
  const plain: Bucket<z.output<typeof schema>, z.input<typeof schema>> = users;
  await plain.create('ada', { born: '1815-12-10' });
  typeOf((await users.index('email').get('a'))?.value).is<z.output<typeof schema> | undefined>(true);
  typeOf((await users.raw.index('email').get('a'))?.value).is<z.input<typeof schema> | undefined>(true);
  await users.index('born').getAll([new Date(), 'a']);
  await users.index('born').getAll([new Date(), null]);
  // @ts-expect-error No record lacks the first part.
  await users.index('born').getAll([null, 'a']);
  users.index('born').scan({ prefix: [new Date()], to: [new Date(), 'b'] });
  await client.transaction((tx) => tx.in(users).index('email').get('a'));
  const page = await users.index('email').page({ value: 'a', cursor: null });
  typeOf(page.records.at(0)?.value).is<z.output<typeof schema> | undefined>(true);
  await users.page({ prefix: 'a', cursor: page.cursor });
  await users.page({ filter: (user, key) => user.born.getTime() > key.length, maxExamined: 10 });
  // @ts-expect-error A filter is synchronous.
  await users.index('email').count({ filter: () => Promise.resolve(true) });
  // @ts-expect-error The index holds strings.
  await users.index('email').count({ value: 1 });
  client.atomic().in(users).delete('ada');
  // @ts-expect-error There is no such index.
  users.index('name');
  // @ts-expect-error The values are strings.
  await users.index('email').get(1);
  // @ts-expect-error The first part is a date.
  users.index('born').scan({ prefix: ['1815'] });
  // @ts-expect-error The index is not unique.
  void users.index('born').get;
  // @ts-expect-error A transaction reads only unique indexes.
  await client.transaction((tx) => tx.in(users).index('born'));
  // @ts-expect-error An index holds no objects.
  client.bucket('users', { schema, indexes: { all: { key: (user) => user } } });

  const coded = client.bucket('b', { codec: json<{ n: number }>(), indexes: { n: { key: (value) => value.n } } });
  // @ts-expect-error The values are numbers.
  await coded.index('n').getAll('1');
  const annotated = client.bucket('b', { indexes: { n: { unique: true, key: (value: { n: number }) => value.n } } });
  typeOf((await annotated.index('n').get(1))?.value).is<{ n: number } | undefined>(true);
  const explicit = client.bucket<{ n: number }>('b', { indexes: { n: { unique: true, key: (value) => value.n } } });
  typeOf((await explicit.index('n').get(1))?.value).is<{ n: number } | undefined>(true);
  const indexes = { n: { unique: true, key: (value: { n: number }) => value.n } };
  await client.namespace('shop/').bucket('b', { indexes }).index('n').get(1);

  const untyped = client.bucket('b', {
    indexes: { n: { unique: true, key: (v) => v.n }, tag: { keys: (v) => v.tags } },
  });
  typeOf((await untyped.index('n').get(1))?.value).is<ReturnType<JSON['parse']>>(true);
  untyped.index('n').scan({ prefix: 'a', to: 'b' });
  untyped.index('tag').scan({ prefix: 'a', to: 'b' });
  // @ts-expect-error The bucket has no such index.
  untyped.index('m');

  const posts = client.bucket('posts', {
    codec: json<{ tags?: string[]; slugs: Set<string>; day: Date }>(),
    indexes: {
      tag: { keys: (post) => post.tags },
      slug: { unique: true, keys: (post) => post.slugs },
      dated: { keys: (post) => post.tags?.map((tag) => [tag, post.day]) },
    },
  });
  await posts.index('tag').getAll('a');
  await posts.index('slug').get('a');
  posts.index('dated').scan({ prefix: ['a'], from: ['a', new Date()] });
  // @ts-expect-error A look-up takes one of the values.
  await posts.index('tag').getAll(['a']);
  // @ts-expect-error The first part is a string.
  await posts.index('dated').getAll([new Date(), 'a']);
  // @ts-expect-error One value is no list of values.
  client.bucket('users', { schema, indexes: { email: { keys: (user) => user.email } } });
  // @ts-expect-error An index has one function.
  client.bucket('users', { schema, indexes: { email: { key: () => 1, keys: () => [1] } } });
}

export async function ownKeysTakeOneString(client: Client, header: string | string[] | undefined): Promise<void> {
  if (typeof header === 'string') await client.put('k', 'v', { idempotencyKey: idempotencyKeyFrom(header) });
  // @ts-expect-error The header may be missing.
  if (!Array.isArray(header)) idempotencyKeyFrom(header);
  // @ts-expect-error The header may be repeated.
  if (header !== undefined) idempotencyKeyFrom(header);
}

export async function namespacesLackTheClusterCalls(client: Client): Promise<Namespace[]> {
  await using shop = client.namespace('shop/');
  typeOf(shop.namespace('eu/')).is<Namespace>(true);
  typeOf(shop.bucket<number[]>('b')).is<Bucket<number[]>>(true);
  typeOf(await shop.transaction(() => 'done')).is<string>(true);
  const lacking = [] as Exclude<keyof Client, keyof Namespace>[];
  typeOf(lacking).is<('backup' | 'restore' | 'verify' | 'inspect' | 'cluster' | 'tokens')[]>(true);
  return [client, shop];
}

export async function onlyADirectoryHasARedisUrl(location: string): Promise<Client> {
  typeOf((await open({ redis: true })).redisUrl).is<string>(true);
  typeOf((await open('./data', { redis: true })).redisUrl).is<string>(true);
  typeOf((await open(location, { redis: true })).redisUrl).is<string | undefined>(true);
  typeOf((await open()).redisUrl).is<string | undefined>(true);
  return open(new URL('file:///data'), { timeoutMs: 1000 });
}
