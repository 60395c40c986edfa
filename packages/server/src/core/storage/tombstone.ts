/**
 * The tombstone of a deleted replica: an empty log whose hard state belongs to no protocol. Stateless.
 *
 * Invariant: the tombstone is on disk before the applied state is deleted. A state beside a tombstone is the remainder
 * of an interrupted deletion, and is never opened.
 */
import type { GroupId } from '@kvorum/common';
import { equalBytes, Writer } from '@kvorum/common';
import type { LogWrite, StoredLog } from './storage-ports.ts';

const TOMBSTONE_FORMAT = 1;
/** Like every hard state, it begins with a name and a format. */
const hardState = new Writer().text('tombstone').u8(TOMBSTONE_FORMAT).finish();

export function tombstoneWrite(group: GroupId): LogWrite {
  return { group, hardState, compactedIndex: 0, append: { from: 0, entries: [] } };
}

export function isTombstone(log: StoredLog | undefined): boolean {
  return log?.hardState !== undefined && equalBytes(log.hardState, hardState);
}
