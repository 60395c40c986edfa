/**
 * The limits per partition on which replicas must agree. An entry's header alone decides them, so an old log replays
 * with its old limits. A later entry may have a lower limit than an earlier one. Stateless.
 */
import { hasRule, shareOf } from '@kvorum/common/internal';
import type { EntryHeader } from './batch.ts';

/** The group's share of a limit, while it applies the entry with this header. */
export function shareIn(header: EntryHeader | undefined, limit: number): number {
  return header !== undefined && hasRule(header, 'sharedLimits') ? shareOf(limit, Math.max(1, header.shares)) : limit;
}
