/**
 * What a listing by prefix shows, with its filter and its pager.
 *
 * State: the typed prefix, the listed one, which follows after a pause in typing, and the names of the pages up to the
 * shown one.
 */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from './keys/bytes.ts';
import { fromText } from './keys/bytes.ts';
import { Pager } from './pager.tsx';

const TYPING_PAUSE_MS = 200;
const NO_PREFIX = fromText('');
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

interface PrefixQuery {
  readonly typed: Bytes;
  readonly prefix: Bytes;
  readonly pages: readonly string[];
  readonly setTyped: (prefix: Bytes) => void;
  /** Lists a prefix at once. */
  readonly open: (prefix: Bytes, pages?: readonly string[]) => void;
}

export function usePrefixQuery(): PrefixQuery {
  const [typed, setTyped] = useState(NO_PREFIX);
  const [{ prefix, pages }, setListed] = useState({ prefix: NO_PREFIX, pages: [] as readonly string[] });
  useEffect(() => {
    if (typed === prefix) return undefined;
    const timer = setTimeout(() => setListed({ prefix: typed, pages: [] }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, prefix]);
  const open: PrefixQuery['open'] = (prefix, pages = []) => {
    setTyped(prefix);
    setListed({ prefix, pages });
  };
  return { typed, prefix, pages, setTyped, open };
}

export function PrefixFilter({ label, query }: { readonly label: string; readonly query: PrefixQuery }): JSX.Element {
  return (
    <input
      type="search"
      class="mono"
      aria-label={label}
      placeholder="Filter by prefix"
      spellcheck={false}
      value={UTF8.decode(query.typed)}
      onInput={(event) => query.setTyped(fromText(event.currentTarget.value))}
    />
  );
}

/** `next` names the page after the shown one. */
export function PrefixPager({
  query: { prefix, pages, open },
  next,
}: {
  readonly query: PrefixQuery;
  readonly next: string | undefined;
}): JSX.Element {
  return (
    <Pager
      page={pages.length + 1}
      onPrevious={pages.length === 0 ? undefined : () => open(prefix, pages.slice(0, -1))}
      onNext={next === undefined ? undefined : () => open(prefix, [...pages, next])}
    />
  );
}
