/** How many partitions a transaction or a lease may span, by cluster version. Stateless. */
import { supports } from '../settings/features.ts';
import {
  LEASE_PARTS_MAX,
  LEASES_PER_COMMAND_MAX,
  TRANSACTION_PARTITIONS_MAX,
  TRANSACTION_PARTS_MAX,
} from '../settings/limits.ts';

interface WidthLimits {
  readonly partitionsMax: number;
  /** The parts of a large transaction. */
  readonly partsMax: number;
  readonly leasePartsMax: number;
}

/** What the nodes and clients of releases up to 0.5 can decode. A transaction in more partitions is wide. @internal */
export const NARROW: WidthLimits = { partitionsMax: 64, partsMax: 1024, leasePartsMax: 128 };

const WIDE: WidthLimits = {
  partitionsMax: TRANSACTION_PARTITIONS_MAX,
  partsMax: TRANSACTION_PARTS_MAX,
  leasePartsMax: LEASE_PARTS_MAX,
};

/** The parts of all leases in one reply, which must fit into a message and into its session's record. @internal */
export const LEASE_PARTS_PER_REPLY_MAX = LEASES_PER_COMMAND_MAX * NARROW.leasePartsMax;

/** The limits under the cluster version of a layout or a log entry. @internal */
export function widthLimitsOf(versioned: Parameters<typeof supports>[0]): WidthLimits {
  return supports(versioned, 'wideTransactions') ? WIDE : NARROW;
}
