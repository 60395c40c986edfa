/**
 * The number of keys under a prefix. A count reads every key, so a slow one needs a request by the user. State: that
 * request.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { plural } from '../format.ts';
import { usePolled } from '../use-polled.ts';
import type { Bytes } from './bytes.ts';
import { countKeys } from './key-api.ts';

const SECONDS_MAX = { automatic: 1, requested: 30 };

/** Render it with the prefix as its `key`. */
export function KeyCount({ prefix }: { readonly prefix: Bytes }): JSX.Element | null {
  const [seconds, setSeconds] = useState(SECONDS_MAX.automatic);
  const { value, error, isCurrent } = usePolled(String(seconds), (signal) => countKeys(prefix, seconds, signal));
  if (error !== undefined) return null;
  if (!isCurrent) return <span class="count muted">Counting…</span>;
  if (value !== undefined) return <span class="count muted">{plural(value, 'key')}</span>;
  if (seconds === SECONDS_MAX.requested) return <span class="count muted">Not counted within {seconds} s</span>;
  return (
    <button class="count small" onClick={() => setSeconds(SECONDS_MAX.requested)}>
      Count keys
    </button>
  );
}
