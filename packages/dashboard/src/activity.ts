/**
 * Reads the `vitals` and `events` of a node's status. They come from another process and perhaps another release, so
 * anything of an unknown shape is left out. Stateless.
 */
import type { NodeStatus } from '@kvorum/client';
import type { StatusEvent } from '@kvorum/common/internal';
import { fieldsOf } from '@kvorum/common/internal';
import type { ClusterEvent, Vitals } from './view/cluster-view.ts';

export function vitalsOf({ raw }: NodeStatus): Vitals | undefined {
  const vitals = fieldsOf<Vitals>(raw['vitals']);
  const { startedAtMs, diskFreeBytes, diskTotalBytes, residentBytes, failures, reads, writes, fsyncs } = vitals;
  if (!isNumber(startedAtMs) || !isNumbers(reads) || !isNumbers(writes) || !isNumbers(fsyncs)) return undefined;
  if (!isNumber(residentBytes) || !isNumber(failures)) return undefined;
  const disk = isNumber(diskFreeBytes) && isNumber(diskTotalBytes) && { diskFreeBytes, diskTotalBytes };
  const { memoryBudgetBytes } = vitals;
  const budget = isNumber(memoryBudgetBytes) && { memoryBudgetBytes };
  return { startedAtMs, ...disk, ...budget, residentBytes, failures, reads, writes, fsyncs };
}

/** `answeredAtMs` is when the status arrived. */
export function eventsOf({ node, raw: { events } }: NodeStatus, answeredAtMs: number): ClusterEvent[] {
  return (Array.isArray(events) ? events : []).flatMap((event): ClusterEvent | [] => {
    const { type, id, ageMs, group, ballot, reason, from, to } = fieldsOf<StatusEvent & { ageMs: number }>(event);
    if (typeof id !== 'string' || !isNumber(ageMs) || !isNumber(group)) return [];
    const atMs = answeredAtMs - ageMs;
    if (type === 'election' && isNumber(ballot) && typeof reason === 'string')
      return { type, id: `${type}-${node}-${id}`, atMs, group, leader: node, ballot, reason };
    if (type === 'move' && isNumbers(from) && isNumbers(to))
      return { type, id: `${type}-${id}`, atMs, group, from, to };
    return [];
  });
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number';
}

function isNumbers(value: unknown): value is number[] {
  return Array.isArray(value) && value.every(isNumber);
}
