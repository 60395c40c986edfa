/**
 * Parses a JSON body. Nesting and the number of values are checked first, because they decide what parsing costs.
 * Stateless.
 */
import { isUtf8 } from 'node:buffer';
import { badRequest } from './errors.ts';
import { textOf } from './parameters.ts';

const DEPTH_MAX = 8;
/** More than the largest transaction has. */
const VALUES_MAX = 32 * 1024;
/** The 64-bit fields, where their number may be beyond 2^53. JSON.parse would round it, so it is put in quotes. */
const LARGE_INTEGER = /("(?:delta|min|max)"\s*:\s*)(-?[1-9]\d{15,18})(?=\s*[,}])/g;
const [QUOTE, BACKSLASH, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,[]{}');

interface Span {
  readonly start: number;
  readonly end: number;
}

export function parseJson(bytes: Uint8Array): unknown {
  if (!isUtf8(bytes)) throw badRequest('the body is not UTF-8; send JSON, with binary data in base64');
  const lists = checkStructure(bytes);
  const parsed = parse(textOf(bytes));
  refuseDroppedLists(bytes, lists, parsed);
  return parsed;
}

/** Throws if a repeated field would drop checks or operations. Otherwise its last value counts, as in `JSON.parse`. */
function refuseDroppedLists(bytes: Uint8Array, lists: readonly Span[], parsed: unknown): void {
  const kept = Object.values(Object(parsed) as object).filter((value) => Array.isArray(value));
  if (lists.length <= kept.length) return;
  const items = new Set(kept.flat().map((item) => JSON.stringify(item)));
  const given = lists.flatMap(({ start, end }) => parse(textOf(bytes.subarray(start, end))) as unknown[]);
  if (given.some((item) => !items.has(JSON.stringify(item))))
    throw badRequest('the body has a list twice, and only the last would count; give each field once');
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text.replace(/^\uFEFF/, '').replace(LARGE_INTEGER, '$1"$2"'));
  } catch (error) {
    throw badRequest(`the body is not valid JSON: ${(error as Error).message}`);
  }
}

/** Returns the places of the arrays that are fields of the outermost value. */
function checkStructure(bytes: Uint8Array): Span[] {
  const lists: Span[] = [];
  let start = 0;
  let depth = 0;
  let values = 0;
  let isInString = false;
  for (let place = 0; place < bytes.length; place += 1) {
    const byte = bytes[place];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) place += byte === BACKSLASH ? 1 : 0;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) {
      if (--depth === 1 && byte === CLOSE_ARRAY && lists.length < VALUES_MAX) lists.push({ start, end: place + 1 });
    } else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      if (depth === 1) start = place;
      if (++depth > DEPTH_MAX) throw badRequest(`the body is nested more than ${DEPTH_MAX} levels deep`);
    } else if (byte === COMMA && ++values > VALUES_MAX) throw badRequest(`the body has more than ${VALUES_MAX} values`);
  }
  return lists;
}
