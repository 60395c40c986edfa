/**
 * Keys and folders by prefix, a page at a time, or their usage. State: the query, the mode, its separators, and the key
 * of the open dialog. The URL repeats the query's prefix and the editor's key.
 */
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { explainListError, statusOf } from '../api-errors.ts';
import { Badge } from '../badge.tsx';
import { KeyHistory } from '../key-history/key-history.tsx';
import { PrefixRevert } from '../key-history/prefix-revert.tsx';
import { homeOf, mayList, PrefixFilter, PrefixPager, TokenPrefixes, usePrefixQuery } from '../prefix-query.tsx';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { percentEncode, toText } from './bytes.ts';
import { FolderPath } from './folder-path.tsx';
import { rootOf } from './index-api.ts';
import { readAddress, writeAddress } from './key-address.ts';
import type { Entry } from './key-api.ts';
import { foldersOf } from './key-api.ts';
import { KeyCount } from './key-count.tsx';
import { KeyEditor } from './key-editor.tsx';
import { KeyTable } from './key-table.tsx';
import { KeyUsage } from './key-usage.tsx';
import { LinkedKey } from './linked-key.tsx';
import { useKeyPage } from './use-key-page.ts';

const SEPARATORS = { list: ['/', ':', '.', ''], usage: ['/:', '/', ':', '.'] };

interface Props {
  readonly isReadOnly: boolean;
  /** Empty if the viewer is not limited to prefixes. */
  readonly tokenPrefixes: readonly Bytes[];
}

/** A new key has neither field. A key from the URL lacks its entry until that has been read. */
interface Editing {
  readonly key?: Bytes;
  readonly entry?: Entry;
}

