/**
 * The idempotency keys of the library and the command line. Stateless.
 *
 * A dated key begins with the time of its creation, so any process can tell whether the cluster still has the result of
 * its first use. Any other key is the caller's id, with or without the tag of `idempotencyKeyFrom`. It has the digest
 * of an `Idempotency-Key` header with the same id.
 * Invariant: the digests depend on the key and the request alone, and are the same in every release.
 */
import { createHash, randomBytes } from 'node:crypto';
import type { Command, Idempotency } from '@kvorum/common';
import {
  encodeCommands,
  encodeUtf8,
  IDEMPOTENCY_DIGEST_BYTES,
  IDEMPOTENCY_KEY_BYTES_MAX,
  IDEMPOTENCY_RETENTION_MS,
} from '@kvorum/common';
import { backgroundClock } from '../../adapters/system-clock.ts';
import { badArgument, badRequest } from '../../calls/options/arguments.ts';
import type { IdempotencyOptions } from '../../calls/key-value.ts';
import type { KeyScope } from '../../calls/options/key-scope.ts';

/**
 * How long a key is valid: half the retention. The other half covers a retry that the network delays, and clocks that
 * disagree.
 */
const LIFETIME_MS = IDEMPOTENCY_RETENTION_MS / 2;
/** How far in the future a key's time may be. A later key would outlive its result. */
const CLOCK_SKEW_MS_MAX = 60_000;
const DATED_KEY = /^(\d{10})-[!-~]{1,200}$/;
/** No header can contain a line break, so a header's value never begins with this tag. */
const OWN_KEY_TAG = 'kvorum-id\n';
const LONE_SURROGATE = /\p{Surrogate}/u;
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;

/**
 * Returns a new key for the option `idempotencyKey`. Create it just before the first attempt of a write, and pass it to
 * every repeat of that write. It expires after five minutes. The key consists of the time in Unix seconds, `-`, and a
 * unique id of up to 200 printable ASCII bytes.
 */
export function createIdempotencyKey(): string {
  return `${Math.floor(backgroundClock.wallMs() / 1000)}-${randomBytes(12).toString('hex')}`;
}

/**
 * Turns an id of your own, such as a UUID from a request's `Idempotency-Key` header, into a key for the option
 * `idempotencyKey`. The option gives a plain id the same meaning, unless the id has the form of a key from
 * {@link createIdempotencyKey}. The cluster keeps the write's result for ten minutes, after which a repeat is a new
 * write. Throws `bad-request` unless `id` is a string of 1 to 1,024 bytes.
 */
export function idempotencyKeyFrom(id: string): string {
  if (typeof id !== 'string')
    throw badArgument(
      'idempotencyKeyFrom() takes one string; check that its header is neither missing nor repeated',
      id,
    );
  checkIdBytes(id);
  return OWN_KEY_TAG + id;
}

/** Returns the bytes of `id` as a header. Node.js reads and writes headers in Latin-1; any other text is UTF-8. */
function checkIdBytes(id: string): Uint8Array {
  if (LONE_SURROGATE.test(id))
    throw badRequest('the id of an idempotency key has a lone surrogate, which UTF-8 cannot encode');
  const bytes = Buffer.from(id, BEYOND_LATIN_1.test(id) ? 'utf8' : 'latin1');
  if (bytes.length > 0 && bytes.length <= IDEMPOTENCY_KEY_BYTES_MAX) return bytes;
  throw badRequest(
    `the id of an idempotency key must have 1 to ${IDEMPOTENCY_KEY_BYTES_MAX} bytes, not ${bytes.length}; use a UUID, for example`,
  );
}

export function isDatedKey(key: string): boolean {
  return DATED_KEY.test(key);
}

/** Returns the bytes of the id in a key that has no date. */
function ownIdOf(key: string): Uint8Array {
  return checkIdBytes(key.startsWith(OWN_KEY_TAG) ? key.slice(OWN_KEY_TAG.length) : key);
}

