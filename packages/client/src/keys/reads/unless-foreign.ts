/** Reads through a link that may name the attachments of another tenant's key. Stateless. */
import { KvorumError } from '@kvorum/common';

/**
 * Awaits a read of the attachments that a link names. Returns undefined if their owner is beyond the token's prefixes,
 * so that the link is void.
 *
 * @internal
 */
export function unlessForeign<Result>(reading: Promise<Result>): Promise<Result | undefined> {
  return reading.catch((cause: unknown) => {
    if (cause instanceof KvorumError && cause.code === 'forbidden') return undefined;
    throw cause;
  });
}
