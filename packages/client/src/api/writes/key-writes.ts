/**
 * Writes of a single key.
 */
import type { Command } from '@kvorum/common';
import { KvorumError } from '@kvorum/common';
import { checkVersion, keyBytes, valueBytes } from '../arguments.ts';
import type { Bytes, Expectation } from '../key-value.ts';

export function casCommand(key: Bytes, expectation: Expectation, next: Bytes): Command {
  const given: unknown = expectation;
  const named = typeof given === 'object' && given !== null ? given : {};
  const byVersion = 'expectedVersion' in named;
  if ('expected' in named === byVersion) {
    throw new KvorumError('bad-request', 'cas takes either { expected } or { expectedVersion }');
  }
  const common = { key: keyBytes(key), next: valueBytes(next, 'the next value') };
  if (byVersion) return { type: 'cas-version', ...common, expectedVersion: checkVersion(named.expectedVersion) };
  const { expected } = named as { expected: Bytes | undefined | null };
  const absent = expected === undefined || expected === null;
  return { type: 'cas', ...common, expected: absent ? undefined : valueBytes(expected, 'the expected value') };
}
