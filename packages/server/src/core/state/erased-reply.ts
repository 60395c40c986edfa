/**
 * What a purge leaves of a stored reply that held values: the fact that the command was executed, so that no retry
 * executes it again.
 *
 * Such a reply is stored as a mismatch with the version 2^53 - 1.
 */
import type { CommandResult } from '@kvorum/common';
import { valueBytesOf } from '@kvorum/common/internal';

/** Stands for a reply that a purge has erased. No key has this version. It is stored, and never sent. */
export const ERASED_REPLY = { type: 'mismatch', version: Number.MAX_SAFE_INTEGER, value: undefined } as const;

export function isErased({ type, version }: CommandResult): boolean {
  return type === ERASED_REPLY.type && version === ERASED_REPLY.version;
}

/** Whether the result contains stored values. The sum of a counter is a value too. */
export function holdsValues(result: CommandResult): boolean {
  if (result.type === 'added') return true;
  if (result.type === 'failed') return result.breach !== undefined;
  if (result.type === 'committed' && result.results.some(({ type }) => type === 'added')) return true;
  if (result.type === 'mismatch') return (result.value?.length ?? 0) > 0;
  if (result.type === 'verdict') return holdsValues(result.outcome);
  return (result.type === 'committed' || result.type === 'rejected') && valueBytesOf(result) > 0;
}
