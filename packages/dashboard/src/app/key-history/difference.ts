/**
 * Compares two values. Stateless. It sets their common start and end aside, and compares the rest word by word. If the
 * rest is binary, too large or too different for that, it counts as replaced.
 *
 * Invariants: the first and the last difference are always shown; the size of the result is bounded.
 */
import { diffWordsWithSpace } from 'diff';
import type { Bytes } from '../keys/bytes.ts';
import { escapeInvisible, isContinuation, toHex, toText } from '../keys/bytes.ts';

const COMPARED_BYTES_MAX = 64 * 1024;
/** In added and removed words. The comparison takes time in proportion to this times the length. */
const EDITS_MAX = 200;
/** A word that has changed is marked as a whole, unless it is longer than this. */
const WORD_BYTES_MAX = 32;
/** How many characters are shown at each end of a long part. Multiples of three keep hex bytes whole. */
const ENDS = { same: 78, added: 498, removed: 498 };
/** Enough bytes at each end of a part to make it long, whatever its characters. */
const END_BYTES = 8 * ENDS.added;
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Stands for the middle of a long part. */
export const OMISSION = ' […] ';

export interface Part {
  readonly kind: keyof typeof ENDS;
  readonly text: string;
}

/** Returns the parts to show, or the reason why there are none. The parts of binary values are hex. */
export function difference(before: Bytes, after: Bytes): readonly Part[] | string {
  const isText = toText(after) !== undefined;
  if (isText !== (toText(before) !== undefined)) return 'text is not compared with a binary value';
  const { head, tail } = commonEnds(before, after, isText);
  const removed = before.subarray(head, before.length - tail);
  const added = after.subarray(head, after.length - tail);
  if (removed.length + added.length === 0) return 'same value as before';
  const partOf = (kind: Part['kind'], bytes: Bytes): Part => {
    const ends = endsOf(bytes);
    return { kind, text: isText ? UTF8.decode(ends) : `${toHex(ends)} `.trimStart() };
  };
  const words = isText ? compareWords(removed, added) : undefined;
  const parts = [
    partOf('same', after.subarray(0, head)),
    ...(words ?? [partOf('removed', removed), partOf('added', added)]),
    partOf('same', after.subarray(after.length - tail)),
  ];
  return parts.filter(({ text }) => text !== '').map(displayed);
}

/** Returns the lengths of the common start and end, which do not overlap. In text, they end between words. */
function commonEnds(before: Bytes, after: Bytes, isText: boolean): { head: number; tail: number } {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  while (head < shorter && before[head] === after[head]) head += 1;
  let tail = 0;
  while (head + tail < shorter && before[before.length - 1 - tail] === after[after.length - 1 - tail]) tail += 1;
  if (!isText) return { head, tail };
  return {
    head: backOff(head, (length) => [before, after].some((bytes) => splitsWord(bytes, length))),
    tail: backOff(tail, (length) => [before, after].some((bytes) => splitsWord(bytes, bytes.length - length))),
  };
}

function backOff(length: number, splits: (length: number) => boolean): number {
  for (let back = 0; back <= WORD_BYTES_MAX; back += 1) if (!splits(length - back)) return length - back;
  return length;
}

/** Whether a cut before the byte `at` splits a character, or a word of ASCII letters and digits. */
function splitsWord(bytes: Bytes, at: number): boolean {
  return isContinuation(bytes[at]) || /\w\w/.test(String.fromCharCode(bytes[at - 1] ?? 0, bytes[at] ?? 0));
}

function compareWords(before: Bytes, after: Bytes): Part[] | undefined {
  if (Math.max(before.length, after.length) > COMPARED_BYTES_MAX) return undefined;
  return diffWordsWithSpace(UTF8.decode(before), UTF8.decode(after), { maxEditLength: EDITS_MAX })?.map(
    ({ added, removed, value }) => ({ kind: added ? 'added' : removed ? 'removed' : 'same', text: value }),
  );
}

/** Drops a middle that `displayed` would omit, so that it is never decoded. */
function endsOf(bytes: Bytes): Bytes {
  if (bytes.length <= 2 * END_BYTES) return bytes;
  return Uint8Array.from([...bytes.subarray(0, END_BYTES), ...bytes.subarray(-END_BYTES)]);
}

function displayed({ kind, text }: Part): Part {
  const lines = shorten(text, ENDS[kind]).split('\n').map(escapeInvisible);
  return { kind, text: lines.join(kind === 'same' ? '\n' : '↵\n') };
}

function shorten(text: string, end: number): string {
  const characters = [...text];
  if (characters.length <= 3 * end) return text;
  return characters.slice(0, end).join('') + OMISSION + characters.slice(-end).join('');
}
