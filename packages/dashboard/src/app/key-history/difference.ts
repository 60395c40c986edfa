/**
 * Compares two values word by word. Stateless. The work and the size of the result are bounded, whatever the values.
 */
import { diffWordsWithSpace } from 'diff';
import type { Bytes } from '../keys/bytes.ts';
import { escapeInvisible, toText } from '../keys/bytes.ts';

const VALUE_BYTES_MAX = 64 * 1024;
/** In added and removed words. The comparison takes time in proportion to this times the length. */
const EDITS_MAX = 200;
/** How many characters are shown at each end of a long part. */
const ENDS = { same: 80, added: 500, removed: 500 };

export interface Part {
  readonly kind: keyof typeof ENDS;
  readonly text: string;
}

/** Returns the parts to show, or the reason why there are none. */
export function difference(before: Bytes, after: Bytes): readonly Part[] | string {
  if (before.length === after.length && before.every((byte, i) => byte === after[i])) return 'same value as before';
  if (Math.max(before.length, after.length) > VALUE_BYTES_MAX) return 'too large to compare';
  const [oldText, newText] = [toText(before), toText(after)];
  if (oldText === undefined || newText === undefined) return 'binary values are not compared';
  const parts = diffWordsWithSpace(oldText, newText, { maxEditLength: EDITS_MAX });
  if (parts === undefined) return 'too many differences to show';
  return parts.map(({ added, removed, value }) => {
    const kind = added ? 'added' : removed ? 'removed' : 'same';
    const lines = shorten(value, ENDS[kind]).split('\n').map(escapeInvisible);
    return { kind, text: lines.join(kind === 'same' ? '\n' : '↵\n') };
  });
}

function shorten(text: string, end: number): string {
  const characters = [...text];
  if (characters.length <= 3 * end) return text;
  return `${characters.slice(0, end).join('')} […] ${characters.slice(-end).join('')}`;
}
