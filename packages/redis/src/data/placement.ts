/** Finds the keys that share a partition, and places attachments beside their key. Stateless. */
import { groupOfHash, keyHash } from '@kvorum/common';
import { ATTACHMENT_ID_BYTES, attachmentIdBeside } from '@kvorum/common/internal';
import { toBytes } from '../resp/reply.ts';
import type { LayoutSummary } from './draft-host.ts';
import { randomText } from './random-text.ts';

type Partitioning = Pick<LayoutSummary, 'routing' | 'partitions'>;

/** Pages stay beside their key through every split to a count that divides this one. An id takes as many tries. */
const LASTING_PARTITIONS = 96;

/** The place of the key's partition in the order of the hashes. After a split, it differs from the group's id. */
export function partitionOf(key: Uint8Array, layout: Partitioning): number {
  return groupOfHash(keyHash(layout, key), layout.partitions);
}

/** An unused id with this start, whose attachments lie in the partition of the key. */
export function newIdBeside(key: string, layout: Partitioning, start = ''): string {
  return attachmentIdBeside(toBytes(key), start + randomText(ATTACHMENT_ID_BYTES), (each) => partitionOf(each, layout));
}

/** Like `newIdBeside`, for attachments that are stored, and so may see splits. */
export function newLastingIdBeside(key: string, { routing, partitions }: Partitioning): string {
  return newIdBeside(key, {
    routing,
    partitions: LASTING_PARTITIONS % partitions === 0 ? LASTING_PARTITIONS : partitions,
  });
}
