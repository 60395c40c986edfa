/**
 * A value that is loaded again and again while the page is visible. State: the latest result, and the query that it
 * belongs to.
 *
 * Bounds: one request at a time, a pause that grows with the duration of the last one, and no request after a refusal.
 */
import { useEffect, useState } from 'preact/hooks';
import { isRefusal } from './api-errors.ts';
import { delay, whileVisible } from './while-visible.ts';

const PAUSE_MS_MIN = 2000;
/** After a success, the pause is this many times as long as the request took. */
const BACKOFF = 20;

interface Polled<Value> {
  readonly value?: Value;
  /** Why the latest request failed. There is then no value. */
  readonly error?: unknown;
  /** False while the result is that of an earlier query. */
  readonly isCurrent: boolean;
}

/** Starts again whenever `query` changes. */
export function usePolled<Value>(query: string, load: (signal: AbortSignal) => Promise<Value>): Polled<Value> {
  const [state, setState] = useState<{ query?: string; value?: Value; error?: unknown }>({});
  useEffect(
    () =>
      whileVisible(async (signal) => {
        while (!signal.aborted) {
          const startedMs = performance.now();
          const result: typeof state = await load(signal).then(
            (value) => ({ value }),
            (error: unknown) => ({ error }),
          );
          if (signal.aborted) return;
          setState({ ...result, query });
          if (isRefusal(result.error)) return;
          await delay(Math.max(PAUSE_MS_MIN, 'error' in result ? 0 : BACKOFF * (performance.now() - startedMs)));
        }
      }),
    [query],
  );
  return { ...state, isCurrent: state.query === query };
}