export function KeyBrowser({ isReadOnly, tokenPrefixes }: Props): JSX.Element {
  const path = useRef<HTMLElement>(null);
  const [mode, setMode] = useState<keyof typeof SEPARATORS>('list');
  const [separators, setSeparators] = useState({ list: '/', usage: '/:' });
  const home = homeOf(tokenPrefixes);
  const [initial] = useState(() => readAddress(home));
  const query = usePrefixQuery(initial.prefix);
  const { typed, prefix, pages } = query;
  const [editing, setEditing] = useState<Editing | undefined>(initial.key && { key: initial.key });
  const [historyKey, setHistoryKey] = useState<Bytes>();
  const [revertedPrefix, setRevertedPrefix] = useState<Bytes>();
  const isAllowed = mayList(tokenPrefixes, prefix);
  const root = pages.length === 0 ? rootOf(prefix) : undefined;
  const ownRoot = root && mayList(tokenPrefixes, root) ? root : undefined;
  const listing = useKeyPage({ prefix, separator: separators.list, pageName: pages.at(-1), ownRoot }, isAllowed);
  const { page, error }: Partial<typeof listing> = mode === 'list' ? listing : {};
  const rows = page && page.indexes.length + page.folders.length + page.entries.length;
  const next = listing.isCurrent ? page?.next : undefined;
  const openFolder = (folder: Bytes): void => {
    query.open(folder);
    setEditing(undefined);
    // The pressed button is about to disappear.
    path.current?.focus();
  };
  // A dialog's close event can arrive after the next dialog has opened.
  const closeEditor = (): void => setEditing((open) => (open === editing ? undefined : open));
  const closeHistory = (): void => setHistoryKey((open) => (open === historyKey ? undefined : open));
  const closeRevert = (): void => setRevertedPrefix((open) => (open === revertedPrefix ? undefined : open));

  // The field for a new key's name would drop a line ending.
  const prefixText = toText(prefix) ?? '';
  const key = editing?.key;
  useLayoutEffect(() => {
    writeAddress({ prefix, key }, home, query.isTyped && key === undefined);
  }, [prefix, key]);
  useEffect(() => {
    const follow = (): void => {
      const { prefix, key } = readAddress(home);
      query.open(prefix);
      setEditing(key && { key });
      setHistoryKey(undefined);
      setRevertedPrefix(undefined);
    };
    addEventListener('popstate', follow);
    return () => removeEventListener('popstate', follow);
  }, []);

  return (
    <section class="card keys" aria-labelledby="keys-title">
      <header>
        <div class="row">
          <h2 id="keys-title">Keys</h2>
          {page && (error === undefined ? <Badge tone="good">Live</Badge> : <Badge tone="warn">Outdated</Badge>)}
        </div>
        <div class="row">
          <PrefixFilter label="Filter keys by prefix" query={query} />
          <select
            aria-label="Folder separator"
            value={separators[mode]}
            onChange={(event) => {
              setSeparators({ ...separators, [mode]: event.currentTarget.value });
              query.open(typed);
            }}
          >
            {SEPARATORS[mode].map((each) => (
              <option key={each} value={each}>
                {each === '' ? 'No folders' : `Folders by ${Array.from(each).join(' and ')}`}
              </option>
            ))}
          </select>
          <button onClick={() => setMode(mode === 'list' ? 'usage' : 'list')}>
            {mode === 'list' ? 'Show usage' : 'Show keys'}
          </button>
          {!isReadOnly && (
            <button disabled={statusOf(listing.error) === 403} onClick={() => setEditing({})}>
              New key
            </button>
          )}
        </div>
      </header>
      <nav class="row path" aria-label="Folder" tabIndex={-1} ref={path}>
        <FolderPath folders={foldersOf(prefix, separators[mode])} onOpen={openFolder} />
        {page && error === undefined && <KeyCount key={percentEncode(prefix)} prefix={prefix} />}
      </nav>
      {mode === 'usage' && (
        <KeyUsage
          key={`${separators.usage} ${percentEncode(prefix)}`}
          prefix={prefix}
          separators={separators.usage}
          onOpen={openFolder}
        />
      )}
      {mode === 'list' && !isAllowed && <TokenPrefixes prefixes={tokenPrefixes} onOpen={openFolder} />}
      {key && !editing.entry && <LinkedKey name={key} onFound={(entry) => setEditing({ key, entry })} />}
      {error !== undefined && (
        <p class="notice" role="status">
          {explainListError('Keys', error)}
        </p>
      )}
      {rows === 0 && (
        <p class="empty">
          {pages.length > 0
            ? 'No more keys.'
            : prefix.length === 0
              ? 'There are no keys yet.'
              : 'No key has this prefix.'}
        </p>
      )}
      {page !== undefined && rows !== 0 && (
        <KeyTable
          page={page}
          onFolder={openFolder}
          onOpen={(entry) => setEditing({ key: entry.key, entry })}
          onHistory={setHistoryKey}
        />
      )}
      <p class="by-name muted">
        {typed.length === 0 ? (
          'For the history of a deleted key, enter its name as the filter.'
        ) : (
          <button class="link" onClick={() => setHistoryKey(typed)}>
            History of the key <BytesText bytes={typed} />
          </button>
        )}
      </p>
      {typed.length > 0 && !isReadOnly && (
        <p class="by-name muted">
          <button class="link" onClick={() => setRevertedPrefix(typed.slice())}>
            Revert the keys under <BytesText bytes={typed} />
          </button>
        </p>
      )}
      {mode === 'list' && <PrefixPager query={query} next={next} />}
      {editing && (editing.entry || !key) && (
        <KeyEditor
          key={editing}
          entry={editing.entry}
          prefix={/[\r\n]/.test(prefixText) ? '' : prefixText}
          isReadOnly={isReadOnly}
          onClose={closeEditor}
        />
      )}
      {historyKey && (
        <KeyHistory key={historyKey} name={historyKey} prefix={typed} isReadOnly={isReadOnly} onClose={closeHistory} />
      )}
      {revertedPrefix && <PrefixRevert key={revertedPrefix} prefix={revertedPrefix} onClose={closeRevert} />}
    </section>
  );
}
