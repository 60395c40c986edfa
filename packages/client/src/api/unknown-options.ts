/**
 * Finds options that a call does not know. Types catch them in TypeScript only, and `count({ start, end })` would count every key.
 * Transactions, TTLs, buckets, watches, leases and locks refuse them. The other calls warn, because existing programs may pass them;
 * those that write or connect refuse the ones that risky-options.ts recognizes.
 */
import type { KvorumError } from '@kvorum/common';
import { badRequest, describe } from './arguments.ts';
import type { Risk } from './risky-options.ts';
import { writeRisk } from './risky-options.ts';

/** Options of the HTTP API and the command line. Some calls accept them, and no message lists them. */
const internal = { idempotency: true, isFirstAttempt: true } as const;

/** The option names that a call accepts, in the order in which error messages list them. A call does not compile if one of its options has no entry. */
type Names<Options> = NoInfer<{
  readonly [
    Name in Exclude<keyof Options, keyof typeof internal> as Options[Name] extends undefined ? never : Name
  ]: true;
}>;

const wait = { signal: true, timeoutMs: true } as const;
const call = { ...wait, onServed: true } as const;
const get = { level: true, fallback: true, ...call } as const;
const range = { prefix: true, from: true, to: true, snapshot: true, ...get } as const;
const guarded = { guard: true, idempotencyKey: true, ...call } as const;
const expiry = { ttlMs: true, keepTtl: true, lease: true } as const;

/** The names that several calls share. */
export const known = {
  internal,
  wait,
  progress: { ...wait, onProgress: true },
  call,
  get,
  getMany: { snapshot: true, ...get },
  range,
  scan: { ...range, reverse: true, limit: true, cursor: true },
  guarded,
  repeatable: { ...guarded, ...internal },
  expiry,
  counter: { min: true, max: true, ...expiry },
  write: { ...expiry, ...guarded },
  transaction: { attempts: true, guard: true, ...call },
} as const;

/** Bounds the warnings of one method, for a program that passes data as options. */
const WARNINGS_MAX = 20;

const GUARD_ELSEWHERE =
  '; a guard applies to one write or a whole transaction: use commit({ guard }) or transaction(body, { guard })';

const NOT_REPEATABLE = '; put, cas, add, delete, touch, persist, revert and atomic().commit() take an idempotency key';

/** The unknown names that each method has warned of. */
const warned = new Map<string, Set<string>>();

/** Warns once per process for each unknown name, but throws `bad-request` if `riskOf` finds it unsafe to ignore. */
export function warnOfUnknownOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
  riskOf?: Risk,
): void {
  if (typeof options !== 'object') return;
  const given = options as Record<string, unknown>;
  for (const name in given) {
    if (Object.hasOwn(names, name) || given[name] === undefined || hasOwnRefusal(names, name)) continue;
    const remedy = riskOf?.(name, given);
    if (remedy !== undefined) throw noSuchOption(method, name, names, `; ${remedy}`);
    const earlier = warned.get(method) ?? new Set();
    if (earlier.has(name) || earlier.size === WARNINGS_MAX) continue;
    warned.set(method, earlier.add(name));
    process.emitWarning(`${method}() ignores the unknown option "${name}"; ${listOf(names)}`, {
      type: 'KvorumWarning',
      code: 'KVORUM_UNKNOWN_OPTION',
    });
  }
}

/** Throws `bad-request` for anything that is unsafe to ignore, and warns of the rest. `extra` is the argument after the options. */
export function refuseRiskyOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
  extra?: unknown,
  riskOf = writeRisk,
): void {
  checkShape(method, options, names, extra);
  warnOfUnknownOptions(method, options, names, riskOf);
}

/** Throws `bad-request` for an unknown name, and for options that are not an object. `extra` is the argument after the options. */
export function refuseUnknownOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
  extra?: unknown,
): void {
  checkShape(method, options, names, extra);
  const given = options as Record<string, unknown> | undefined;
  for (const name in given) {
    if (Object.hasOwn(names, name) || (name === 'ttl' && hasOwnRefusal(names, name))) continue;
    if (name === 'guard' || name === 'lock')
      throw noSuchOption(method, name, names, 'guard' in names ? '; pass a held lock as guard' : GUARD_ELSEWHERE);
    if (given[name] !== undefined)
      throw noSuchOption(method, name, names, name === 'idempotencyKey' ? NOT_REPEATABLE : '');
  }
}

function noSuchOption(method: string, name: string, names: object, remedy: string): KvorumError {
  return badRequest(`${method}() has no option "${name}"; ${listOf(names)}${remedy}`);
}

function listOf(names: object): string {
  const listed = Object.keys(names).filter((name) => !(name in internal));
  return listed.length === 0 ? 'it takes no options' : `its options are ${listed.join(', ')}`;
}

/** The checks of the TTL and the guard refuse `ttl` and `lock` with better messages. */
function hasOwnRefusal(names: object, name: string): boolean {
  return (name === 'ttl' && 'ttlMs' in names) || (name === 'lock' && 'guard' in names);
}

function checkShape(method: string, options: unknown, names: object, extra: unknown): void {
  if (options !== undefined && !isRecord(options))
    throw badRequest(`${method}() got ${describe(options)} as its options; ${listOf(names)}`);
  refuseExtra(method, extra);
}

/** Throws `bad-request` for an argument beyond the last one that the method takes. */
export function refuseExtra(method: string, extra: unknown): void {
  if (extra !== undefined) throw badRequest(`${method}() got too many arguments; it would ignore ${describe(extra)}`);
}

/** False for an array, a date, a map, a promise, a signal, a lease and the like, whose meaning is not in their fields. */
export function isRecord(value: unknown): value is object {
  if (typeof value !== 'object' || value === null) return false;
  if (Object.getPrototypeOf(value) === Object.prototype) return true;
  const hasFields = /^\[object (?:Object|Module|AbortController)\]$/.test(Object.prototype.toString.call(value));
  return hasFields && !(Symbol.asyncDispose in value);
}
