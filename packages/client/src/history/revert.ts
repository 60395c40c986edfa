/**
 * Implements `client.revert`: finds the version in the history, and writes it again unless the key has changed.
 * Stateless.
 */
import type { Expiry, FailedCheck, TransactionOperation, Version } from '@kvorum/common';
import { bytesToMapKey, encodeUtf8, KEEP_EXPIRY, KvorumError } from '@kvorum/common';
import type { HistoryPosition } from '@kvorum/common/internal';
import { linkOf } from '@kvorum/common/internal';
import { throwAsNotApplied } from '../core/steps/errors.ts';
import { checkFlag, checkInteger, checkVersion } from '../calls/options/arguments.ts';
import type { ClientContext } from '../calls/context.ts';
import { layoutWithLog } from '../calls/current-layout.ts';
import type { Bytes, CallOptions } from '../calls/key-value.ts';
import { unexpected } from '../calls/boundary/results.ts';
import type { Commit } from '../keys/writes/commit.ts';
import { commitIn } from '../keys/writes/commit.ts';
import { idempotencyOf } from '../keys/writes/idempotency-key.ts';
import type { RevertOptions, RevertResult } from '../calls/history-calls.ts';
import type { CollectionHead } from '../attachments/collection-head.ts';
import { readHead, relinkSteps, rereadHead } from '../attachments/collection-head.ts';
import { isCompleteAfter } from './differences.ts';
import { ABSENT, expiryFor, hasTtl, stateAfter, stateBefore } from './key-state.ts';
import { PageStore } from '../attachments/page-store.ts';
import { changesOfKey, filterOf, rangeOfKey } from './read-history.ts';
import { readDetailedPage } from './read-page.ts';
import { commandOf } from './revert-batch.ts';
import type { ClientScope } from '../calls/client-scope.ts';
import { wholeScope } from '../calls/client-scope.ts';
import { inPartition, pagesFrom } from '../partitions/walk.ts';

const UNREACHED_VERSION = Number.MAX_SAFE_INTEGER;
/** The maximum number of a key's versions that an error message lists. */
const LISTED_MAX = 10;

interface Target {
  readonly currentVersion: Version;
  /** The version's value; undefined if it is a removal. */
  readonly value: Uint8Array | undefined;
  readonly expiry: Expiry;
  /** Why the value must not come back, if it would have ended by now. */
  readonly endedBy?: 'deadline' | 'lease' | undefined;
  /** Present if the version had a TTL that the history cannot restore. */
  readonly isDeadlineUnknown?: true;
  /** Whether the version had such a TTL, and the key has none now. */
  readonly lacksTtl?: boolean;
}

/** An internal option: the rules of the key's bucket. */
export const BUCKET_RULES = Symbol('bucketRules');

export interface BucketRevertOptions extends RevertOptions {
  readonly [BUCKET_RULES]?: {
    /** Rejects if the bucket could not read the value. */
    readonly check: (value: Uint8Array) => Promise<unknown>;
    /** The TTL of a key that the revert creates, if the history lacks the value's own. */
    readonly ttlMs: number | undefined;
    /** Set if the bucket has indexes. */
    readonly commit: Commit | undefined;
  };
}

