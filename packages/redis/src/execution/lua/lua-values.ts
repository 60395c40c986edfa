/** Converts between replies and the values of the Lua engine. Stateless. */
import type { ReplyValue } from 'lua-redis-wasm';
import type { Script } from '../../commands/scripts.ts';
import { formatDouble, readDouble } from '../../data/numbers.ts';
import type { Protocol } from '../../resp/encode-reply.ts';
import { inPairs } from '../../resp/encode-reply.ts';
import type { Reply } from '../../resp/reply.ts';
import { double, error, fromBytes, status, toBytes } from '../../resp/reply.ts';

/** `toBuffer` converts each bulk string, and may count it. */
export function toLua(reply: Reply, protocol: Protocol, toBuffer: (text: string) => Buffer): ReplyValue {
  const convert = (each: Reply): ReplyValue => toLua(each, protocol, toBuffer);
  if (typeof reply === 'string') return toBuffer(reply);
  if (reply === null || typeof reply !== 'object') return reply;
  if (Array.isArray(reply)) return reply.map(convert);
  switch (reply.type) {
    case 'error':
      return { err: toBytes(reply.text) };
    case 'no-array':
      return null;
    case 'double':
      return protocol === 3 ? { double: reply.value } : toBytes(formatDouble(reply.value));
    case 'map':
      return protocol === 3 ? { map: inPairs(reply.items.map(convert)) } : convert(reply.items);
    case 'set':
      return protocol === 3 ? { set: reply.items.map(convert) } : convert(reply.items);
    case 'pairs':
      return convert(protocol === 3 ? inPairs(reply.items) : reply.items);
    case 'paired-map':
      return convert(protocol === 3 ? { type: 'map', items: reply.items } : inPairs(reply.items));
    case 'push':
      return convert(reply.items);
    default:
      return { ok: toBytes(reply.text) };
  }
}

/** Takes what the prelude makes of the result of the script. */
export function fromLua(value: ReplyValue, script: Script): Reply {
  if (Buffer.isBuffer(value)) return fromBytes(value);
  if (!Array.isArray(value)) return value === false ? null : (value as null | number | bigint);
  const [marker, ...items] = value.map((item) => fromLua(item, script));
  const [text, second] = items as [string, string?];
  switch (marker) {
    case '#':
      return items[0] === 1;
    case '+':
      return status(untilNul(text));
    case '-':
      return error(untilNul(text).replace(/(?<![\r\n])[\r\n]+$/, ''));
    case '!':
      return error(failureText(untilNul(text), script, second));
    case ',':
      return double(readDouble(text));
    case '(':
      return { type: 'big-number', text };
    case '=':
      return { type: 'verbatim', text: `${text.padEnd(3).slice(0, 3)}:${second}` };
    default:
      return marker === '*' ? items : { type: marker === '%' ? 'map' : 'set', items };
  }
}

function untilNul(text: string): string {
  return text.split('\0', 1)[0] as string;
}

function failureText(text: string, { sha, source }: Script, line = firstTailCallLine(source)): string {
  const placed = text.replace(/^ERR prelude:\d+:/, `ERR user_script:${line}:`);
  return `${placed} script: ${sha}, on @user_script:${line}.`;
}

/** Lua forgets the line of a tail call to the prelude. */
function firstTailCallLine(source: string): string {
  return String(
    source.slice(0, Math.max(0, source.search(/\breturn\s+(?:redis\.call|string\.format)\b/))).split('\n').length,
  );
}
