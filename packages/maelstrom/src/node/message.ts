/** The messages between nodes, clients and services: one JSON object per line. */
import { RpcError } from './rpc-error.ts';

/** The body of a message. Messages between nodes may have any further fields. */
export interface Body {
  readonly type: string;
  /** Set by a sender that expects a reply. */
  readonly msg_id?: number;
  /** The `msg_id` that this one answers. */
  readonly in_reply_to?: number;
  readonly [field: string]: unknown;
}

export interface Message {
  readonly src: string;
  readonly dest: string;
  readonly body: Body;
}

/** Throws an Error that says what is wrong with the line. */
export function parseMessage(line: string): Message {
  const { src, dest, body } = parseEnvelope(line);
  checkIds(body);
  return { src, dest, body };
}

/**
 * Parses a message without checking its body's fields, and keeps any extra top-level fields. If `noBody` is given, it
 * replaces a missing body.
 */
export function parseEnvelope(line: string, noBody?: object): Message {
  const message = parseObject(line);
  const { src, dest, body = noBody } = message;
  if (typeof src !== 'string' || typeof dest !== 'string' || src === '' || dest === '')
    throw new Error('"src" and "dest" must be names');
  if (!isObject(body)) throw new Error('"body" must be an object');
  return { ...message, src, dest, body } as Message;
}

export function checkIds(body: Body): void {
  for (const field of ['msg_id', 'in_reply_to']) {
    if (body[field] !== undefined && !Number.isSafeInteger(body[field]))
      throw new Error(`"${field}" must be an integer`);
  }
}

function parseObject(line: string): Readonly<Record<string, unknown>> {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch (error) {
    throw new Error(`it is no JSON: ${(error as Error).message}`, { cause: error });
  }
  if (!isObject(value)) throw new Error('it is no JSON object');
  return value;
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/**
 * Serializes a value so that equal values give equal text, whatever the order of their fields. 1 and "1" stay distinct.
 */
export function canonicalText(value: unknown): string {
  return JSON.stringify(value ?? null, (_, part: unknown) =>
    isObject(part) ? Object.fromEntries(Object.entries(part).sort(([a], [b]) => (a < b ? -1 : 1))) : part,
  );
}

/**
 * `JSON.parse` accepts any depth of nesting, but `JSON.stringify` does not. This limit leaves room for the envelopes
 * that nodes add.
 */
const DEPTH_MAX = 500;

/** Returns why the value could not be serialized again unchanged, or undefined if it can. */
export function flawOf(value: unknown, levels = DEPTH_MAX): string | undefined {
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    return `${value} is beyond 2^53 and may not be the number that was meant`;
  if (typeof value !== 'object' || value === null) return undefined;
  if (levels === 0) return `more than ${DEPTH_MAX} levels are nested`;
  for (const each of Object.values(value)) {
    const flaw = flawOf(each, levels - 1);
    if (flaw !== undefined) return flaw;
  }
  return undefined;
}

// ---- fields of a body: each throws `malformed-request` with the name of the field ----

/** The field's value, which may be of any type, including null. */
export function fieldOf(body: Body, name: string): unknown {
  if (!Object.hasOwn(body, name)) throw malformed(body, `needs the field "${name}"`);
  return body[name];
}

export function integerOf(body: Body, name: string): number {
  const value = fieldOf(body, name);
  if (!Number.isSafeInteger(value))
    throw malformed(body, `needs an integer as "${name}", not ${JSON.stringify(value)}`);
  return value as number;
}

export function textOf(body: Body, name: string): string {
  const value = fieldOf(body, name);
  if (typeof value !== 'string') throw malformed(body, `needs text as "${name}", not ${JSON.stringify(value)}`);
  return value;
}

export function objectOf(body: Body, name: string): Readonly<Record<string, unknown>> {
  const value = fieldOf(body, name);
  if (!isObject(value)) throw malformed(body, `needs an object as "${name}", not ${JSON.stringify(value)}`);
  return value;
}

export function listOf(body: Body, name: string): readonly unknown[] {
  const value = fieldOf(body, name);
  if (!Array.isArray(value)) throw malformed(body, `needs a list as "${name}", not ${JSON.stringify(value)}`);
  return value;
}

export function textsOf(body: Body, name: string): readonly string[] {
  const values = listOf(body, name);
  if (!isTexts(values)) throw malformed(body, `needs a list of texts as "${name}", not ${JSON.stringify(values)}`);
  return values;
}

export function isTexts(values: unknown): values is readonly string[] {
  return Array.isArray(values) && values.every((value) => typeof value === 'string');
}

function malformed({ type }: Body, what: string): RpcError {
  return new RpcError('malformed-request', `${type} ${what}`);
}