export async function revert(
  { context, keyScope }: ClientScope,
  givenKey: Bytes,
  version: Version,
  options: BucketRevertOptions,
): Promise<RevertResult> {
  const { expectedVersion, signal, timeoutMs, onServed } = options;
  const key = keyScope.key(givenKey).slice();
  checkInteger('the version', version, 1, Number.MAX_SAFE_INTEGER);
  if (expectedVersion !== undefined) checkVersion(expectedVersion);
  const restoreTtl = checkFlag('restoreTtl', options.restoreTtl) === true;
  const request = `revert ${version} ${expectedVersion}${restoreTtl ? ' ttl' : ''}`;
  const idempotency = idempotencyOf(options, [encodeUtf8(request), key], keyScope);
  const call = { signal, timeoutMs, onServed };
  const target = await lookUp(context, key, version, restoreTtl, call).catch(throwAsNotApplied);
  if (target === undefined && idempotency === undefined) throw await notInHistory(context, key, version, call);
  const id = target?.value && linkOf(target.value);
  const head =
    id === undefined ? undefined : await intactHead(context, key, id, version, call).catch(throwAsNotApplied);
  const refusal = id !== undefined && head === undefined ? pagesGone(version) : ended(version, target?.endedBy);
  if (refusal !== undefined && idempotency === undefined) throw refusal;
  const rules = options[BUCKET_RULES];
  if (target?.value !== undefined) await rules?.check(target.value);

  // An earlier attempt may have found the version. A command that cannot succeed fetches the stored result of that
  // attempt.
  const canSucceed = target !== undefined && refusal === undefined;
  const expected = canSucceed ? (expectedVersion ?? target.currentVersion) : UNREACHED_VERSION;
  const operation = operationOf(key, target, expected === 0 ? rules?.ttlMs : undefined);
  const write = (linked: CollectionHead | undefined) => {
    const steps = [{ key, version: expected, operation }, ...(linked === undefined ? [] : relinkSteps(linked))];
    const scope = { ...wholeScope(context), commit: rules?.commit };
    return commitIn(scope, commandOf(steps), { ...call, idempotency }, (verdict, served) => ({ ...verdict, served }));
  };
  const isOfKey = ({ index }: FailedCheck): boolean => index === 0;
  let result = await write(head);
  if (head !== undefined && result.type === 'rejected' && !result.failed.some(isOfKey)) {
    const moved = await rereadHead(new PageStore(context, call), head).catch(throwAsNotApplied);
    if (moved === undefined) throw pagesGone(version);
    result = await write(moved);
  }
  if (result.type === 'committed') {
    const isTtlLost = target?.lacksTtl === true && operation.type === 'put' && operation.expiry.type === 'keep';
    return {
      type: result.results[0]?.type === 'written' ? 'put' : 'delete',
      version: result.version,
      ...(target?.isDeadlineUnknown && { isDeadlineUnknown: true }),
      ...(isTtlLost && { isTtlLost }),
      served: result.served,
    };
  }
  if (target === undefined) throw await notInHistory(context, key, version, call);
  if (refusal !== undefined) throw refusal;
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

/** `defaultTtlMs` takes the place of the present TTL, for a key that is absent. */
function operationOf(
  key: Uint8Array,
  target: Target | undefined,
  defaultTtlMs: number | undefined,
): TransactionOperation {
  if (target?.value === undefined) return { type: 'delete', key };
  const { value, expiry } = target;
  if (expiry.type !== 'keep' || defaultTtlMs === undefined) return { type: 'put', key, value, expiry };
  return { type: 'put', key, value, expiry: { type: 'ttl', ttlMs: defaultTtlMs } };
}

function ended(version: Version, endedBy: Target['endedBy']): KvorumError | undefined {
  if (endedBy === undefined) return undefined;
  const [cause, revival] =
    endedBy === 'deadline'
      ? [`version ${version} has expired by now`, 'revives it']
      : [`version ${version} had a lease, and would never expire without it`, 'writes it without the lease'];
  const remedy = `--restore-ttl (the option restoreTtl) ${revival}`;
  return new KvorumError('not-in-history', `${cause}, so nothing was reverted; ${remedy}`);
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
  const filter = filterOf(rangeOfKey(key), Infinity);
  const read = (before: HistoryPosition | undefined) =>
    inPartition(context, key, options, (each) => readDetailedPage(context, options, each, { ...filter, before }));
  let linkWrites = 0;
  for await (const page of pagesFrom(undefined, read))
    for (const { revision, value, previous, details } of page.changes) {
      if (revision > version && value !== undefined && linkOf(value) === id) linkWrites += 1;
      if (linkWrites > head.reverts || details?.isPurged === true) return undefined;
      if (revision === version || previous?.version === version)
        return isCompleteAfter(page.reach, bytesToMapKey(key), revision) ? head : undefined;
    }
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
  if (restoreTtl) await layoutWithLog(context, 'restoring a TTL', options);
  const store = new PageStore(context, options);
  const found = await store.get(key);
  const currentVersion = found?.version ?? 0;
  const current = currentVersion === version ? { currentVersion, value: found?.value, expiry: KEEP_EXPIRY } : undefined;
  if (current !== undefined && !restoreTtl) return current;

  const filter = { ...filterOf(rangeOfKey(key), 1, 0, version), isDetailed: true, hasDeadlines: true } as const;
  const { value: newest } = await changesOfKey(context, options, filter).next();
  if (newest === undefined) return current;
  const { change, logMs } = newest;
  const past = (change.revision === version ? stateAfter(change) : stateBefore(change, logMs)) ?? ABSENT;
  const target = { currentVersion, value: past.value, expiry: KEEP_EXPIRY };
  // A change from before cluster version 4 does not say whether its values had a TTL.
  if (!change.details?.decidedAt) return target;
  if (past.expiry === 'lease' && currentVersion === 0 && !restoreTtl) return { ...target, endedBy: 'lease' };
  const expiry = expiryFor(past, restoreTtl);
  if (expiry === 'expired') return { ...target, endedBy: 'deadline' };
  if (expiry.type !== 'keep' || !hasTtl(past)) return { ...target, expiry };
  return { ...target, isDeadlineUnknown: true, lacksTtl: !(await store.expires(key)) };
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
  const { reply } = await context.submit({ type: 'ttl', key }, options);
  if (reply.type !== 'ttl') throw unexpected(reply);
  const versions = new Set(reply.found && [`${reply.found.version}`]);
  for await (const { change } of changesOfKey(context, options, filterOf(rangeOfKey(key), LISTED_MAX + 1))) {
    const { type, revision, previous } = change;
    versions.add(type === 'put' ? `${revision}` : `${revision} (${type === 'delete' ? 'deleted' : type})`);
    if (previous !== undefined) versions.add(`${previous.version}`);
    if (versions.size > LISTED_MAX) break;
  }
  return [...versions];
}
