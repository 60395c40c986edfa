/** Converts between replies and the values of the Lua engine. Stateless. */
import type { ReplyValue } from 'lua-redis-wasm';
import { formatDouble } from '../data/numbers.ts';
import type { Protocol } from '../resp/encode-reply.ts';
import { inPairs } from '../resp/encode-reply.ts';
import type { Reply } from '../resp/reply.ts';
import { double, error, fromBytes, map, status, toBytes } from '../resp/reply.ts';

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
    default:
      return { ok: toBytes(reply.text) };
  }
}

export function fromLua(value: ReplyValue): Reply {
  if (value === null || typeof value !== 'object') return value;
  if (Buffer.isBuffer(value)) return fromBytes(value);
  if (Array.isArray(value)) return value.map(fromLua);
  if ('ok' in value) return status(fromBytes(value.ok));
  if ('err' in value) return error(errorText(value));
  if ('double' in value) return double(value.double);
  if ('map' in value) return map(value.map.flatMap((pair) => pair.map(fromLua)));
  if ('set' in value) return { type: 'set', items: value.set.map(fromLua) };
  if ('big_number' in value) return { type: 'big-number', text: fromBytes(value.big_number) };
  const { format, string } = value.verbatim_string;
  return { type: 'verbatim', text: `${fromBytes(format).padEnd(3).slice(0, 3)}:${fromBytes(string)}` };
}

/** The engine leaves the wording of its own errors to its host. */
function errorText({ err, code, meta }: Extract<ReplyValue, { err: Buffer }>): string {
  const head = code === undefined ? '' : `${fromBytes(code)} `;
  if (meta === undefined) return head + fromBytes(err);
  const { kind = '', name, line, sha } = meta;
  const texts: Partial<Record<string, string>> = {
    'global-read': `user_script:${line}: Script attempted to access nonexistent global variable '${name}'`,
    'command-arg-type': 'Lua redis lib command arguments must be strings or integers',
  };
  return `${head}${texts[kind] ?? fromBytes(err)} script: ${sha}, on @user_script:${line}.`;
}
