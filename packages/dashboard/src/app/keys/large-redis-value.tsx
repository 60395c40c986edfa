/** Stands in for a value that only the Redis port can read. */
import type { JSX } from 'preact';

export function LargeRedisValue(): JSX.Element {
  return <span class="muted">a large Redis value, which only the Redis port can read</span>;
}
