/**
 * Query parameters: their kinds, and the parser of a query string. Stateless.
 */
import { readDuration, showDuration } from '@kvorum/common';
import { badRequest, quote } from './errors.ts';
import { percentDecode } from './percent-decode.ts';
import type { JsonSchema } from './schema.ts';
import * as schema from './schema.ts';

/** @internal */
export interface Parameter<Value> {
  readonly description: string;
  readonly schema: JsonSchema;
  /** Whether the query may have it several times. `parse` then gets the value so far. */
  readonly repeats?: true;
  /** Throws a 400 that names the parameter. */
  parse(bytes: Uint8Array, name: string, earlier?: unknown): Value;
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

export function parsed<Value>(
  description: string,
  json: JsonSchema,
  parse: (text: string, name: string) => Value,
): Parameter<Value> {
  return { description, schema: json, parse: (bytes, name) => parse(textOf(bytes), name) };
}

/** @internal */
export function bytes(description: string): Parameter<Uint8Array> {
  return { description, schema: schema.string.json, parse: (value) => value };
}

export function repeated<Value>(item: Parameter<Value>): Parameter<Value[]> {
  return {
    description: item.description,
    schema: { type: 'array', items: item.schema },
    repeats: true,
    parse: (value, name, earlier = []) => [...(earlier as Value[]), item.parse(value, name)],
  };
}

export function text(description: string): Parameter<string> {
  return parsed(description, schema.string.json, (value) => value);
}

export function flag(description: string): Parameter<boolean> {
  const words = schema.oneOf(['true', 'false']);
  return parsed(description, schema.boolean.json, (value, name) => words.parse(value, name) === 'true');
}

export function oneOf<const Value extends string>(description: string, values: readonly Value[]): Parameter<Value> {
  const words = schema.oneOf(values);
  return parsed(description, words.json, (value, name) => words.parse(value, name));
}

/** @internal */
export function integer(description: string, min?: number, max?: number): Parameter<number> {
  const range = schema.integer(min, max);
  return parsed(description, range.json, (value, name) => range.parse(/^\d+$/.test(value) ? Number(value) : NaN, name));
}

/** In milliseconds. It needs a unit, as on the command line: `500ms`, `1.5s`, `1h30m`. Only `0` does not. */
export function duration(description: string, minMs: number, maxMs: number): Parameter<number> {
  const json = { type: 'string', pattern: '^(0|([0-9]+(\\.[0-9]+)?(ms|s|m|h|d))+)$' };
  return parsed(description, json, (value, name) => {
    const exactMs = readDuration(value);
    if (exactMs === undefined)
      throw badRequest(`${name} must be a duration with a unit, such as 500ms, 10s, 5m or 1h30m, not ${quote(value)}`);
    const ms = Math.round(exactMs);
    if (ms >= minMs && ms <= maxMs) return ms;
    throw badRequest(`${name} must be from ${showDuration(minMs)} to ${showDuration(maxMs)}, not ${quote(value)}`);
  });
}

export const timeout = duration('How long the node tries, including retries. Default: 5s.', 1, 300_000);

/** Refuses unknown parameters, and repeated ones that take one value. As in a form, `+` is a space. */
export function parseQuery(
  query: string,
  known: Readonly<Record<string, Parameter<unknown>>>,
): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const pair of query.replaceAll('+', ' ').split('&')) {
    if (pair === '') continue;
    const end = pair.includes('=') ? pair.indexOf('=') : pair.length;
    const name = textOf(percentDecode(pair.slice(0, end)));
    const parameter = Object.hasOwn(known, name) ? known[name] : undefined;
    if (parameter === undefined) {
      const names = Object.keys(known).join(', ') || 'none';
      throw badRequest(`unknown query parameter ${quote(name)}; this route takes ${names}`);
    }
    if (name in values && parameter.repeats !== true)
      throw badRequest(`the query parameter ${name} is repeated; give it once`);
    values[name] = parameter.parse(percentDecode(pair.slice(end + 1)), name, values[name]);
  }
  return values;
}
