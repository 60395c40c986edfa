/** Keys by prefix, a page at a time. State: the prefix, the names of the pages up to the shown one, and the key of the open dialog. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { ApiError, ProxyError, statusOf } from '../api-errors.ts';
import { Badge } from '../badge.tsx';
import { formatBytes } from '../format.ts';
import { KeyHistory } from '../key-history/key-history.tsx';
import { Pager } from '../pager.tsx';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromText, percentEncode } from './bytes.ts';
import type { Entry } from './key-api.ts';
import { KeyEditor } from './key-editor.tsx';
import { useKeyPage } from './use-key-page.ts';

const TYPING_PAUSE_MS = 200;

export function KeyBrowser({ isReadOnly }: { readonly isReadOnly: boolean }): JSX.Element {
  const [typed, setTyped] = useState('');
  const [{ prefix, pages }, setQuery] = useState({ prefix: '', pages: [] as string[] });
  const [editing, setEditing] = useState<{ readonly entry?: Entry }>();
  const [historyKey, setHistoryKey] = useState<Bytes>();
  const { page, error, isCurrent } = useKeyPage(prefix, pages.at(-1));
  const next = isCurrent ? page?.next : undefined;
  // A dialog's close event can arrive after the next dialog has opened.
  const closeHistory = (): void => setHistoryKey((open) => (open === historyKey ? undefined : open));

  useEffect(() => {
    if (typed === prefix) return undefined;
    const timer = setTimeout(() => setQuery({ prefix: typed, pages: [] }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed, prefix]);

  return (
    <section class="card keys" aria-labelledby="keys-title">
      <header>
        <div class="row">
          <h2 id="keys-title">Keys</h2>
          {page && (error === undefined ? <Badge tone="good">Live</Badge> : <Badge tone="warn">Outdated</Badge>)}
        </div>
        <div class="row">
          <input
            type="search"
            class="mono"
            aria-label="Filter keys by prefix"
            placeholder="Filter by prefix"
            spellcheck={false}
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
          {!isReadOnly && (
            <button disabled={statusOf(error) === 403} onClick={() => setEditing({})}>
              New key
            </button>
          )}
        </div>
      </header>
      {error !== undefined && (
        <p class="notice" role="status">
          {explain(error)}
        </p>
      )}
      {page?.entries.length === 0 && (
        <p class="empty">
          {pages.length > 0 ? 'No more keys.' : prefix === '' ? 'There are no keys yet.' : 'No key has this prefix.'}
        </p>
      )}
      {page !== undefined && page.entries.length > 0 && (
        <KeyTable entries={page.entries} onOpen={(entry) => setEditing({ entry })} onHistory={setHistoryKey} />
      )}
      <p class="by-name muted">
        {typed === '' ? (
          'For the history of a deleted key, enter its name as the filter.'
        ) : (
          <button class="link" onClick={() => setHistoryKey(fromText(typed))}>
            History of the key <BytesText bytes={fromText(typed)} />
          </button>
        )}
      </p>
      <Pager
        page={pages.length + 1}
        onPrevious={pages.length === 0 ? undefined : () => setQuery({ prefix, pages: pages.slice(0, -1) })}
        onNext={next === undefined ? undefined : () => setQuery({ prefix, pages: [...pages, next] })}
      />
      {editing && (
        <KeyEditor
          entry={editing.entry}
          prefix={prefix}
          isReadOnly={isReadOnly}
          onClose={() => setEditing(undefined)}
        />
      )}
      {historyKey && <KeyHistory key={historyKey} name={historyKey} isReadOnly={isReadOnly} onClose={closeHistory} />}
    </section>
  );
}

function KeyTable({
  entries,
  onOpen,
  onHistory,
}: {
  readonly entries: readonly Entry[];
  readonly onOpen: (entry: Entry) => void;
  readonly onHistory: (key: Bytes) => void;
}): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th>Key</th>
          <th>Value</th>
          <th class="number wide-only">Size</th>
          <th class="number wide-only version">Version</th>
          <th class="number">
            <span class="visually-hidden">History</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {entries.map((entry) => (
          <tr key={percentEncode(entry.key)}>
            <th scope="row">
              <button class="link" onClick={() => onOpen(entry)}>
                <BytesText bytes={entry.key} />
              </button>
            </th>
            <td>
              <BytesText bytes={entry.value} />
            </td>
            <td class="number muted wide-only">{formatBytes(entry.value.length)}</td>
            <td class="number muted wide-only">{entry.version}</td>
            <td class="number">
              <button class="link" onClick={() => onHistory(entry.key)}>
                History
              </button>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function explain(error: unknown): string {
  if (error instanceof ProxyError) return `Keys cannot be listed: ${error.message}.`;
  if (!(error instanceof ApiError)) return 'Keys cannot be listed: the node does not answer.';
  return error.status === 403
    ? `This token may not list these keys (${error.message}). If it is limited to prefixes, enter one as the filter.`
    : `Keys cannot be listed: ${error.message}`;
}
