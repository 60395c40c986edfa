/**
 * Implements `client.revert`: finds the version in the history, and writes it again unless the key has changed.
 * Stateless.
 */
import type { Version } from '@kvorum/common';
import { bytesToMapKey, encodeUtf8, equalBytes, groupOfKey, KvorumError } from '@kvorum/common';
import type { HistoryPosition } from '@kvorum/common/internal';
import { linkOf, supports } from '@kvorum/common/internal';
import { throwAsNotApplied } from '../../core/steps/errors.ts';
import { checkFlag, checkInteger, checkVersion } from '../options/arguments.ts';
import type { ClientContext } from '../context.ts';
import { requireFeature } from '../current-layout.ts';
import type { Bytes, CallOptions } from '../key-value.ts';
import { unexpected } from '../calls/results.ts';
import { AtomicBuilder } from '../transactions/atomic-builder.ts';
import { known, refuseUnknownOptions } from '../options/unknown-options.ts';
import type { Commit } from '../writes/commit.ts';
import { idempotencyOf } from '../writes/idempotency-key.ts';
import type { RevertOptions, RevertResult } from '../history-calls.ts';
import type { CollectionHead } from './collection-head.ts';
import { readHead, relinkSteps, rereadHead } from './collection-head.ts';
import { isCompleteAfter, isTtl } from './differences.ts';
import { PageStore } from '../pages/page-store.ts';
import { filterOf, GroupHistory, rangeOfKey } from './read-history.ts';
import type { View } from '../view.ts';
import { wholeView } from '../view.ts';

const UNREACHED_VERSION = Number.MAX_SAFE_INTEGER;
/** The maximum number of a key's versions that an error message lists. */
const LISTED_MAX = 10;

interface Target {
  readonly currentVersion: Version;
  /** The version's value; undefined if it is a removal. */
  readonly value: Uint8Array | undefined;
  /** The TTL to give the key, or `keep` for its present TTL or lease. */
  readonly ttlMs: number | undefined | 'keep';
  /** Whether the version had a TTL, which the key neither gets back nor has now. */
  readonly lacksTtl?: boolean;
}

/** An internal option: the rules of the key's bucket. */
export const BUCKET_RULES = Symbol('bucketRules');

export interface BucketRevertOptions extends RevertOptions {
  readonly [BUCKET_RULES]?: {
    /** Rejects if the bucket could not read the value. */
    readonly check: (value: Uint8Array) => Promise<unknown>;
    /** The TTL of a key that the revert creates, unless it restores one. */
    readonly ttlMs: number | undefined;
    /** Set if the bucket has indexes. */
    readonly commit: Commit | undefined;
  };
}

