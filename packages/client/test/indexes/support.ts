import type { Client } from '../../src/index.ts';
import { z } from 'zod';
import { collect } from '../shared-cluster.ts';

export const schema = z.object({ email: z.string().optional(), team: z.string().optional() });

export const indexes = {
  email: { unique: true, key: (user: { email?: string }) => user.email },
  team: { key: (user: { team?: string }) => user.team },
};

export async function keysOf(records: AsyncIterable<{ key: string }> | Promise<{ key: string }[]>): Promise<string[]> {
  return (records instanceof Promise ? await records : await collect(records)).map(({ key }) => key);
}

/** The stored keys of a bucket's entries, without markers and stamps. */
export async function entriesOf(client: Pick<Client, 'keys'>, bucket: string): Promise<string[]> {
  const keys = (await collect(client.keys({ prefix: `${bucket}#index#` }))).map(({ keyText }) => keyText);
  return keys.filter((key) => /#index#[nu][^,]*,./.test(key));
}
