/** The look-ups of the index scenario. */
import type { RandomStream } from '../../../../../simulations/src/world/random-stream.ts';
import type { BucketEntry } from '../../../src/index.ts';
import { collect } from '../../shared-cluster.ts';
import type { Program } from './programs.ts';
import type { IndexName, User } from './users.ts';
import { INDEX_NAMES, VALUES } from './users.ts';

export interface LookUp {
  readonly method: 'get' | 'transaction' | 'getAll' | 'scan' | 'cursors' | 'page' | 'count';
  readonly index: IndexName;
  /** Undefined for the whole index. */
  readonly value?: string;
  readonly options?: { readonly reverse?: boolean; readonly limit?: number; readonly snapshot?: boolean };
}

/** A count answers with a number. */
export type Answer = BucketEntry<User>[] | number;

const METHODS = ['get', 'get', 'get', 'transaction', 'getAll', 'getAll', 'scan', 'cursors', 'page', 'count'] as const;

export function drawLookUp(random: RandomStream): LookUp {
  const method = random.pick(METHODS);
  if (method === 'get' || method === 'transaction') return { method, index: 'email', value: random.pick(VALUES.email) };
  const options = {
    snapshot: random.chance(0.2),
    ...(method !== 'count' && { reverse: random.chance(0.3) }),
    ...((method === 'getAll' || method === 'scan') && random.chance(0.3) && { limit: random.int(1, 3) }),
  };
  const isWhole = method === 'scan' || method === 'cursors' || (method !== 'getAll' && random.chance(0.5));
  if (isWhole) return { method, index: random.pick(['email', 'team'] as const), options };
  const index = random.pick(INDEX_NAMES);
  return { method, index, value: random.pick(VALUES[index]), options };
}

/** Together, these ask for every value of every index. */
export const everyLookUp: readonly LookUp[] = [
  ...VALUES.email.map((value): LookUp => ({ method: 'get', index: 'email', value })),
  ...INDEX_NAMES.flatMap((index) => VALUES[index].map((value): LookUp => ({ method: 'getAll', index, value }))),
];

export async function answerOf(program: Program, lookUp: LookUp): Promise<Answer> {
  const { client, users } = program;
  const { method, options } = lookUp;
  const value = program.indexed(lookUp.index, lookUp.value ?? '');
  const index = users.index(lookUp.index);
  const query = { ...options, ...(lookUp.value !== undefined && { value }) };
  switch (method) {
    case 'get':
      return [(await index.get(value)) ?? []].flat();
    case 'transaction':
      return [(await client.transaction((tx) => tx.in(users).index('email').get(value))) ?? []].flat();
    case 'getAll':
      return index.getAll(value, options);
    case 'scan':
      return collect(index.scan(options));
    case 'count':
      return index.count(query);
    case 'page': {
      const pages = [await index.page({ ...query, limit: 2 })];
      for (const { cursor } of pages) if (cursor) pages.push(await index.page({ ...query, limit: 2, cursor }));
      return pages.flatMap(({ records }) => records);
    }
    case 'cursors': {
      const records = await collect(index.scan({ ...options, limit: 1 }));
      for (const { cursor } of records) records.push(...(await collect(index.scan({ ...options, limit: 1, cursor }))));
      return records;
    }
  }
}
