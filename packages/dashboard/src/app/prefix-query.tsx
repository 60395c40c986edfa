/**
 * What a listing by prefix shows, with its filter and its pager.
 *
 * State: the typed prefix, the listed one, which follows after a pause in typing, and the names of the pages up to the
 * shown one.
 */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { BytesText } from './keys/bytes-text.tsx';
import type { Bytes } from './keys/bytes.ts';
import { fromText, startsWith } from './keys/bytes.ts';
import { Pager } from './pager.tsx';

const TYPING_PAUSE_MS = 200;
const NO_PREFIX = fromText('');
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

interface PrefixQuery {
  readonly typed: Bytes;
  readonly prefix: Bytes;
  readonly pages: readonly string[];
  /** Whether typing has led to the listed prefix. */
  readonly isTyped: boolean;
  readonly setTyped: (prefix: Bytes) => void;
  /** Lists a prefix at once. */
  readonly open: (prefix: Bytes, pages?: readonly string[]) => void;
}

/** Whether a token with these prefixes may list `prefix`. */
export function mayList(tokenPrefixes: readonly Bytes[], prefix: Bytes): boolean {
  return tokenPrefixes.length === 0 || tokenPrefixes.some((own) => startsWith(prefix, own));
}

/** The prefix at which a token starts: its only one, or else the empty one. */
export function homeOf([first = NO_PREFIX, ...others]: readonly Bytes[]): Bytes {
  return others.length === 0 ? first : NO_PREFIX;
}

export function usePrefixQuery(initial: Bytes): PrefixQuery {
  const [typed, setTyped] = useState(initial);
  const [listed, setListed] = useState({ prefix: initial, pages: [] as readonly string[], isTyped: false });
  const { prefix } = listed;
  useEffect(() => {
    if (typed === prefix) return undefined;
    const timer = setTimeout(() => setListed({ prefix: typed, pages: [], isTyped: true }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, prefix]);
  const open: PrefixQuery['open'] = (prefix, pages = []) => {
    setTyped(prefix);
    setListed({ prefix, pages, isTyped: false });
  };
  return { ...listed, typed, setTyped, open };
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

/** Takes the place of a listing that the token may not see. */
export function TokenPrefixes({
  prefixes,
  onOpen,
}: {
  readonly prefixes: readonly Bytes[];
  readonly onOpen: (prefix: Bytes) => void;
}): JSX.Element {
  return (
    <div class="token-prefixes">
      <p class="muted">This token is limited to {prefixes.length === 1 ? 'this prefix' : 'these prefixes'}:</p>
      {prefixes.map((prefix) => (
        <button class="link" onClick={() => onOpen(prefix)}>
          <BytesText bytes={prefix} />
        </button>
      ))}
    </div>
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
