/** Looks at what the servers hold for an index. */
import { expect, vi } from 'vitest';
import type { Client } from '../packages/client/src/index.ts';
import { indexesOf } from '../packages/client/src/records/indexes/bucket-indexes.ts';
import { KeySource } from '../packages/client/src/records/indexes/key-source.ts';
import { readMarks, unregister } from '../packages/client/src/records/indexes/registration.ts';
import { Partition } from '../packages/client/src/partitions/partition.ts';

const WAIT = { timeout: 20_000, interval: 5 };

export async function eventually(assertion: () => Promise<void>): Promise<void> {
  await vi.waitFor(assertion, WAIT);
}

/** The distinct states of the bucket's indexes in all partitions, and the keys of the marked records. */
export async function registrationOf(client: Client, bucket: object): Promise<{ states: string[]; marked: string[] }> {
  const source = await KeySource.open(client.context(), {});
  const [states, marked] = [new Set<string>(), new Set<string>()];
  for (const index of indexesOf(bucket).all)
    for (const { group } of Partition.all(source.layout)) {
      const { state, marks } = await readMarks(source, index, group, 0);
      states.add(state === undefined ? 'absent' : state.isVerified ? 'verified' : 'registered');
      for (const { record } of marks) marked.add(index.format.shortKey(Buffer.from(record).toString()));
    }
  return { states: [...states].sort(), marked: [...marked].sort() };
}

export function verified(client: Client, bucket: object): Promise<void> {
  return eventually(async () => expect((await registrationOf(client, bucket)).states).toEqual(['verified']));
}

/** Leaves the bucket's indexes as release 0.7 would have built them. */
export async function forgetRegistrations(client: Client, bucket: object): Promise<void> {
  const source = await KeySource.open(client.context(), {});
  for (const { marker } of indexesOf(bucket).all) await unregister(source, marker);
}

/** The stored keys of a bucket's entries, without markers and stamps. */
export async function entriesOf(client: Pick<Client, 'keys'>, bucket: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const { keyText } of client.keys({ prefix: `${bucket}#index#` })) keys.push(keyText);
  return keys.filter((key) => /#index#[nu][^,]*,./.test(key));
}
