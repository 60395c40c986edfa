/** A key's changes, newest first, each with its difference from the one below. Stateless. */
import type { ComponentChildren, JSX } from 'preact';
import type { Change, ChangePage, KeyVersion } from './history-api.ts';
import { formatMoment } from './moment.ts';
import { ValueChange } from './value-change.tsx';

const REMOVALS = { delete: 'deleted', expired: 'expired' };

interface Props extends ChangePage {
  /** The controls of a version that is not the current one. */
  readonly controlsOf: (version: KeyVersion) => ComponentChildren;
  /** Undefined while no revert to a time can begin. */
  readonly onRevertTo: ((moment: string) => void) | undefined;
}

export function ChangeList({ changes, next, controlsOf, onRevertTo }: Props): JSX.Element {
  const replaced = next === undefined ? changes.at(-1)?.previous : undefined;
  return (
    <ol class="changes">
      {changes.map((change, place) => (
        <li>
          <div class="row">
            <Summary change={change} />
            {/* A time names the last change of its millisecond. */}
            {onRevertTo && change.time !== changes[place - 1]?.time && (
              <button class="link" onClick={() => onRevertTo(formatMoment(change.time))}>
                Revert keys to this time
              </button>
            )}
            {place === 0 ? <span class="badge good">current</span> : controlsOf(change)}
          </div>
          <ValueChange before={change.previous ?? changes[place + 1]} after={change} />
        </li>
      ))}
      {next === undefined && changes.at(-1)?.previousMissing && (
        <li class="muted">What this change replaced is missing from the history.</li>
      )}
      {replaced?.value && (
        <li>
          <div class="row">
            <strong>Version {replaced.version}</strong>
            <span class="muted">from before the retained history</span>
            {controlsOf(replaced)}
          </div>
          <ValueChange before={undefined} after={replaced} />
        </li>
      )}
    </ol>
  );
}

function Summary({ change: { type, version, time, author } }: { readonly change: Change }): JSX.Element {
  return (
    <>
      <strong>Version {version}</strong>
      <time class="muted" dateTime={time} title={time}>
        {formatMoment(time)}
      </time>
      {author !== undefined && (
        <span>
          by <bdi>{author}</bdi>
        </span>
      )}
      {type !== 'put' && <span class="badge warn">{REMOVALS[type]}</span>}
    </>
  );
}
