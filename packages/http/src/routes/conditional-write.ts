/**
 * Applies a write only if the request's preconditions hold. Stateless.
 *
 * Invariant: the cluster checks the condition and writes in one command. A condition that one check cannot express is
 * narrowed to the version that a read has found.
 */
import type { Check, ServedBy } from '@kvorum/client';
import type { Idempotency, Version } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { asStored } from '@kvorum/client/internal';
import { HttpError } from '../errors.ts';
import { nextAttempt } from '../idempotency.ts';
import type { Preconditions } from '../preconditions.ts';
import { allowedVersions, failedHeader } from '../preconditions.ts';
import type { Call, QueryOf } from '../route.ts';
import { keyHeaders } from '../session.ts';
import type { writeQuery } from './options.ts';

type KeyCall = Call<QueryOf<typeof writeQuery>>;

/** `version` is the key's new version if the write was applied, and otherwise its current one. */
export interface Attempted {
  readonly applied: boolean;
  readonly version: Version;
  readonly served: ServedBy;
}

export type VersionCheck = Extract<Check, { version: Version } | { exists: true }>;

const ATTEMPTS_MAX = 16;

export const conditionHeaders = {
  'If-Match': 'Requires one of these versions, each in double quotes; `*` requires that the key exists.',
  'If-None-Match': 'Requires none of these versions; `*` requires that the key is absent.',
};
export const failedPrecondition = {
  description: "A condition does not hold. `ETag` has the key's version, if it exists.",
};

export function preconditionFailed(
  { hasWeakMatch }: Preconditions,
  header: string,
  version: Version,
  headers: Record<string, string>,
): HttpError {
  const state = version === 0 ? 'the key does not exist' : `the key has version ${version}`;
  const hint = hasWeakMatch ? '; a weak ETag never matches, so remove the W/ that a compressing proxy adds' : '';
  return new HttpError(412, 'precondition-failed', `${header} does not hold: ${state}${hint}`, headers);
}

/** Throws a 412 if the conditions do not hold. */
export async function writeIf<Result extends Attempted>(
  call: KeyCall,
  conditions: Preconditions,
  attempt: (check: VersionCheck, idempotency: Idempotency | undefined) => Promise<Result>,
): Promise<Result> {
  let check = await firstCheck(call, conditions);
  let { idempotency } = call.options;
  for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts += 1) {
    const result = await attempt(check, idempotency);
    if (result.applied) return result;
    const { version, served } = result;
    const failed = failedHeader(conditions, version);
    if (failed !== undefined) throw preconditionFailed(conditions, failed, version, keyHeaders(call, served, version));
    check = { version };
    idempotency &&= nextAttempt(idempotency);
  }
  throw new KvorumError('conflict', 'the key keeps changing; retry, or name one version in If-Match');
}

/**
 * Even if the conditions are known to fail, a command is sent whose check fails: the request may repeat one that was
 * applied, and only the cluster can tell.
 */
async function firstCheck({ client, name, options }: KeyCall, conditions: Preconditions): Promise<VersionCheck> {
  if (conditions.match === 'any' && conditions.noneMatch === undefined) return { exists: true };
  const { versions, isComplete } = allowedVersions(conditions);
  // No key reaches this version.
  const [allowed = Number.MAX_SAFE_INTEGER] = versions;
  if (isComplete && versions.length <= 1) return { version: allowed };
  const current = (await client.get(name, asStored({ timeoutMs: options.timeoutMs })))?.version ?? 0;
  return { version: failedHeader(conditions, current) === undefined ? current : allowed };
}