export async function revert(
  { context, scope }: View,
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
  const key = scope.key(givenKey).slice();
  checkInteger('the version', version, 1, Number.MAX_SAFE_INTEGER);
  if (expectedVersion !== undefined) checkVersion(expectedVersion);
  const restoreTtl = checkFlag('restoreTtl', options.restoreTtl) === true;
  const request = `revert ${version} ${expectedVersion}${restoreTtl ? ' ttl' : ''}`;
  const idempotency = idempotencyOf(options, [encodeUtf8(request), key], scope);
  const call = { signal, timeoutMs, onServed };
  const target = await lookUp(context, key, version, restoreTtl, call).catch(throwAsNotApplied);
  if (target === undefined && idempotency === undefined) throw await notInHistory(context, key, version, call);
  const id = target?.value && linkOf(target.value);
  const head =
    id === undefined ? undefined : await intactHead(context, key, id, version, call).catch(throwAsNotApplied);
  const lacksPages = id !== undefined && head === undefined;
  if (lacksPages && idempotency === undefined) throw pagesGone(version);
  const rules = options[BUCKET_RULES];
  if (target?.value !== undefined) await rules?.check(target.value);

  // An earlier attempt may have found the version. A command that cannot succeed fetches the stored result of that
  // attempt.
  const expected = target === undefined || lacksPages ? UNREACHED_VERSION : (expectedVersion ?? target.currentVersion);
  const kept = expected === 0 && rules?.ttlMs !== undefined ? { ttlMs: rules.ttlMs } : { keepTtl: true };
  const write = (linked: CollectionHead | undefined) => {
    const atomic = new AtomicBuilder({ ...wholeView(context), commit: rules?.commit }).check(key, {
      version: expected,
    });
    if (target?.value === undefined) atomic.delete(key);
    else atomic.put(key, target.value, target.ttlMs === 'keep' ? kept : { ttlMs: target.ttlMs });
    for (const step of linked === undefined ? [] : relinkSteps(linked)) {
      atomic.check(step.key, { version: step.version });
      if (step.operation.type === 'put') atomic.put(step.key, step.operation.value);
      else atomic.delete(step.key);
    }
    return atomic.commit({ ...call, idempotency });
  };
  const isOfKey = (failed: { readonly key: Uint8Array }): boolean => equalBytes(failed.key, key);
  let result = await write(head);
  if (head !== undefined && !result.applied && !result.failed.some(isOfKey)) {
    const moved = await rereadHead(new PageStore(context, call), head).catch(throwAsNotApplied);
    if (moved === undefined) throw pagesGone(version);
    result = await write(moved);
  }
  if (result.applied) {
    const type = result.results[0]?.type === 'put' ? 'put' : 'delete';
    const isTtlLost = target?.lacksTtl === true && 'keepTtl' in kept;
    return { type, version: result.version, ...(isTtlLost && { isTtlLost }), served: result.served };
  }
  if (target === undefined) throw await notInHistory(context, key, version, call);
  if (lacksPages) throw pagesGone(version);
  if (!result.failed.some(isOfKey))
    throw new KvorumError(
      'conflict',
      'the pages of the Redis value have moved, so nothing was reverted; revert again, with a new idempotency key if you gave one',
    );
  const found = result.failed[0]?.version ?? 0;
  const state = found === 0 ? 'is absent' : `has version ${found}`;
  const cause =
    expectedVersion === undefined ? `has changed and now ${state}` : `${state}, which is not the expected version`;
  const message = `the key ${cause}, so nothing was reverted; check its history, and revert again`;
  throw new KvorumError('conflict', message);
}

/** Returns the head of the collection that a version links to; undefined unless its pages are as they were then. */
async function intactHead(
  context: ClientContext,
  key: Uint8Array,
  id: string,
  version: Version,
  options: CallOptions,
): Promise<CollectionHead | undefined> {
  const store = new PageStore(context, options);
  const head = await readHead(store, key, id);
  if (head === undefined || (await store.get(key))?.version === version) return head;
  const group = await store.groupOf(key);
  let linkWrites = 0;
  let before: HistoryPosition | undefined;
  do {
    const query = { ...filterOf(rangeOfKey(key), Infinity), before, isDetailed: true } as const;
    const { reply } = await context.submit(query, options, undefined, group);
    if (reply.type !== 'history' || reply.reach === undefined) throw unexpected(reply);
    for (const { revision, value, previous, details } of reply.changes) {
      if (revision > version && value !== undefined && linkOf(value) === id) linkWrites += 1;
      if (linkWrites > head.reverts || details?.isPurged === true) return undefined;
      if (revision === version || previous?.version === version)
        return isCompleteAfter(reply.reach, bytesToMapKey(key), revision) ? head : undefined;
    }
    before = reply.next;
  } while (before !== undefined);
  return undefined;
}

function pagesGone(version: Version): KvorumError {
  const cause = `version ${version} is a large Redis value that was edited or renamed since, or is no longer retained`;
  return new KvorumError('not-in-history', `${cause}; restore it with "kvorum client restore BACKUP --prefix KEY"`);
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

  const layout = await context.ready(options);
  const isDetailed = restoreTtl || supports(layout, 'undo') || undefined;
  const filter = { ...filterOf(rangeOfKey(key), 1, 0, version), isDetailed };
  const history = new GroupHistory(context, options, filter, { group: groupOfKey(layout, key) });
  await history.fill();
  if (history.newest === undefined) return current;
  const { revision, value, previous, details } = history.newest;
  const past =
    revision === version
      ? { value, expiry: details?.expiry }
      : { value: previous?.value, expiry: details?.previousExpiry };
  if (restoreTtl && details?.decidedAt && typeof past.expiry !== 'string')
    return { currentVersion, value: past.value, ttlMs: past.expiry };
  const hadTtl = past.value !== undefined && isTtl(past.expiry);
  const lacksTtl = hadTtl && !(await new PageStore(context, options).expires(key));
  return { currentVersion, value: past.value, ttlMs: 'keep', lacksTtl };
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
