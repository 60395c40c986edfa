/**
 * A dialog that shows, creates, edits or deletes one key.
 *
 * State: the draft, and the base, which is the stored state that the user has seen. A write succeeds only if the key is
 * still at the base. After a conflict the draft stays, and the stored value is shown and becomes the base. If the
 * key has vanished instead, its TTL or lease cannot be kept, so the user must choose a TTL. A deletion, and a
 * save that breaks JSON or changes an indexed record, wait for a confirmation, which any further edit withdraws.
 */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { useWrite } from '../abandoned-writes.tsx';
import { explainWriteError } from '../api-errors.ts';
import { closeDialog, Dialog } from '../dialog.tsx';
import { Question } from '../question.tsx';
import { brokenJson } from './broken-json.ts';
import { BytesText } from './bytes-text.tsx';
import type { Bytes } from './bytes.ts';
import { fromText } from './bytes.ts';
import { draftOf, valueOf } from './draft.ts';
import { expirySentence } from './expiry-text.tsx';
import type { Entry, Stored } from './key-api.ts';
import { readEntry } from './key-api.ts';
import { swapKey } from './key-writes.ts';
import { TIMEOUT_MS } from './listing-api.ts';
import { isRedisValue } from './redis-api.ts';
import { RedisMembers } from './redis-members.tsx';
import { UniquenessNotice, useIndexing } from './uniqueness.tsx';
import { ValueField } from './value-field.tsx';
import { ValueStart } from './value-start.tsx';

/** A write that awaits confirmation. */
interface Proposal {
  readonly question: string;
  /** Undefined for a deletion. */
  readonly value: Bytes | undefined;
}

interface Props {
  /** Absent for a new key. */
  readonly entry: Entry | undefined;
  /** The start of a new key's name. */
  readonly prefix: string;
  readonly isReadOnly: boolean;
  readonly onClose: () => void;
}

