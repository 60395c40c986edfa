/** The commands on a range of a string's bytes. */
import type { Draft } from '../data/draft.ts';
import { parseInt64, parseInteger } from '../data/numbers.ts';
import { VALUE_BYTES_MAX } from '../limits.ts';
import type { Reply } from '../resp/reply.ts';
import { fail } from '../resp/reply.ts';
import type { Arguments, Commands } from './command.ts';
import { reading, writing } from './command.ts';
import { checkStringBytes, overwrite } from './strings.ts';

export const stringRangeCommands: Commands = {
  getrange: reading(4, getRange),
  substr: reading(4, getRange),
  setrange: writing(4, setRange),
};

/** Unlike in a list, an end before the string stands for its first byte. */
function getRange(draft: Draft, [key, from, to]: Arguments): Reply {
  const first = parseInt64(from);
  const last = parseInt64(to);
  const value = draft.text(key) ?? '';
  if (first < 0n && first > last) return '';
  const offsetOf = (index: bigint): number => Math.max(0, Number(index) + (index < 0n ? value.length : 0));
  return value.slice(offsetOf(first), offsetOf(last) + 1);
}

function setRange(draft: Draft, [key, given, part]: Arguments): Reply {
  const offset = parseInteger(given);
  if (offset < 0) fail('ERR offset is out of range');
  const before = draft.text(key) ?? '';
  if (part === '') return before.length;
  const end = offset + part.length;
  checkStringBytes(end);
  draft.countComputed(key, Math.min(Math.max(before.length, end), VALUE_BYTES_MAX));
  return overwrite(draft, key, offset, part);
}
