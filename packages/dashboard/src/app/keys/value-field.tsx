/** The editor's field for a value. It is read-only while it holds only the start of the value. Stateless. */
import type { JSX } from 'preact';
import { formatBytes } from '../format.ts';
import type { Draft } from './draft.ts';
import { START_BYTES, wholeDraftOf } from './draft.ts';

const LABELS = { text: 'Value', crlf: 'Value (with CRLF line endings)', hex: 'Value (binary, in hex)' };

interface Props {
  readonly draft: Draft;
  readonly isReadOnly: boolean;
  readonly onChange: (draft: Draft) => void;
}

export function ValueField({ draft, isReadOnly, onChange }: Props): JSX.Element {
  const { text, form, shortened } = draft;
  return (
    <>
      <label>
        {LABELS[form]}
        <textarea
          class="mono"
          rows={8}
          readOnly={isReadOnly || shortened !== undefined}
          spellcheck={false}
          value={text}
          onInput={(event) => onChange({ ...draft, text: event.currentTarget.value })}
        />
      </label>
      {shortened && (
        <div class="notice row">
          <p>
            Only the first {formatBytes(START_BYTES)} of {formatBytes(shortened.length)} are shown, read-only.
          </p>
          <button type="button" class="small" onClick={() => onChange(wholeDraftOf(shortened))}>
            Show the whole value
          </button>
        </div>
      )}
    </>
  );
}