export function KeyEditor({ entry, prefix, isReadOnly, onClose }: Props): JSX.Element {
  const form = useRef<HTMLFormElement>(null);
  const send = useWrite();
  const [name, setName] = useState(prefix);
  const [draft, setDraft] = useState(() => draftOf(entry?.value ?? fromText('')));
  const [ttl, setTtl] = useState('');
  const [base, setBase] = useState<Stored | undefined>(entry);
  const [hasVanished, setHasVanished] = useState(false);
  const ttlInput = useRef<HTMLInputElement>(null);
  const [problem, setProblem] = useState<JSX.Element | string>();
  const [proposal, setProposal] = useState<Proposal>();
  const [isBusy, setIsBusy] = useState(false);
  const isRedis = base !== undefined && isRedisValue(base);
  const key = entry?.key ?? fromText(name);
  const { indexing, result: indexLookUp } = useIndexing(isReadOnly ? [] : [key]);

  const write = async (value: Bytes | undefined): Promise<void> => {
    const swap = { key, version: base?.version, value, ttl: ttl.trim() };
    const description = (
      <>
        {value ? 'saving' : 'deleting'} <BytesText bytes={key} />
      </>
    );
    setProposal(undefined);
    setIsBusy(true);
    try {
      if (await send(description, (signal) => swapKey(swap, signal))) return form.current?.closest('dialog')?.close();
      setProblem('Conflict: the key has changed. Nothing was written.');
      const stored = await readEntry(key, AbortSignal.timeout(TIMEOUT_MS)).catch(() => base);
      if (stored === base) return;
      setBase(stored);
      setHasVanished(stored === undefined);
      setProblem(<Conflict stored={stored} isNew={base === undefined} isDeletion={value === undefined} />);
    } catch (error) {
      setProblem(explainWriteError(error));
    } finally {
      setIsBusy(false);
    }
  };
  const save = (event: Event): void => {
    event.preventDefault();
    // Enter in the key's field submits the form even without a Save button.
    if (isBusy || isRedis) return;
    const value = valueOf(draft);
    if (typeof value === 'string') setProblem(value);
    else if (hasVanished && ttl.trim() === '') askForTtl();
    else void writeOrAsk(value);
  };
  const writeOrAsk = async (value: Bytes): Promise<void> => {
    setIsBusy(true);
    const question = questionBeforeSaving((base ?? entry)?.value, value, (await indexLookUp) === 'indexed');
    if (question === undefined) return write(value);
    setProposal({ question, value });
    setIsBusy(false);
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
    <Dialog titleId="editor-title" onClose={onClose}>
      <header>
        <h2 id="editor-title">{entry === undefined ? 'New key' : <BytesText bytes={key} lengthMax={4096} />}</h2>
        {base && <span class="badge">version {base.version}</span>}
      </header>
      <form ref={form} onSubmit={save} onInput={() => setProposal(undefined)}>
        {entry === undefined && (
          <label>
            Key
            <input
              class="mono"
              required
              readOnly={isBusy}
              spellcheck={false}
              value={name}
              onInput={(event) => rename(event.currentTarget.value)}
            />
          </label>
        )}
        {isRedis ? (
          <RedisMembers name={key} />
        ) : (
          <ValueField draft={draft} isReadOnly={isReadOnly || isBusy} onChange={setDraft} />
        )}
        {!isReadOnly && !isRedis && (
          <label>
            {hasVanished ? 'New TTL' : 'New TTL (optional)'}
            <input
              ref={ttlInput}
              aria-required={hasVanished}
              name="ttl"
              readOnly={isBusy}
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
        <UniquenessNotice indexing={indexing} />
        <p class="muted">
          {expirySentence(base?.expiry)}{' '}
          <span hidden={isRedis}>
            {isReadOnly
              ? 'This token may only read.'
              : base === undefined
                ? 'Saving succeeds only if the key does not exist.'
                : `Saving succeeds only at this version, and ${ttl.trim() === '' ? 'keeps' : 'replaces'} any TTL or lease.`}
          </span>
        </p>
        <div class="row">
          {!isReadOnly && !isRedis && (
            <button class="primary" aria-disabled={isBusy || draft.shortened !== undefined}>
              Save
            </button>
          )}
          <button type="button" onClick={closeDialog}>
            {isReadOnly || isRedis ? 'Close' : 'Cancel'}
          </button>
          {base && !isReadOnly && (
            <button
              type="button"
              class="danger"
              aria-disabled={isBusy}
              onClick={() => isBusy || setProposal({ question: 'Delete this key?', value: undefined })}
            >
              Delete
            </button>
          )}
        </div>
        {isBusy && <p role="status">Waiting for the node…</p>}
        {proposal && (
          <Question key={proposal.question} text={proposal.question}>
            <button type="button" class="danger" onClick={() => void write(proposal.value)}>
              {proposal.value ? 'Save anyway' : 'Confirm deletion'}
            </button>
            <button type="button" onClick={() => setProposal(undefined)}>
              Keep editing
            </button>
          </Question>
        )}
      </form>
    </Dialog>
  );
}

interface ConflictProps {
  readonly stored: Stored | undefined;
  readonly isNew: boolean;
  readonly isDeletion: boolean;
}

function Conflict({ stored, isNew, isDeletion }: ConflictProps): JSX.Element {
  if (isDeletion && stored === undefined) return <p>The key has already expired or been deleted.</p>;
  if (isDeletion && stored && isRedisValue(stored))
    return <p>Conflict: the key has changed. Nothing was written. Try again to delete version {stored.version}.</p>;
  if (stored === undefined)
    return (
      <p>
        Conflict: the key has expired or was deleted. Nothing was written. To create it again, enter a TTL, or "none"
        for a permanent key, and save.
      </p>
    );
  if (isRedisValue(stored))
    return <p>Conflict: the key holds a Redis value, which only Redis commands can change. Nothing was written.</p>;
  return (
    <>
      <p>
        Conflict: the key {isNew ? 'already exists' : 'has changed'}. Nothing was written. Try again to replace version{' '}
        {stored.version}, which is:
      </p>
      <p class="stored">
        <ValueStart bytes={stored.value} />
      </p>
    </>
  );
}

function questionBeforeSaving(before: Bytes | undefined, after: Bytes, isIndexed: boolean): string | undefined {
  const syntaxError = before && brokenJson(before, after);
  if (syntaxError !== undefined)
    return `The value was JSON, and is no longer valid JSON (${syntaxError}). Save it anyway?`;
  return isIndexed ? 'Save this record without a check of uniqueness?' : undefined;
}
