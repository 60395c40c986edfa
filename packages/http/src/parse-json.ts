/**
 * Parses a JSON body. Nesting and the number of values are checked first, because they decide what parsing costs. Stateless.
 */
import { isUtf8 } from 'node:buffer';
import { badRequest } from './errors.ts';
import { textOf } from './parameters.ts';

const DEPTH_MAX = 8;
/** More than the largest transaction has. */
const VALUES_MAX = 32 * 1024;
/** The 64-bit fields, where their number may be beyond 2^53. JSON.parse would round it, so it is put in quotes. */
const LARGE_INTEGER = /("(?:delta|min|max)"\s*:\s*)(-?[1-9]\d{15,18})(?=\s*[,}])/g;
const [QUOTE, BACKSLASH, COMMA, COLON, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,:[]{}');

export function parseJson(bytes: Uint8Array): unknown {
  if (!isUtf8(bytes)) throw badRequest('the body is not UTF-8; send JSON, with binary data in base64');
  const fieldCount = checkStructure(bytes);
  const parsed = parse(bytes);
  if (countFields(parsed) < fieldCount)
    throw badRequest('an object of the body has a field twice; give each field once');
  return parsed;
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(
      textOf(bytes)
        .replace(/^\uFEFF/, '')
        .replace(LARGE_INTEGER, '$1"$2"'),
    );
  } catch (error) {
    throw badRequest(`the body is not valid JSON: ${(error as Error).message}`);
  }
}

/** JSON.parse keeps only the last of the fields with one name. */
function countFields(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  const items = Object.values(value);
  return items.reduce((sum: number, item) => sum + countFields(item), Array.isArray(value) ? 0 : items.length);
}

/** Returns the number of fields in the text. */
function checkStructure(bytes: Uint8Array): number {
  let fields = 0;
  let depth = 0;
  let values = 0;
  let isInString = false;
  for (let place = 0; place < bytes.length; place += 1) {
    const byte = bytes[place];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) place += byte === BACKSLASH ? 1 : 0;
    else if (byte === COLON) fields += 1;
    else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth -= 1;
    else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      if (++depth > DEPTH_MAX) throw badRequest(`the body is nested more than ${DEPTH_MAX} levels deep`);
    } else if (byte === COMMA && ++values > VALUES_MAX) throw badRequest(`the body has more than ${VALUES_MAX} values`);
  }
  return fields;
}
