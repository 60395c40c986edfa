/** Implements `client.revert`: finds the version in the history, and writes it again unless the key has changed. Stateless. */
import type { Version } from '@kvorum/common';
import { encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import type { PastExpiry } from '@kvorum/common/internal';
import { linkOf } from '@kvorum/common/internal';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { checkFlag, checkInteger, checkVersion, keyBytes } from '../options/arguments.ts';
import type { ClientContext } from '../context.ts';
import { requireFeature } from '../current-layout.ts';
import type { Bytes, CallOptions } from '../key-value.ts';
import { unexpected } from '../calls/results.ts';
import { AtomicBuilder } from '../transactions/atomic-builder.ts';
import { known, refuseUnknownOptions } from '../options/unknown-options.ts';
import { idempotencyOf } from '../writes/idempotency-key.ts';
import type { RevertOptions, RevertResult } from '../history-calls.ts';
import { filterOf, GroupHistory, rangeOfKey } from './read-history.ts';

const UNREACHED_VERSION = Number.MAX_SAFE_INTEGER;
/** The maximum number of a key's versions that an error message lists. */
const LISTED_MAX = 10;

interface Target {
  readonly currentVersion: Version;
  /** The version's value; undefined if it is a removal. */
  readonly value: Uint8Array | undefined;
  /** The TTL to give the key, or `keep` for its present TTL or lease. */
  readonly ttlMs: number | undefined | 'keep';
}

/** An internal option: the rules of the key's bucket. */
export const BUCKET_RULES = Symbol('bucketRules');

export interface BucketRevertOptions extends RevertOptions {
  readonly [BUCKET_RULES]?: {
    /** Rejects if the bucket could not read the value. */
    readonly check: (value: Uint8Array) => Promise<unknown>;
    /** The TTL of a key that the revert creates, unless it restores one. */
    readonly ttlMs: number | undefined;
  };
}

export async function revert(
  context: ClientContext,
  givenKey: Bytes,
  version: Version,
  options: BucketRevertOptions,
): Promise<RevertResult> {
  refuseUnknownOptions<RevertOptions>('revert', options, {
    expectedVersion: true,
    restoreTtl: true,
    idempotencyKey: true,
    ...known.call,
    ...known.internal,
  });
  const { expectedVersion, signal, timeoutMs, onServed } = options;
  const key = keyBytes(givenKey).slice();
  checkInteger('the version', version, 1, Number.MAX_SAFE_INTEGER);
  if (expectedVersion !== undefined) checkVersion(expectedVersion);
  const restoreTtl = checkFlag('restoreTtl', options.restoreTtl) === true;
  const request = `revert ${version} ${expectedVersion}${restoreTtl ? ' ttl' : ''}`;
  const idempotency = idempotencyOf(options, [encodeUtf8(request), key]);
  const call = { signal, timeoutMs, onServed };
  const target = await lookUp(context, key, version, restoreTtl, call).catch(throwAsNotApplied);
  if (target === undefined && idempotency === undefined) throw await notInHistory(context, key, version, call);
  if (target?.value !== undefined && linkOf(target.value) !== undefined) {
    const cause = `version ${version} links to data without history, such as the members of a large Redis collection`;
    throw new KvorumError('not-in-history', `${cause}; restore it from an export or a backup`);
  }
  const rules = options[BUCKET_RULES];
  if (target?.value !== undefined) await rules?.check(target.value);

  // An earlier attempt may have found the version. A command that cannot succeed fetches the stored result of that attempt.
  const expected = target === undefined ? UNREACHED_VERSION : (expectedVersion ?? target.currentVersion);
  const kept = expected === 0 && rules?.ttlMs !== undefined ? { ttlMs: rules.ttlMs } : { keepTtl: true };
  const atomic = new AtomicBuilder(context).check(key, { version: expected });
  if (target?.value === undefined) atomic.delete(key);
  else atomic.put(key, target.value, target.ttlMs === 'keep' ? kept : { ttlMs: target.ttlMs });
  const result = await atomic.commit({ ...call, idempotency });
  if (result.applied) {
    const type = result.results[0]?.type === 'put' ? 'put' : 'delete';
    return { type, version: result.version, served: result.served };
  }
  if (target === undefined) throw await notInHistory(context, key, version, call);
  const found = result.failed[0]?.version ?? 0;
  const state = found === 0 ? 'is absent' : `has version ${found}`;
  const cause =
    expectedVersion === undefined ? `has changed and now ${state}` : `${state}, which is not the expected version`;
  const message = `the key ${cause}, so nothing was reverted; check its history, and revert again`;
  throw new KvorumError('conflict', message);
}

/** Finds a version of a key in the history. Returns undefined if it is not there. */
async function lookUp(
  context: ClientContext,
  key: Uint8Array,
  version: Version,
  restoreTtl: boolean,
  options: CallOptions,
): Promise<Target | undefined> {
  if (restoreTtl) await requireFeature(context, 'undo', 'restoring a TTL', options);
  const { reply } = await context.submit({ type: 'get', key }, options);
  if (reply.type !== 'value') throw unexpected(reply);
  const currentVersion = reply.found?.version ?? 0;
  const current =
    currentVersion === version ? { currentVersion, value: reply.found?.value, ttlMs: 'keep' as const } : undefined;
  if (current !== undefined && !restoreTtl) return current;

  const group = groupOfKey(await context.ready(options), key);
  const filter = { ...filterOf(rangeOfKey(key), 1, 0, version), isDetailed: restoreTtl || undefined };
  const history = new GroupHistory(context, options, filter, { group });
  await history.fill();
  if (history.newest === undefined) return current;
  const { revision, value, previous, details } = history.newest;
  const ttlOf = (expiry: PastExpiry): Target['ttlMs'] =>
    !details?.decidedAt || typeof expiry === 'string' ? 'keep' : expiry;
  if (revision === version) return { currentVersion, value, ttlMs: ttlOf(details?.expiry) };
  return { currentVersion, value: previous?.value, ttlMs: ttlOf(details?.previousExpiry) };
}

async function notInHistory(
  context: ClientContext,
  key: Uint8Array,
  version: Version,
  options: CallOptions,
): Promise<KvorumError> {
  const versions = await newestVersions(context, key, options).catch(throwAsNotApplied);
  const listed = `${versions.slice(0, LISTED_MAX).join(', ')}${versions.length > LISTED_MAX ? ' and older ones' : ''}`;
  const cause = `the history has no version ${version} of this key: it is no longer retained, or the key never had it`;
  const remedy =
    versions.length > 0
      ? `its versions are ${listed}`
      : 'no version of it is retained; "kvorum cluster set history" shows whether history is off or excludes the key';
  return new KvorumError('not-in-history', `${cause}; ${remedy}`);
}

/** Returns the versions that a revert would accept, newest first. It stops after one more than `LISTED_MAX`. */
async function newestVersions(context: ClientContext, key: Uint8Array, options: CallOptions): Promise<string[]> {
  const { reply, group } = await context.submit({ type: 'ttl', key }, options);
  if (reply.type !== 'ttl') throw unexpected(reply);
  const versions = new Set(reply.found && [`${reply.found.version}`]);
  const history = new GroupHistory(context, options, filterOf(rangeOfKey(key), LISTED_MAX + 1), { group });
  while (versions.size <= LISTED_MAX) {
    await history.fill();
    if (history.newest === undefined) break;
    const { type, revision, previous } = history.take();
    versions.add(type === 'put' ? `${revision}` : `${revision} (${type === 'delete' ? 'deleted' : type})`);
    if (previous !== undefined) versions.add(`${previous.version}`);
  }
  return [...versions];
}
