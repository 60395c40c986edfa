/**
 * Refuses options that a call does not know. Types catch them in TypeScript only, and `count({ start, end })` would
 * count every key. An option whose value is `undefined` counts as absent, except a guard: that is a lock
 * that was not acquired. Stateless.
 */
import { badRequest, describe, isPlainObject } from './arguments.ts';

/** Options of the HTTP API and the command line. Some calls accept them, and no message lists them. */
export const internal = { idempotency: true, isFirstAttempt: true, currentBytesMax: true } as const;

/**
 * The option names that a call accepts, in the order in which error messages list them. A call does not compile if one
 * of its options has no entry.
 */
export type OptionNames<Options> = NoInfer<{
  readonly [
    Name in Exclude<keyof Options, keyof typeof internal> as Options[Name] extends undefined ? never : Name
  ]: true;
}>;

export const wait = { signal: true, timeoutMs: true } as const;
export const expiry = { ttlMs: true, keepTtl: true, lease: true } as const;

const GUARDED_CALLS =
  'a guard applies to one write or a whole transaction: use commit({ guard }) or transaction(body, { guard })';
const REPEATABLE_CALLS =
  "a client's put, cas, add, delete, touch, persist, revert and atomic().commit() take an idempotency key";

/**
 * Throws `bad-request` for an unknown name, and for options that are not a plain object. `extra` is the argument after
 * the options.
 */
export function refuseUnknownOptions<Options>(
  method: string,
  options: Options | null | undefined,
  names: OptionNames<Options>,
  extra?: unknown,
): void {
  refuseExtra(method, extra);
  if (options === undefined) return;
  if (!isPlainObject(options))
    throw badRequest(`${method}() got ${describe(options)} as its options; ${listOf(names)}`);
  for (const name in options) {
    if (Object.hasOwn(names, name)) continue;
    if (name === 'guard') throw badRequest(`${method}() cannot honour "guard"; ${GUARDED_CALLS}`);
    if (options[name] === undefined) continue;
    if (name === 'idempotencyKey') throw badRequest(`${method}() cannot honour "${name}"; ${REPEATABLE_CALLS}`);
    throw badRequest(`${method}() has no option "${name}"; ${listOf(names)}`);
  }
}

/**
 * Throws `bad-request` if an object follows the options. Other arguments pass, because `map`, timers and event emitters
 * add arguments that nobody meant for the call.
 */
export function refuseExtra(method: string, extra: unknown): void {
  if (typeof extra === 'object' && extra !== null && !Array.isArray(extra))
    throw badRequest(`${method}() got too many arguments; give all options in one object`);
}

function listOf(names: object): string {
  const listed = Object.keys(names).filter((name) => !(name in internal));
  return listed.length === 0 ? 'it takes no options' : `its options are ${listed.join(', ')}`;
}
