/**
 * Names the function of an index, so that programs can tell whether they compute the same values. Stateless.
 *
 * The _identity_ is `v` and a digest of the definition's `version`, if it has one. Otherwise it is `s`, a digest of the
 * function's sample (function-sample.ts), `.` and a digest of its text.
 */
import { hash } from 'node:crypto';
import type { IndexFunction } from './function-sample.ts';
import { sampleOf } from './function-sample.ts';

const DIGEST_DIGITS = 12;
const OF_VERSION = 'v';

export interface Identified {
  readonly key?: IndexFunction | undefined;
  readonly keys?: IndexFunction | undefined;
  readonly version?: string | number | undefined;
}

const identities = new WeakMap<IndexFunction, string>();

export function identityOf(definition: Identified): string {
  const { version } = definition;
  return version === undefined ? identityOfFunction(definition) : OF_VERSION + digestOf(String(version));
}

/** False if the versions or the samples differ. Otherwise only the stored entries can tell. */
export function mayHaveIdentity(definition: Identified, identity: string): boolean {
  if (identity.startsWith(OF_VERSION))
    return definition.version === undefined || identity.startsWith(identityOf(definition));
  return identityOfFunction(definition).startsWith(identity.slice(0, 1 + DIGEST_DIGITS));
}

function identityOfFunction(definition: Identified): string {
  const compute = (definition.keys ?? definition.key) as IndexFunction;
  let identity = identities.get(compute);
  if (identity === undefined) {
    const text = compute.toString();
    identity = `s${digestOf(sampleOf(compute.bind(definition), text))}.${digestOf(text)}`;
    identities.set(compute, identity);
  }
  return identity;
}

function digestOf(text: string): string {
  return hash('sha256', text).slice(0, DIGEST_DIGITS);
}
