/**
 * The editor's field for a value. Stateless.
 *
 * Invariant: the draft of a large value holds only its start, is read-only, and yields no bytes to save.
 */
import type { JSX } from 'preact';
import { formatBytes } from '../format.ts';
import type { Bytes } from './bytes.ts';
import { fromHex, fromText, startOf, toHex, toText } from './bytes.ts';

/** A browser takes seconds to lay out a megabyte in a text field. */
const WHOLE_BYTES_MAX = 64 * 1024;
const START_BYTES = 4 * 1024;

export interface Draft {
  readonly text: string;
  readonly isHex: boolean;
  /** The whole value, if `text` is only its start. */
  readonly shortened?: Bytes;
}

interface Props {
  readonly draft: Draft;
  readonly isReadOnly: boolean;
  readonly onChange: (draft: Draft) => void;
}

export function ValueField({ draft, isReadOnly, onChange }: Props): JSX.Element {
  const { text, isHex, shortened } = draft;
  return (
    <>
      <label>
        {isHex ? 'Value (binary, in hex)' : 'Value'}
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

export function draftOf(value: Bytes): Draft {
  if (value.length <= WHOLE_BYTES_MAX) return wholeDraftOf(value);
  return { ...wholeDraftOf(startOf(value, START_BYTES)), shortened: value };
}

/** Returns the bytes to save, or the reason why there are none. */
export function valueOf({ text, isHex, shortened }: Draft): Bytes | string {
  if (shortened)
    return 'Nothing was written, because only the start of the value is shown. Show the whole value first.';
  if (!isHex) return fromText(text);
  return fromHex(text) ?? 'The value is not valid hex. Write two digits for each byte, as in 00 ff 1a.';
}

function wholeDraftOf(value: Bytes): Draft {
  const text = toText(value);
  return { text: text ?? toHex(value), isHex: text === undefined };
}
