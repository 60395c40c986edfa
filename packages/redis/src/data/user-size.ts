/**
 * The size of a value as its user sees it. It is the same in every stored form, so it leaves out links, heads, pages,
 * a stream's header and the digits of a score. Stateless.
 */
import type { LongText } from './long-text.ts';
import { treesOfStream } from './stream.ts';
import type { Value } from './value.ts';

/** An absent value is smaller than an empty one. */
export function userSizeOf(value: Value | LongText | undefined): number {
  if (value === undefined) return -1;
  if (typeof value === 'string' || value.type === 'string') return value.length;
  if (value.type === 'zset') return value.scores.bytes;
  if (value.type === 'stream') return treesOfStream(value).reduce((sum, { top }) => sum + top.bytes, 0);
  return 'fields' in value ? value.fields.bytes : value.entries.top.bytes;
}
