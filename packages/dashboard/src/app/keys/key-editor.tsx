/**
 * A dialog that shows, creates, edits or deletes one key.
 *
 * State: the draft, and the base, which is the stored state that the user has seen. A write succeeds only if the key is
 * still at the base. After a conflict the draft stays, and the stored value is shown and becomes the base. If the
 * key has vanished instead, its TTL or lease cannot be kept, so the user must choose a TTL.
 */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { explainWriteError } from '../api-errors.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromHex, fromText, toHex, toText } from './bytes.ts';
import { expirySentence } from './expiry-text.tsx';
import type { Entry, Stored } from './key-api.ts';
import { readKey, swapKey } from './key-api.ts';
import { LargeRedisValue } from './large-redis-value.tsx';

interface Props {
  /** Absent for a new key. */
  readonly entry: Entry | undefined;
  /** The start of a new key's name. */
  readonly prefix: string;
  readonly isReadOnly: boolean;
  readonly onClose: () => void;
}

export function KeyEditor({ entry, prefix, isReadOnly, onClose }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [name, setName] = useState(prefix);
  const [draft, setDraft] = useState(() => draftOf(entry?.value ?? fromText('')));
  const [ttl, setTtl] = useState('');
  const [base, setBase] = useState<Stored | undefined>(entry);
  const [hasVanished, setHasVanished] = useState(false);
  const ttlInput = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<JSX.Element | string>();
  const [phase, setPhase] = useState<'editing' | 'confirming' | 'writing'>('editing');
  const isLarge = base?.isLargeRedisValue === true;
  const key = entry?.key ?? fromText(name);
  useLayoutEffect(() => dialog.current?.showModal(), []);

  const write = async (value: Bytes | undefined): Promise<void> => {
    if (phase === 'writing') return;
    setPhase('writing');
    try {
      if (await swapKey(key, base?.version, value, ttl.trim())) return dialog.current?.close();
      setProblem('Conflict: the key has changed. Nothing was written.');
      const stored = await readKey(key).catch(() => base);
      if (stored === base) return;
      setBase(stored);
      setHasVanished(stored === undefined);
      setProblem(<Conflict stored={stored} isNew={base === undefined} />);
    } catch (error) {
      setProblem(explainWriteError(error));
    } finally {
      setPhase('editing');
    }
  };
  const save = (event: Event): void => {
    event.preventDefault();
    const value = draft.isHex ? fromHex(draft.text) : fromText(draft.text);
    if (value === undefined) setProblem('The value is not valid hex. Write two digits for each byte, as in 00 ff 1a.');
    else if (hasVanished && ttl.trim() === '') askForTtl();
    else void write(value);
  };
  const askForTtl = (): void => {
    setProblem(
      'Nothing was written. The key has expired or was deleted, so enter a TTL, or "none" for a permanent key.',
    );
    ttlInput.current?.focus();
  };
  const rename = (text: string): void => {
    setName(text);
    setBase(undefined);
    setHasVanished(false);
    setProblem(undefined);
  };

  return (
    <dialog class="card" ref={dialog} aria-labelledby="editor-title" onClose={onClose}>
      <header>
        <h2 id="editor-title">{entry === undefined ? 'New key' : <BytesText bytes={key} lengthMax={4096} />}</h2>
        {base && <span class="badge">version {base.version}</span>}
      </header>
      <form onSubmit={save}>
        {entry === undefined && (
          <label>
            Key
            <input
              class="mono"
              required
              spellcheck={false}
              value={name}
              onInput={(event) => rename(event.currentTarget.value)}
            />
          </label>
        )}
        {isLarge ? (
          <p>
            The key holds <LargeRedisValue />.
          </p>
        ) : (
          <label>
            {draft.isHex ? 'Value (binary, in hex)' : 'Value'}
            <textarea
              class="mono"
              rows={8}
              readOnly={isReadOnly}
              spellcheck={false}
              value={draft.text}
              onInput={(event) => setDraft({ ...draft, text: event.currentTarget.value })}
            />
          </label>
        )}
        {!isReadOnly && !isLarge && (
          <label>
            {hasVanished ? 'New TTL' : 'New TTL (optional)'}
            <input
              ref={ttlInput}
              aria-required={hasVanished}
              name="ttl"
              placeholder="90s, 10m, 24h or none"
              autocomplete="off"
              spellcheck={false}
              value={ttl}
              onInput={(event) => setTtl(event.currentTarget.value)}
            />
          </label>
        )}
        {problem !== undefined && (
          <div class="notice bad" role="alert">
            {problem}
          </div>
        )}
        <p class="muted" hidden={isLarge}>
          {expirySentence(base?.expiry)}{' '}
          {isReadOnly
            ? 'This token may only read.'
            : base === undefined
              ? 'Saving succeeds only if the key does not exist.'
              : `Saving succeeds only at this version, and ${ttl.trim() === '' ? 'keeps' : 'replaces'} any TTL or lease.`}
        </p>
        <div class="row">
          {!isReadOnly && !isLarge && (
            <button class="primary" aria-disabled={phase === 'writing'}>
              Save
            </button>
          )}
          <button type="button" onClick={() => dialog.current?.close()}>
            {isReadOnly ? 'Close' : 'Cancel'}
          </button>
          {base && !isReadOnly && (
            <button
              type="button"
              class="danger"
              aria-disabled={phase === 'writing'}
              onClick={() => (phase === 'editing' ? setPhase('confirming') : void write(undefined))}
            >
              {phase === 'confirming' ? 'Confirm deletion' : 'Delete'}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

function Conflict({ stored, isNew }: { readonly stored: Stored | undefined; readonly isNew: boolean }): JSX.Element {
  if (stored === undefined)
    return (
      <p>
        Conflict: the key has expired or was deleted. Nothing was written. To create it again, enter a TTL, or "none"
        for a permanent key, and save.
      </p>
    );
  return (
    <>
      <p>
        Conflict: the key {isNew ? 'already exists' : 'has changed'}. Nothing was written. Try again to replace version{' '}
        {stored.version}, which is:
      </p>
      <p class="stored">
        <BytesText bytes={stored.value} lengthMax={2000} />
      </p>
    </>
  );
}

function draftOf(value: Bytes): { readonly text: string; readonly isHex: boolean } {
  const text = toText(value);
  return { text: text ?? toHex(value), isHex: text === undefined };
}
