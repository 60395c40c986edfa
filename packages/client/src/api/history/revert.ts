/** Implements `client.revert`: finds the version in the history, and writes it again unless the key has changed. Stateless. */
import type { Version } from '@kvorum/common';
import { groupOfKey, KvorumError } from '@kvorum/common';
import { throwAsNotApplied } from '../../core/procedures/errors.ts';
import { checkVersion, keyBytes } from '../arguments.ts';
import type { ClientContext } from '../context.ts';
import type { Bytes, CallOptions } from '../key-value.ts';
import { checkInteger } from '../leases/lease-arguments.ts';
import { unexpected } from '../results.ts';
import { AtomicBuilder } from '../transactions/atomic-builder.ts';
import { refuseUnknownOptions } from '../unknown-options.ts';
import type { RevertOptions, RevertResult } from './history.ts';
import { filterOf, GroupHistory, rangeOfKey } from './read-history.ts';

export async function revert(
  context: ClientContext,
  givenKey: Bytes,
  version: Version,
  options: RevertOptions,
): Promise<RevertResult> {
  refuseUnknownOptions.revert(options);
  const { expectedVersion, ...call } = options;
  const key = keyBytes(givenKey).slice();
  checkInteger('the version', version, 1, Number.MAX_SAFE_INTEGER);
  if (expectedVersion !== undefined) checkVersion(expectedVersion);
  const { currentVersion, value } = await lookUp(context, key, version, call).catch(throwAsNotApplied);

  const expected = expectedVersion ?? currentVersion;
  const atomic = new AtomicBuilder(context).check(key, expected === 0 ? { absent: true } : { version: expected });
  const result = await (value ? atomic.put(key, value, { keepTtl: true }) : atomic.delete(key)).commit(call);
  if (result.applied) return { type: value ? 'put' : 'delete', version: result.version, served: result.served };
  const found = result.failed[0]?.version ?? 0;
  const state = found === 0 ? 'is absent' : `has version ${found}`;
  const cause =
    expectedVersion === undefined ? `has changed and now ${state}` : `${state}, which is not the expected version`;
  const message = `the key ${cause}, so nothing was reverted; check its history, and revert again`;
  throw new KvorumError('conflict', message);
}

/** The value is undefined if the version is a removal. */
async function lookUp(
  context: ClientContext,
  key: Uint8Array,
  version: Version,
  options: CallOptions,
): Promise<{ currentVersion: Version; value: Uint8Array | undefined }> {
  const { reply } = await context.submit({ type: 'get', key }, options);
  if (reply.type !== 'value') throw unexpected(reply);
  const currentVersion = reply.found?.version ?? 0;
  if (currentVersion === version) return { currentVersion, value: reply.found?.value };

  const group = groupOfKey(await context.ready(options), key);
  const history = new GroupHistory(context, options, filterOf(rangeOfKey(key), 1, 0, version), { group });
  await history.fill();
  const change = history.newest;
  if (change !== undefined)
    return { currentVersion, value: change.revision === version ? change.value : change.previous?.value };
  const message =
    `the history has no version ${version} of this key: it is no longer retained, history is off, or the key never had it; ` +
    `list the key's history to see its versions; "kvorum cluster set history --keep-previous" also keeps old values that later writes replace`;
  throw new KvorumError('not-in-history', message);
}
