/** The records of the index scenario, and their indexes. There are so few of each that most calls meet another. */
import { z } from 'zod';

export const KEYS = ['u0', 'u1', 'u2', 'u3', 'u4', 'u5'];
export const VALUES = { email: ['a', 'b', 'c', 'd', 'e'], team: ['blue', 'red'], tags: ['x', 'y', 'z'] };

/** `stamp` names the call that wrote the record, and `steps` the migrations that have changed it since. */
export const schema = z.object({
  email: z.string().nullable(),
  team: z.string(),
  tags: z.array(z.string()),
  stamp: z.number(),
  steps: z.array(z.string()).optional(),
});
export type User = z.infer<typeof schema>;

export const indexes = {
  email: { unique: true, key: (user: User) => user.email },
  team: { key: (user: User) => user.team },
  tags: { keys: (user: User) => user.tags },
};
export type IndexName = keyof typeof indexes;
export const INDEX_NAMES = Object.keys(indexes) as IndexName[];

/** What a record's key holds. */
export type Content = User | 'absent' | 'invalid';

export function contentOf(value: Uint8Array | undefined): Content {
  if (value === undefined) return 'absent';
  return schema.safeParse(JSON.parse(Buffer.from(value).toString())).data ?? 'invalid';
}

export function valuesOf(index: IndexName, content: Content): string[] {
  return typeof content === 'string' ? [] : [content[index] ?? []].flat();
}
