/**
 * Gives the error of a failed call its operation, its key and the caller's stack. Nothing here runs for a call that
 * succeeds.
 *
 * V8 records the functions that await a promise only for an error that is created in a continuation of that promise.
 * The core reports failures from sockets and timers, and often one object for a whole batch, so each caller gets a copy
 * that is created there.
 */
import { isUtf8 } from 'node:buffer';
import { defaultLimits, KvorumError } from '@kvorum/common';
import { inTermsOfOptions } from '@kvorum/common/internal';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { failure } from '../../core/data-path/tasks.ts';
import { hideTokens } from '../options/secret.ts';

const SHOWN_KEY_LENGTH_MAX = 100;
/** Control characters that JSON leaves unescaped, line separators and bidirectional overrides. */
const INVISIBLE = /[\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g;

/**
 * The most errors that get a stack in one turn. Capturing a stack costs more than a call, and many calls fail at once
 * in an outage.
 */
const STACKS_PER_TURN_MAX = 1024;
let stacksInTurn = 0;
/**
 * The copies that already have a stack. A call of several steps copies its error at each step, but counts only once
 * against the limit.
 */
const copiesWithStack = new WeakSet<object>();

/** The calls whose errors already name a server and its state, and are displayed as that server's status. */
const ABOUT_SERVERS = new Set(['connect', 'ready', 'inspect']);

/** The codes of the subclasses that buckets throw. */
const OF_BUCKETS = new Set(['bad-request', 'invalid-value', 'unique-violation']);

/** Errors that a function of the application has thrown. */
const thrownByApplication = new WeakSet<object>();

/**
 * Wraps a function of the application, so that what it throws reaches its caller unchanged. Returns any other value as
 * it is.
 */
export function keepingErrors<Callback>(callback: Callback): Callback {
  if (typeof callback !== 'function') return callback;
  return (async (...args: unknown[]) => {
    try {
      return await (callback as (...args: unknown[]) => unknown)(...args);
    } catch (error) {
      if (error instanceof KvorumError) thrownByApplication.add(error);
      throw error;
    }
  }) as Callback;
}

/** Returns the error to throw to the caller. Without `key`, it keeps the key of the step that failed. */
export function callError(error: unknown, operation: string, key?: unknown): unknown {
  if (!(error instanceof KvorumError) || thrownByApplication.has(error)) return error;
  // A copy would lose the fields of a subclass.
  if (error.constructor !== KvorumError)
    return OF_BUCKETS.has(error.code) ? withCallerStack(Object.assign(error, { operation }), error.stack) : error;
  const { code, cause, outcome, reason, symptom } = error;
  const detail = code === 'unauthenticated' ? inTermsOfOptions(error.detail) : error.detail;
  const named = boundedKey(key ?? error.key);
  const call = named === undefined ? operation : `${operation} ${quote(named)}`;
  const message = ABOUT_SERVERS.has(operation) ? detail : `${detail} (${call})`;
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const copy = new KvorumError(code, message, { cause, outcome, reason, symptom });
  Error.stackTraceLimit = stackTraceLimit;
  Object.defineProperty(copy, 'detail', { value: detail });
  Object.assign(copy, { operation }, named !== undefined && { key: named });
  if (!copiesWithStack.has(error) && !mayCaptureStack()) return copy;
  copiesWithStack.add(copy);
  return withCallerStack(copy, error.stack);
}

/**
 * Adds the counter's key to the message. A transaction may have several counters, and the command line and HTTP show
 * only an error's `detail`.
 */
export function namingCounter({ code, detail, outcome, key }: KvorumError): KvorumError {
  return failure(code, `counter ${quote(boundedKey(key) ?? '')}: ${detail}`, outcome === 'unknown');
}

function mayCaptureStack(): boolean {
  if (stacksInTurn === 0) backgroundClock.defer(() => (stacksInTurn = 0));
  stacksInTurn += 1;
  return stacksInTurn <= STACKS_PER_TURN_MAX;
}

/**
 * Rejects with the caller's stack. For a failure that a callback reports, resolve the caller's promise with this
 * function's result.
 */
export async function rejectInCaller(error: unknown, operation: string, key?: unknown): Promise<never> {
  // The caller's promise adopts this one in the second microtask from now.
  await Promise.resolve();
  await Promise.resolve();
  throw callError(error, operation, key);
}

/**
 * Adds the caller's stack after the frames of `origin`. For an invalid argument, those frames show even a caller that
 * does not await.
 */
function withCallerStack(error: KvorumError, origin: unknown): KvorumError {
  const before = framesOf(origin);
  Error.captureStackTrace(error, callError);
  if (before.length > 0)
    error.stack = [`${error.name}: ${error.message}`, ...new Set([...before, ...framesOf(error.stack)])].join('\n');
  return error;
}

function framesOf(stack: unknown): string[] {
  return typeof stack === 'string' ? stack.split('\n').filter((line) => line.startsWith('    at ')) : [];
}

/**
 * Truncates a key for an error, and decodes it unless it is not UTF-8. Returns undefined for an argument that is not a
 * key.
 */
function boundedKey(key: unknown): string | Uint8Array | undefined {
  if (typeof key === 'string') return key.slice(0, defaultLimits.keyBytesMax);
  if (!(key instanceof Uint8Array)) return undefined;
  const bytes = Buffer.from(key.subarray(0, defaultLimits.keyBytesMax));
  return isUtf8(bytes) ? bytes.toString() : new Uint8Array(bytes);
}

function quote(key: string | Uint8Array): string {
  if (typeof key === 'string' && key.length <= SHOWN_KEY_LENGTH_MAX)
    return JSON.stringify(hideTokens(key)).replaceAll(INVISIBLE, escaped);
  const units = typeof key === 'string' ? [...hideTokens(key)] : [...key].map(byteText);
  const text = units.slice(0, SHOWN_KEY_LENGTH_MAX).join('');
  const quoted = typeof key === 'string' ? JSON.stringify(text).replaceAll(INVISIBLE, escaped) : `"${text}"`;
  return units.length > SHOWN_KEY_LENGTH_MAX ? `${quoted}...` : quoted;
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

function byteText(byte: number): string {
  const character = String.fromCharCode(byte);
  return /[^ -~]|["\\]/.test(character) ? `\\x${byte.toString(16).padStart(2, '0')}` : character;
}
