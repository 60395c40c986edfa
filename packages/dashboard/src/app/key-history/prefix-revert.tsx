/**
 * A dialog that reverts the keys under a prefix to a moment.
 *
 * State: the form, the preview that awaits confirmation, and the progress or outcome. Only the plan of the shown
 * preview is ever applied. It stays after a failure, so that the revert continues to the same moment.
 */
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { readPhrase } from '@kvorum/common/internal';
import { ApiError, ProxyError } from '../api-errors.ts';
import { BytesText } from '../keys/bytes-text.tsx';
import type { Bytes } from '../keys/bytes.ts';
import { fromText } from '../keys/bytes.ts';
import { bytesOf } from '../keys/key-api.ts';
import type { RevertOutcome } from './prefix-revert-api.ts';
import { applyRevert, previewRevert, REASONS, RevertInterrupted } from './prefix-revert-api.ts';
import { LargeRedisValue } from '../keys/large-redis-value.tsx';

const TIME = new Intl.DateTimeFormat('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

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

export function PrefixRevert({
  prefix,
  onClose,
}: {
  readonly prefix: Bytes;
  readonly onClose: () => void;
}): JSX.Element {
  const dialog = useRef<HTMLDialogElement>(null);
  const [controller] = useState(() => new AbortController());
  const [to, setTo] = useState('10m');
  const [restoreTtl, setRestoreTtl] = useState(false);
  const [{ preview, result, progress, error, earliest }, setView] = useState<View>({});
  const isRunning = progress !== undefined;
  const shown = preview ?? result;
  useLayoutEffect(() => dialog.current?.showModal(), []);
  useEffect(() => () => controller.abort(), []);

  const load = (event: Event, moment = to.trim()): void => {
    event.preventDefault();
    if (isRunning) return;
    setTo(moment);
    setView({ progress: 'Reading the history…' });
    previewRevert(prefix, moment, restoreTtl, controller.signal).then(
      (outcome) => setView({ preview: outcome }),
      (cause: unknown) => setView({ error: `There is no preview: ${causeOf(cause)}`, earliest: earliestOf(cause) }),
    );
  };
  const apply = (preview: RevertOutcome): void => {
    if (isRunning) return;
    const show = (done: number): void =>
      setView({ preview, progress: `${done} of ${writesOf(preview)} keys reverted…` });
    show(0);
    applyRevert(prefix, preview.plan, controller.signal, (counts) => show(writesOf(counts))).then(
      (outcome) => setView({ result: outcome }),
      (cause: unknown) =>
        setView({ preview, error: `The revert has not finished: ${causeOf(cause)}`, earliest: earliestOf(cause) }),
    );
  };

  return (
    <dialog
      class="card key-history"
      ref={dialog}
      aria-labelledby="revert-title"
      onCancel={(event) => isRunning && preview && event.preventDefault()}
      onClose={onClose}
    >
      <header>
        <h2 id="revert-title">
          Revert the keys under <BytesText bytes={prefix} />
        </h2>
        <button disabled={isRunning && preview !== undefined} onClick={() => dialog.current?.close()}>
          Close
        </button>
      </header>
      <form class="row" onSubmit={load} onInput={() => setView({})}>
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
      {shown && <KeyList outcome={shown} />}
      {progress !== undefined && <p role="status">{progress}</p>}
      {error !== undefined && (
        <p class="notice bad" role="alert">
          {error}
        </p>
      )}
      {earliest !== undefined && preview === undefined && (
        <button onClick={(event) => load(event, earliest)}>Preview the earliest moment</button>
      )}
      {result && (
        <p class={`notice ${result.skipped + result.excluded.length === 0 ? 'good' : 'warn'}`} role="alert">
          Reverted: {result.restored} restored, {result.deleted} deleted, {result.skipped} skipped.
          {lostTtlsText(result)}
        </p>
      )}
      {preview && (
        <div class="notice warn row" role="group" aria-labelledby="revert-plan">
          <p id="revert-plan" role="status">
            Revert to {TIME.format(new Date(preview.to))}: restore {preview.restored}, delete {preview.deleted} and skip{' '}
            {preview.skipped}.{lostTtlsText(preview)}
            {!preview.atomic && ' This takes several transactions.'}
          </p>
          {writesOf(preview) > 0 && (
            <button class="danger" aria-disabled={isRunning} onClick={() => apply(preview)}>
              {error === undefined ? 'Confirm revert' : 'Continue revert'}
            </button>
          )}
        </div>
      )}
    </dialog>
  );
}

function KeyList({ outcome }: { readonly outcome: RevertOutcome }): JSX.Element {
  const listed = [...outcome.skippedKeys, ...outcome.keys];
  const unlisted = writesOf(outcome) + outcome.skipped - listed.length;
  return (
    <div class="scroll" tabIndex={0}>
      <ol class="changes">
        {outcome.excluded.map((prefix) => (
          <li>
            The keys under <BytesText bytes={fromText(prefix)} /> cannot be restored: the history lacks their changes.
          </li>
        ))}
        {listed.map(
          ({ action, key, keyBase64, value, valueBase64, largeRedisValue, current, currentBase64, reason }) => (
            <li class="row">
              <span class={action === 'restore' ? 'badge' : 'badge warn'}>{action}</span>
              <BytesText bytes={bytesOf(key, keyBase64)} />
              <span class="muted">
                {reason && REASONS[reason]}
                {(current ?? currentBase64) !== undefined && (
                  <>
                    <del>
                      <BytesText bytes={bytesOf(current, currentBase64)} lengthMax={80} />
                    </del>
                    {action === 'restore' && ' → '}
                  </>
                )}
                {action === 'restore' &&
                  (largeRedisValue ? (
                    <LargeRedisValue />
                  ) : (
                    <BytesText bytes={bytesOf(value, valueBase64)} lengthMax={80} />
                  ))}
              </span>
            </li>
          ),
        )}
        {unlisted > 0 && <li class="muted">and {unlisted} more</li>}
      </ol>
    </div>
  );
}

function lostTtlsText({ withoutDeadline, withoutTtl }: RevertOutcome): string | undefined {
  if (withoutDeadline === undefined) return undefined;
  const cause = ` The history lacks the deadline of ${withoutDeadline === 1 ? '1 key' : `${withoutDeadline} keys`}.`;
  if (withoutTtl === undefined) return cause;
  return `${cause} ${withoutTtl === 1 ? '1 key comes back without its' : `${withoutTtl} keys come back without their`} TTL.`;
}

function writesOf({ restored, deleted }: Pick<RevertOutcome, 'restored' | 'deleted'>): number {
  return restored + deleted;
}

function earliestOf(error: unknown): string | undefined {
  return readPhrase(causeOf(error), 'earliest-moment');
}

function causeOf(error: unknown): string {
  const isExplained = error instanceof ApiError || error instanceof ProxyError || error instanceof RevertInterrupted;
  return isExplained ? error.message : 'the node does not answer';
}
