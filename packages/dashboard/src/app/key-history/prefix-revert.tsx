/**
 * A dialog that reverts the keys under a prefix to a moment.
 *
 * State: the form, the preview that awaits confirmation, and the progress or outcome. Only the plan of the shown
 * preview is ever applied. It stays after a failure, so that the revert continues to the same moment.
 */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { readPhrase } from '@kvorum/common/internal';
import { useWrite } from '../abandoned-writes.tsx';
import { ApiError, ProxyError } from '../api-errors.ts';
import { closeDialog, Dialog } from '../dialog.tsx';
import { BytesText } from '../keys/bytes-text.tsx';
import type { Bytes } from '../keys/bytes.ts';
import { bytesOf } from '../keys/key-api.ts';
import { UniquenessNotice, useIndexing } from '../keys/uniqueness.tsx';
import { Question } from '../question.tsx';
import { formatMoment } from './moment.ts';
import type { RevertOutcome } from './prefix-revert-api.ts';
import { applyRevert, previewRevert, RevertInterrupted, writesOf } from './prefix-revert-api.ts';
import { RevertedKeys } from './reverted-keys.tsx';

/** The width of the time field, which shows a whole time with milliseconds and a zone. */
const TIME_LENGTH = 30;

interface View {
  readonly preview?: RevertOutcome;
  readonly result?: RevertOutcome;
  /** What is running. */
  readonly progress?: string;
  readonly error?: string;
  /** The moment to offer, if the history does not reach back to the given one. */
  readonly earliest?: string | undefined;
}

interface Props {
  readonly prefix: Bytes;
  /** The moment to preview at once. */
  readonly moment?: string;
  readonly onClose: () => void;
}

export function PrefixRevert({ prefix, moment, onClose }: Props): JSX.Element {
  const write = useWrite();
  const [controller] = useState(() => new AbortController());
  const [to, setTo] = useState(moment ?? '10m');
  const [restoreTtl, setRestoreTtl] = useState(false);
  const [{ preview, result, progress, error, earliest }, setView] = useState<View>({});
  const isRunning = progress !== undefined;
  const shown = preview ?? result;
  const { indexing } = useIndexing(preview?.keys.map(({ key, keyBase64 }) => bytesOf(key, keyBase64)) ?? []);
  const hasUnlistedKeys = preview !== undefined && writesOf(preview) > preview.keys.length;
  const canConfirm = !isRunning && indexing !== undefined;

  const load = (moment: string): void => {
    if (isRunning) return;
    setTo(moment);
    setView({ progress: 'Reading the history…' });
    previewRevert(prefix, moment, restoreTtl, controller.signal).then(
      (outcome) => setView({ preview: outcome }),
      (cause: unknown) => setView({ error: `There is no preview: ${causeOf(cause)}`, earliest: earliestOf(cause) }),
    );
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    load(to.trim());
  };
  const apply = (preview: RevertOutcome): void => {
    if (!canConfirm) return;
    const show = (done: number): void =>
      setView({ preview, progress: `${done} of ${writesOf(preview)} keys reverted…` });
    show(0);
    const description = (
      <>
        the revert of the keys under <BytesText bytes={prefix} /> to {formatMoment(preview.to)}
      </>
    );
    write(description, (signal) => applyRevert(prefix, preview.plan, signal, (counts) => show(writesOf(counts)))).then(
      (outcome) => setView({ result: outcome }),
      (cause: unknown) =>
        setView({ preview, error: `The revert has not finished: ${causeOf(cause)}`, earliest: earliestOf(cause) }),
    );
  };
  useEffect(() => {
    if (moment !== undefined) load(moment);
    return () => controller.abort();
  }, []);

  return (
    <Dialog class="key-history" titleId="revert-title" onClose={onClose}>
      <header>
        <h2 id="revert-title">
          Revert the keys under <BytesText bytes={prefix} />
        </h2>
        <button onClick={closeDialog}>Close</button>
      </header>
      <form class="row" onSubmit={submit} onInput={() => setView({})}>
        <label class="row">
          To{' '}
          <input
            name="to"
            size={TIME_LENGTH}
            value={to}
            readOnly={isRunning}
            onInput={(event) => setTo(event.currentTarget.value)}
          />
        </label>
        <label class="row">
          <input type="checkbox" checked={restoreTtl} disabled={isRunning} onInput={() => setRestoreTtl(!restoreTtl)} />
          Restore TTLs
        </label>
        <button aria-disabled={isRunning}>Preview</button>
      </form>
      <small class="muted">How long ago, such as 10m, or a time such as 2030-01-31T09:00:00Z.</small>
      {shown && <RevertedKeys outcome={shown} />}
      {progress !== undefined && <p role="status">{progress}</p>}
      {error !== undefined && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
      {earliest !== undefined && preview === undefined && (
        <button onClick={() => load(earliest)}>Preview the earliest moment</button>
      )}
      {result && (
        <p class={`notice ${result.skipped + result.excluded.length === 0 ? 'good' : 'warn'}`} role="alert">
          Reverted: {result.restored} restored, {result.deleted} deleted, {result.skipped} skipped.
          {lostTtlsText(result)}
        </p>
      )}
      {preview && (
        <Question text={planText(preview)}>
          <UniquenessNotice indexing={indexing === 'plain' && hasUnlistedKeys ? 'unknown' : indexing} />
          {writesOf(preview) > 0 && (
            <button class="danger" aria-disabled={!canConfirm} onClick={() => apply(preview)}>
              {error === undefined ? 'Confirm revert' : 'Continue revert'}
            </button>
          )}
        </Question>
      )}
    </Dialog>
  );
}

function planText(preview: RevertOutcome): string {
  const { to, restored, deleted, skipped, atomic } = preview;
  const plan = `Revert to ${formatMoment(to)}: restore ${restored}, delete ${deleted} and skip ${skipped}.`;
  return `${plan}${lostTtlsText(preview) ?? ''}${atomic ? '' : ' This takes several transactions.'}`;
}

function lostTtlsText({ withoutDeadline, withoutTtl }: RevertOutcome): string | undefined {
  if (withoutDeadline === undefined) return undefined;
  const cause = ` The history lacks the deadline of ${withoutDeadline === 1 ? '1 key' : `${withoutDeadline} keys`}.`;
  if (withoutTtl === undefined) return cause;
  return `${cause} ${withoutTtl === 1 ? '1 key comes back without its' : `${withoutTtl} keys come back without their`} TTL.`;
}

function earliestOf(error: unknown): string | undefined {
  return readPhrase(causeOf(error), 'earliest-moment');
}

function causeOf(error: unknown): string {
  const isExplained = error instanceof ApiError || error instanceof ProxyError || error instanceof RevertInterrupted;
  return isExplained ? error.message : 'the node does not answer';
}
