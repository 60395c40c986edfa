/**
 * A dialog that lists the changes of one key, and reverts it.
 *
 * State: the version that awaits confirmation, and the result of the last revert. The list is not live: a revert
 * succeeds only if the key is still as the newest listed change left it. After a conflict the list is loaded again, and
 * the user must choose again. Choosing a time replaces the dialog with the revert of a prefix.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useWrite } from '../abandoned-writes.tsx';
import { ApiError, explainWriteError, ProxyError } from '../api-errors.ts';
import { closeDialog, Dialog } from '../dialog.tsx';
import { BytesText } from '../keys/bytes-text.tsx';
import type { Bytes } from '../keys/bytes.ts';
import { UniquenessNotice, useIndexing } from '../keys/uniqueness.tsx';
import { Question } from '../question.tsx';
import { ChangeList } from './change-list.tsx';
import type { KeyVersion } from './history-api.ts';
import { revertKey } from './history-api.ts';
import { PrefixRevert } from './prefix-revert.tsx';
import { useChanges } from './use-changes.ts';

const CONFLICT =
  'Conflict: the key has changed since its history was loaded. Nothing was written. Check the newest change, and revert again.';

interface Props {
  readonly name: Bytes;
  /** The keys that a revert to a time covers. If it is empty, they are those that begin with `name`. */
  readonly prefix: Bytes;
  readonly isReadOnly: boolean;
  readonly onClose: () => void;
}

export function KeyHistory({ name, prefix, isReadOnly, onClose }: Props): JSX.Element {
  const write = useWrite();
  const { changes, next, isLoading, error, load } = useChanges(name);
  const [chosen, setChosen] = useState<KeyVersion>();
  const [restoreTtl, setRestoreTtl] = useState(false);
  const [isWriting, setIsWriting] = useState(false);
  const [result, setResult] = useState<{ readonly tone: 'good' | 'bad'; readonly text: string }>();
  const [moment, setMoment] = useState<string>();
  const { indexing } = useIndexing(chosen ? [name] : []);
  const canConfirm = !isWriting && indexing !== undefined;
  const [newest] = changes;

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
    if (!canConfirm || newest === undefined) return;
    setIsWriting(true);
    try {
      const reverted = await write(
        <>
          the revert of <BytesText bytes={name} />
        </>,
        (signal) => revertKey(name, version, newest, restoreTtl, signal),
      );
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

  if (moment !== undefined)
    return <PrefixRevert prefix={prefix.length > 0 ? prefix : name} moment={moment} onClose={onClose} />;
  return (
    <Dialog class="key-history" titleId="history-title" onClose={onClose}>
      <header>
        <h2 id="history-title">
          History of <BytesText bytes={name} />
        </h2>
        <div class="row">
          <button onClick={reload}>Refresh</button>
          <button onClick={closeDialog}>Close</button>
        </div>
      </header>
      <div class="scroll">
        <ChangeList
          changes={changes}
          next={next}
          controlsOf={controlsOf}
          onRevertTo={isReadOnly || isWriting ? undefined : setMoment}
        />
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
        <Question
          text={`Revert to version ${chosen.version}? ${chosen.value ? 'This writes its value again.' : 'This deletes the key.'}`}
        >
          <UniquenessNotice indexing={indexing} />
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
          <button class="danger" aria-disabled={!canConfirm} onClick={() => void revert(chosen)}>
            Confirm revert
          </button>
          <button onClick={isWriting ? closeDialog : () => choose(undefined)}>Cancel</button>
        </Question>
      )}
    </Dialog>
  );
}

function causeOf(error: unknown): string {
  return error instanceof ApiError || error instanceof ProxyError ? error.message : 'the node does not answer';
}
