/** Implements `client.revert`: finds the version in the history, and writes it again unless the key has changed. Stateless. */
import type { Version } from '@kvorum/common';
import { encodeUtf8, groupOfKey, KvorumError } from '@kvorum/common';
import { throwAsNotApplied } from '../../core/procedures/errors.ts';
import { checkInteger, checkVersion, keyBytes } from '../arguments.ts';
import type { ClientContext } from '../context.ts';
import type { Bytes, CallOptions } from '../key-value.ts';
import { unexpected } from '../results.ts';
import { AtomicBuilder } from '../transactions/atomic-builder.ts';
import { known, refuseUnknownOptions } from '../unknown-options.ts';
import { idempotencyOf } from '../writes/idempotency-key.ts';
import type { RevertOptions, RevertResult } from './history.ts';
import { filterOf, GroupHistory, rangeOfKey } from './read-history.ts';

const UNREACHED_VERSION = Number.MAX_SAFE_INTEGER;

export async function revert(
  context: ClientContext,
  givenKey: Bytes,
  version: Version,
  options: RevertOptions,
): Promise<RevertResult> {
  refuseUnknownOptions('revert', options, {
    expectedVersion: true,
    idempotencyKey: true,
    ...known.call,
    ...known.internal,
  });
  const { expectedVersion, signal, timeoutMs, onServed } = options;
  const key = keyBytes(givenKey).slice();
  checkInteger('the version', version, 1, Number.MAX_SAFE_INTEGER);
  if (expectedVersion !== undefined) checkVersion(expectedVersion);
  const idempotency = idempotencyOf(options, [encodeUtf8(`revert ${version} ${expectedVersion}`), key]);
  const call = { signal, timeoutMs, onServed };
  const target = await lookUp(context, key, version, call).catch(throwAsNotApplied);
  if (target === undefined && idempotency === undefined) throw notInHistory(version);

  // An earlier attempt may have found the version. A command that cannot succeed fetches the stored result of that attempt.
  const expected = target === undefined ? UNREACHED_VERSION : (expectedVersion ?? target.currentVersion);
  const atomic = new AtomicBuilder(context).check(key, { version: expected });
  if (target?.value === undefined) atomic.delete(key);
  else atomic.put(key, target.value, { keepTtl: true });
  const result = await atomic.commit({ ...call, idempotency });
  if (result.applied) {
    const type = result.results[0]?.type === 'put' ? 'put' : 'delete';
    return { type, version: result.version, served: result.served };
  }
  if (target === undefined) throw notInHistory(version);
  const found = result.failed[0]?.version ?? 0;
  const state = found === 0 ? 'is absent' : `has version ${found}`;
  const cause =
    expectedVersion === undefined ? `has changed and now ${state}` : `${state}, which is not the expected version`;
  const message = `the key ${cause}, so nothing was reverted; check its history, and revert again`;
  throw new KvorumError('conflict', message);
}

/** Returns undefined if the history lacks the version. The value is undefined if the version is a removal. */
async function lookUp(
  context: ClientContext,
  key: Uint8Array,
  version: Version,
  options: CallOptions,
): Promise<{ currentVersion: Version; value: Uint8Array | undefined } | undefined> {
  const { reply } = await context.submit({ type: 'get', key }, options);
  if (reply.type !== 'value') throw unexpected(reply);
  const currentVersion = reply.found?.version ?? 0;
  if (currentVersion === version) return { currentVersion, value: reply.found?.value };

  const group = groupOfKey(await context.ready(options), key);
  const history = new GroupHistory(context, options, filterOf(rangeOfKey(key), 1, 0, version), { group });
  await history.fill();
  const change = history.newest;
  return change && { currentVersion, value: change.revision === version ? change.value : change.previous?.value };
}

function notInHistory(version: Version): KvorumError {
  const message =
    `the history has no version ${version} of this key: it is no longer retained, history is off, or the key never had it; ` +
    `list the key's history to see its versions; "kvorum cluster set history --keep-previous" also keeps old values that later writes replace`;
  return new KvorumError('not-in-history', message);
}