/**
 * The wall-clock time at which a key expires. The time of a key without a date counts from now. Throws `bad-request`
 * for anything but a string.
 */
export function idempotencyKeyExpiryMs(key: unknown): number {
  if (typeof key !== 'string')
    throw badArgument(
      'an idempotency key must be a string, such as a UUID or the result of createIdempotencyKey()',
      key,
    );
  const seconds = DATED_KEY.exec(key)?.[1];
  if (seconds === undefined) return backgroundClock.wallMs() + LIFETIME_MS;
  const createdAtMs = Number(seconds) * 1000;
  if (createdAtMs > backgroundClock.wallMs() + CLOCK_SKEW_MS_MAX)
    throw badRequest(
      "the idempotency key is dated in the future; check this machine's clock, or pass an id of your own that " +
        'begins with ten digits and "-" as idempotencyKeyFrom(id)',
    );
  return createdAtMs + LIFETIME_MS;
}

const AS_GIVEN = Symbol('asGiven');

/** The values that a caller gave, by the position of their check or operation in the command. */
export interface GivenValues {
  readonly checks: readonly (Uint8Array | undefined)[];
  readonly operations: readonly (Uint8Array | undefined)[];
}

/**
 * Returns the options of a write whose command holds other values than the caller gave. A bucket adds defaults, which
 * may be random, and properties of the stored record, so a repeat is recognized by the given values.
 */
export function withGivenValues<Options extends IdempotencyOptions>(options: Options, given: GivenValues): Options {
  return options.idempotencyKey === undefined ? options : { ...options, [AS_GIVEN]: given };
}

function asGiven(command: Command, { checks, operations }: GivenValues): Command {
  if (command.type === 'put') return { ...command, value: operations[0] ?? command.value };
  if (command.type === 'cas-version') return { ...command, next: operations[0] ?? command.next };
  if (command.type === 'cas')
    return { ...command, expected: checks[0] ?? command.expected, next: operations[0] ?? command.next };
  if (command.type !== 'atomic') return command;
  const withValues = <Step>(steps: readonly Step[], values: GivenValues['checks']): Step[] =>
    steps.map((step, at) => (values[at] === undefined ? step : { ...step, value: values[at] }));
  return {
    ...command,
    checks: withValues(command.checks, checks),
    operations: withValues(command.operations, operations),
  };
}

/**
 * Returns the digests of a write's idempotency key and request, if it has a key. `request` is the command, or the
 * arguments of a call whose command depends on what it has read.
 */
export function idempotencyOf(
  options: IdempotencyOptions & { readonly [AS_GIVEN]?: GivenValues },
  request: Command | readonly Uint8Array[],
  scope: KeyScope,
): Idempotency | undefined {
  const { idempotency, idempotencyKey, isFirstAttempt } = options;
  if (idempotencyKey === undefined) return idempotency;
  const given = options[AS_GIVEN];
  const bytesOf = (command: Command): Uint8Array =>
    encodeCommands([{ sequence: 1, command: given === undefined ? command : asGiven(command, given) }]).bytes;
  const expiresAtMs = idempotencyKeyExpiryMs(idempotencyKey);
  return {
    key: digestOfKey(idempotencyKey, scope),
    fingerprint: digestOf('type' in request ? [bytesOf(request)] : request),
    expiresAtMs: isFirstAttempt === true ? undefined : expiresAtMs,
  };
}

/** The key of a namespace has two more parts, so it equals no key of another namespace, nor of a plain client. */
function digestOfKey(key: string, { prefix }: KeyScope): Uint8Array {
  const namespace = prefix === '' ? [] : [encodeUtf8('namespace'), encodeUtf8(prefix)];
  if (!isDatedKey(key)) return digestOf([ownIdOf(key), ...namespace]);
  return digestOf([encodeUtf8('client'), encodeUtf8(key), ...namespace]);
}

export function digestOf(parts: readonly Uint8Array[]): Uint8Array {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(`${part.length}:`).update(part);
  return hash.digest().subarray(0, IDEMPOTENCY_DIGEST_BYTES);
}
