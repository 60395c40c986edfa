/**
 * One page of keys, kept current. The watch only marks the page as outdated, and a new listing replaces it, so the page
 * never has to merge events and holds no more than one listing.
 *
 * Bounds: one listing at a time, at most one a second, and fewer if they are slow. A watch that exceeds its byte budget
 * or fails is closed for a while, during which the page is polled.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import { isRefusal } from '../api-errors.ts';
import { request } from '../api.ts';
import { delay, whileVisible } from '../while-visible.ts';
import type { Bytes } from './bytes.ts';
import { percentEncode } from './bytes.ts';
import type { KeyPage, KeyQuery } from './key-api.ts';
import { listKeys } from './key-api.ts';

const CHECK_INTERVAL_MS = 100;
const LIST_INTERVAL_MS = 1000;
/** After a listing, the page waits this many times as long as the listing took, up to a limit. */
const LIST_BACKOFF = 4;
const LIST_PAUSE_MS_MAX = 5000;
/**
 * A watch does not report a change of only the TTL, so a page is also listed again at this age, and when a TTL on it
 * ends.
 */
const PAGE_AGE_MS_MAX = 10_000;
/** Beyond this, the page is always outdated, and polling costs the node less. */
const WATCH_BYTES_PER_SECOND_MAX = 16 * 1024;
const WATCH_PAUSE_MS = 10_000;

export interface KeyPageState {
  /** The latest listing. It outlives an outage, but not a refusal. */
  readonly page?: KeyPage | undefined;
  /** Why the latest listing failed. */
  readonly error?: unknown;
}

interface Freshness {
  isWatched: boolean;
  isOutdated: boolean;
}

/** Lists nothing unless `isAllowed`. */
export function useKeyPage(keyQuery: KeyQuery, isAllowed: boolean): KeyPageState & { isCurrent: boolean } {
  const { prefix, ...others } = keyQuery;
  const query = JSON.stringify([percentEncode(prefix), others]);
  const [state, setState] = useState<KeyPageState & { query?: string }>({});
  const freshness = useRef<Freshness>({ isWatched: false, isOutdated: true }).current;

  useEffect(
    () => (isAllowed ? whileVisible((signal) => keepWatching(prefix, freshness, signal)) : undefined),
    [percentEncode(prefix)],
  );
  useEffect(() => {
    if (!isAllowed) return setState({ query });
    const show = ({ page, error }: KeyPageState): void =>
      setState((last) => ({
        query,
        error,
        page: page ?? (last.query === query && !isRefusal(error) ? last.page : undefined),
      }));
    return whileVisible((signal) => keepListing(() => listKeys(keyQuery, signal), show, freshness, signal));
  }, [query]);
  return { ...state, isCurrent: state.query === query };
}

async function keepListing(
  list: () => Promise<KeyPage>,
  show: (state: KeyPageState) => void,
  freshness: Freshness,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const startedMs = performance.now();
    freshness.isOutdated = false;
    const state: KeyPageState = await list().then(
      (page) => ({ page }),
      (error: unknown) => ({ error }),
    );
    if (signal.aborted) return;
    show(state);
    if (isRefusal(state.error)) return;

    const backoffMs = LIST_BACKOFF * (performance.now() - startedMs);
    await delay(Math.min(Math.max(LIST_INTERVAL_MS, backoffMs), LIST_PAUSE_MS_MAX));
    const ends = state.page?.entries.map(({ expiry }) => expiry?.endsAtMs ?? Infinity) ?? [];
    const staleAtMs = Math.min(startedMs + PAGE_AGE_MS_MAX, ...ends);
    while (
      state.page &&
      freshness.isWatched &&
      !freshness.isOutdated &&
      performance.now() < staleAtMs &&
      !signal.aborted
    )
      await delay(CHECK_INTERVAL_MS);
  }
}

async function keepWatching(prefix: Bytes, freshness: Freshness, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const error = await watch(prefix, freshness, signal).catch((error: unknown) => error);
    freshness.isWatched = false;
    if (isRefusal(error)) return;
    await delay(WATCH_PAUSE_MS);
  }
}

/** Returns when the stream ends or exceeds its budget. */
async function watch(prefix: Bytes, freshness: Freshness, signal: AbortSignal): Promise<void> {
  const { body } = await request(`/v1/watch?prefix=${percentEncode(prefix)}`, { signal });
  if (body === null) return;
  // A change may lie between the last listing and the start of the watch.
  freshness.isOutdated = freshness.isWatched = true;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  let tail = '\n';
  let second = 0;
  let bytes = 0;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    // Heartbeats are comments. The tail covers a field name that two chunks share.
    const text = tail + chunk.value;
    if (text.includes('\nevent:')) freshness.isOutdated = true;
    tail = text.slice(-'event:'.length);

    const now = Math.floor(performance.now() / 1000);
    bytes = chunk.value.length + (now === second ? bytes : 0);
    second = now;
    if (bytes > WATCH_BYTES_PER_SECOND_MAX) return reader.cancel();
  }
}
