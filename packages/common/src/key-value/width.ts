/** The number of partitions from which a transaction or a lease is _wide_, and gets special treatment. */
import { LEASES_PER_COMMAND_MAX } from '../settings/limits.ts';

/**
 * The most partitions of a transaction that is not wide, and the most subleases of such a lease. Entries before cluster
 * version 6 allow no wide lease.
 *
 * @internal
 */
export const NARROW = { partitionsMax: 64, subleasesMax: 128 } as const;

/** The subleases of all leases in one reply, which must fit into a message and into its session's record. @internal */
export const SUBLEASES_PER_REPLY_MAX = LEASES_PER_COMMAND_MAX * NARROW.subleasesMax;
