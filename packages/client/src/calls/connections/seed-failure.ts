/**
 * Recognizes a first connection that will not succeed by waiting, so that the caller gets the cause instead of a
 * timeout.
 */
import type { Address } from '@kvorum/common';
import { formatAddress, KvorumError } from '@kvorum/common';
import type { DialTrouble } from '../../adapters/dial-trouble.ts';

/**
 * Returns the failure of the seeds that waiting will not fix; undefined while any seed has not failed, or if all
 * failures may be transient.
 */
export function lastingFailure(
  seeds: readonly Address[],
  troubleAt: (seed: Address) => DialTrouble | undefined,
): KvorumError | undefined {
  const troubles = seeds.flatMap((seed) => troubleAt(seed) ?? []);
  if (troubles.length < seeds.length) return undefined;
  const failure = troubles.find((trouble) => trouble.failure)?.failure;
  if (failure !== undefined) return failure;
  const each = seeds.map((seed, at) => `${formatAddress(seed)}: ${troubles[at]?.reason}`).join('; ');
  if (troubles.every(({ otherVersion }) => otherVersion)) return new KvorumError('unsupported-version', each);
  if (troubles.some(({ isDenied }) => isDenied)) return new KvorumError('unauthenticated', each);
  return troubles.some(({ isTlsFailure }) => isTlsFailure) ? new KvorumError('unavailable', each) : undefined;
}
