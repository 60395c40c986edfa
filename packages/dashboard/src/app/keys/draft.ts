/**
 * A value as the content of a text field. Stateless.
 *
 * Invariants: an unedited draft yields the bytes that it was made from; the draft of a large value holds only its
 * start, and yields no bytes.
 */
import type { Bytes } from './bytes.ts';
import { fromHex, fromText, startOf, toHex, toText } from './bytes.ts';

/** A browser takes seconds to lay out a megabyte in a text field. */
const WHOLE_BYTES_MAX = 64 * 1024;
export const START_BYTES = 4 * 1024;
const CARRIAGE_RETURN = 0x0d;
const LONE_CR_OR_LF = /\r(?!\n)|(?<!\r)\n/;

export interface Draft {
  readonly text: string;
  /** A text field turns every line ending into a line feed, so text with mixed line endings is edited in hex. */
  readonly form: 'text' | 'crlf' | 'hex';
  /** The whole value, if `text` is only its start. */
  readonly shortened?: Bytes;
}

export function draftOf(value: Bytes): Draft {
  if (value.length <= WHOLE_BYTES_MAX) return wholeDraftOf(value);
  const start = startOf(value, START_BYTES);
  return { ...wholeDraftOf(start.at(-1) === CARRIAGE_RETURN ? start.subarray(0, -1) : start), shortened: value };
}

export function wholeDraftOf(value: Bytes): Draft {
  const text = toText(value);
  if (text?.includes('\r') === false) return { text, form: 'text' };
  if (text === undefined || LONE_CR_OR_LF.test(text)) return { text: toHex(value), form: 'hex' };
  return { text: text.replaceAll('\r\n', '\n'), form: 'crlf' };
}

/** Returns the bytes to save, or the reason why there are none. */
export function valueOf({ text, form, shortened }: Draft): Bytes | string {
  if (shortened)
    return 'Nothing was written, because only the start of the value is shown. Show the whole value first.';
  if (form !== 'hex') return fromText(form === 'crlf' ? text.replaceAll('\n', '\r\n') : text);
  return fromHex(text) ?? 'The value is not valid hex. Write two digits for each byte, as in 00 ff 1a.';
}
