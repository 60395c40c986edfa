/**
 * Finds options that a call does not know. Types catch them in TypeScript only, and `count({ start, end })` would count
 * every key. Transactions, TTLs, buckets, watches, leases and locks refuse them. The other calls warn, but those that
 * write or connect refuse the names that risky-options.ts lists.
 */
import type { KvorumError } from '@kvorum/common';
import { badRequest, describe } from './arguments.ts';
import type { Risk } from './risky-options.ts';
import { isMisplaced, REMEDIES, riskOf, WRITE_RISKS } from './risky-options.ts';

/** Options of the HTTP API and the command line. Some calls accept them, and no message lists them. */
const internal = { idempotency: true, isFirstAttempt: true, currentBytesMax: true } as const;

/**
 * The option names that a call accepts, in the order in which error messages list them. A call does not compile if one
 * of its options has no entry.
 */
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

const REPEATABLE_CALLS =
  "a client's put, cas, add, delete, touch, persist, revert and atomic().commit() take an idempotency key";

/** The unknown names that each method has warned of. */
const warned = new Map<string, Set<string>>();

/** What a call cannot ignore, and the arguments that it has besides its options. */
interface Care {
  readonly risks: readonly Risk[];
  /** The argument after the options. */
  readonly extra?: unknown;
  /** Another argument, whose fields the call honours. */
  readonly beside?: unknown;
}

/** Warns once per process for each unknown name. */
export function warnOfUnknownOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
): void {
  if (typeof options !== 'object') return;
  for (const name in options) if (isUnknown(name, options, names)) warn(method, name, names);
}

/** Throws `bad-request` for anything that is unsafe to ignore, and warns of the rest. */
export function refuseRiskyOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
  { risks, extra, beside }: Care,
): void {
  if (isMisplaced(options, risks)) throw notOptions(method, options, names);
  refuseExtra(method, extra, options, risks);
  if (typeof options !== 'object') return;
  for (const name in options) {
    if (!isUnknown(name, options, names)) continue;
    const follows = (own: string): boolean => (own in names && isSetIn(options, own)) || isSetIn(beside, own);
    const risk = riskOf(name, options[name], risks, follows);
    if (risk !== undefined) throw noSuchOption(method, name, names, `; ${REMEDIES[risk]}`);
    warn(method, name, names);
  }
}

/**
 * Throws `bad-request` for an unknown name, and for options that are not an object. `extra` is the argument after the
 * options.
 */
export function refuseUnknownOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: Names<Options>,
  extra?: unknown,
): void {
  const isObject = typeof options === 'object' && options !== null && !Array.isArray(options);
  if (options !== undefined && (!isObject || isMisplaced(options, WRITE_RISKS)))
    throw notOptions(method, options, names);
  refuseExtra(method, extra, options);
  const given = options as Record<string, unknown> | undefined;
  for (const name in given) {
    if (Object.hasOwn(names, name) || (name === 'ttl' && hasOwnRefusal(names, name))) continue;
    if (name === 'guard' || name === 'lock')
      throw noSuchOption(method, name, names, 'guard' in names ? '; pass a held lock as guard' : GUARD_ELSEWHERE);
    if (given[name] === undefined) continue;
    if (name === 'idempotencyKey') throw badRequest(`${method}() cannot honour "${name}"; ${REPEATABLE_CALLS}`);
    throw noSuchOption(method, name, names, '');
  }
}

function noSuchOption(method: string, name: string, names: object, remedy: string): KvorumError {
  return badRequest(`${method}() has no option "${name}"; ${listOf(names)}${remedy}`);
}

function listOf(names: object): string {
  const listed = Object.keys(names).filter((name) => !(name in internal));
  return listed.length === 0 ? 'it takes no options' : `its options are ${listed.join(', ')}`;
}

/** Whether another check refuses the option with a better message, as for `ttl` and `lock`. */
function hasOwnRefusal(names: object, name: string): boolean {
  return (name === 'ttl' && 'ttlMs' in names) || (name === 'lock' && 'guard' in names);
}

function isUnknown(name: string, options: unknown, names: object): boolean {
  return !Object.hasOwn(names, name) && fieldOf(options, name) !== undefined && !hasOwnRefusal(names, name);
}

function fieldOf(options: unknown, name: string): unknown {
  return (Object(options) as Record<string, unknown>)[name];
}

function isSetIn(options: unknown, name: string): boolean {
  return (fieldOf(options, name) ?? false) !== false;
}

function warn(method: string, name: string, names: object): void {
  if (name === 'idempotencyKey') warnOnce(method, name, () => `ignores "${name}"; ${REPEATABLE_CALLS}`);
  else warnOnce(method, name, () => `ignores the unknown option "${name}"; ${listOf(names)}`);
}

function warnOnce(method: string, name: string, text: () => string): void {
  const earlier = warned.get(method) ?? new Set();
  if (earlier.has(name) || earlier.size === WARNINGS_MAX) return;
  warned.set(method, earlier.add(name));
  process.emitWarning(`${method}() ${text()}`, {
    type: 'KvorumWarning',
    code: 'KVORUM_UNKNOWN_OPTION',
  });
}

function notOptions(method: string, given: unknown, names: object): KvorumError {
  return badRequest(`${method}() got ${describe(given)} as its options; ${listOf(names)}`);
}

/**
 * Throws `bad-request` if the argument after the options is unsafe to ignore. Any other is ignored, because `map`,
 * timers and event emitters pass arguments that nobody meant for the call.
 */
export function refuseExtra(method: string, extra: unknown, options: unknown, risks = WRITE_RISKS): void {
  if (typeof extra !== 'object' || extra === null) return;
  const refusal = (what: string) => badRequest(`${method}() got too many arguments; it would ignore ${what}`);
  if (!Array.isArray(extra) && isMisplaced(extra, risks)) throw refusal(describe(extra));
  for (const name in extra) {
    const value = fieldOf(extra, name);
    if (value !== undefined && riskOf(name, value, risks, (own) => isSetIn(options, own)) !== undefined)
      throw refusal(`"${name}" in the last one`);
  }
}
