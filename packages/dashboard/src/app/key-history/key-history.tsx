/**
 * A dialog that lists the changes of one key, and reverts it.
 *
 * State: the version that awaits confirmation, and the result of the last revert. The list is not live: a revert
 * succeeds only if the key is still as the newest listed change left it. After a conflict the list is loaded again, and
 * the user must choose again.
 */
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, explainWriteError, ProxyError } from '../api-errors.ts';
import { BytesText } from '../keys/bytes-text.tsx';
import type { Bytes } from '../keys/bytes.ts';
import { ChangeList } from './change-list.tsx';
import type { KeyVersion } from './history-api.ts';
import { revertKey } from './history-api.ts';
import { useChanges } from './use-changes.ts';

const CONFLICT =
  'Conflict: the key has changed since its history was loaded. Nothing was written. Check the newest change, and revert again.';

interface Props {
  readonly name: Bytes;
  readonly isReadOnly: boolean;
  readonly onClose: () => void;
}

export function KeyHistory({ name, isReadOnly, onClose }: Props): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const { changes, next, isLoading, error, load } = useChanges(name);
  const [chosen, setChosen] = useState<KeyVersion>();
  const [restoreTtl, setRestoreTtl] = useState(false);
  const [isWriting, setIsWriting] = useState(false);
  const [result, setResult] = useState<{ readonly tone: 'good' | 'bad'; readonly text: string }>();
  const [newest] = changes;
  useLayoutEffect(() => dialog.current?.showModal(), []);

  const choose = (version?: KeyVersion): void => {
    setChosen(version);
    setRestoreTtl(false);
    setResult(undefined);
  };
  const reload = (): void => {
    choose(undefined);
    load();
  };
  const revert = async ({ version }: KeyVersion): Promise<void> => {
    if (isWriting || newest === undefined) return;
    setIsWriting(true);
    try {
      const reverted = await revertKey(name, version, newest, restoreTtl);
      const note = reverted?.deadlineUnknown ? ' The history lacks its deadline, so check its TTL.' : '';
      reload();
      setResult(
        reverted ? { tone: 'good', text: `Reverted to version ${version}.${note}` } : { tone: 'bad', text: CONFLICT },
      );
    } catch (error) {
      setResult({ tone: 'bad', text: explainWriteError(error) });
    } finally {
      setIsWriting(false);
    }
  };
  const controlsOf = (version: KeyVersion): JSX.Element | false =>
    !isReadOnly && (
      <button
        class="small"
        aria-label={`Revert to version ${version.version}`}
        aria-pressed={version === chosen}
        disabled={isWriting}
        onClick={() => choose(version)}
      >
        Revert
      </button>
    );

  return (
    <dialog class="card key-history" ref={dialog} aria-labelledby="history-title" onClose={onClose}>
      <header>
        <h2 id="history-title">
          History of <BytesText bytes={name} />
        </h2>
        <div class="row">
          <button onClick={reload}>Refresh</button>
          <button onClick={() => dialog.current?.close()}>Close</button>
        </div>
      </header>
      <div class="scroll">
        <ChangeList changes={changes} next={next} controlsOf={controlsOf} />
        {newest === undefined && error === undefined && (
          <p class="empty">{isLoading ? 'Loading…' : 'No change of this key is retained.'}</p>
        )}
        {next !== undefined && (
          <button aria-disabled={isLoading} onClick={() => isLoading || load(next)}>
            Older changes
          </button>
        )}
      </div>
      {error !== undefined && (
        <p class="notice bad" role="alert">
          The history cannot be listed: {causeOf(error)}
        </p>
      )}
      {result && (
        <p class={`notice ${result.tone}`} role="alert">
          {result.text}
        </p>
      )}
      {chosen && (
        <div class="notice warn row" role="group" aria-labelledby="revert-question">
          <p id="revert-question" role="status">
            Revert to version {chosen.version}?{' '}
            {chosen.value ? 'This writes its value again.' : 'This deletes the key.'}
          </p>
          {chosen.value && (
            <label class="row">
              <input
                type="checkbox"
                checked={restoreTtl}
                disabled={isWriting}
                onInput={() => setRestoreTtl(!restoreTtl)}
              />
              Restore TTL
            </label>
          )}
          <button class="danger" aria-disabled={isWriting} onClick={() => void revert(chosen)}>
            Confirm revert
          </button>
          <button disabled={isWriting} onClick={() => choose(undefined)}>
            Cancel
          </button>
        </div>
      )}
    </dialog>
  );
}

function causeOf(error: unknown): string {
  return error instanceof ApiError || error instanceof ProxyError ? error.message : 'the node does not answer';
}
