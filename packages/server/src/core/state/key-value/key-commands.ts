/** The commands on keys that are not transactions, and that {@link Keyspace} does not execute as plain writes. Stateless. */
import type { CommandResult, DeleteRangeCommand, RangeDeleted, Version } from '@kvorum/common';
import { DELETE_RANGE_BYTES_MAX, DELETE_RANGE_KEYS_MAX, encodeUtf8, parseCounter } from '@kvorum/common';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { KeyRecord } from './key-record.ts';
import type { Keyspace } from './keyspace.ts';

export function deleteKey(keys: Keyspace, key: Uint8Array, version: Version): CommandResult {
  if (keys.get(key) === undefined) return { type: 'deleted', existed: false, version: 0 };
  keys.end(key, version, 'delete');
  return { type: 'deleted', existed: true, version };
}

/** The counter keeps its TTL or lease. */
export function addToKey(keys: Keyspace, key: Uint8Array, delta: bigint, version: Version): CommandResult {
  const found = keys.get(key);
  const sum = sumOf(found, delta);
  if (typeof sum === 'string') return { type: 'failed', code: sum };
  keys.write(key, { ...found, version, value: encodeUtf8(sum.toString()) });
  return { type: 'added', version, value: sum };
}

/** The counter after the addition, or the reason why there is none. */
export function sumOf(found: KeyRecord | undefined, delta: bigint): bigint | 'not-a-number' | 'out-of-range' {
  const before = found === undefined ? 0n : parseCounter(found.value);
  if (before === undefined) return 'not-a-number';
  const sum = before + delta;
  return BigInt.asIntN(64, sum) === sum ? sum : 'out-of-range';
}

export function deleteRange(
  keys: Keyspace,
  { key: start, end }: DeleteRangeCommand,
  revision: Version,
  context: ApplyContext,
): RangeDeleted {
  const batch: Uint8Array[] = [];
  let bytes = 0;
  let next: Uint8Array | undefined;
  for (const { key, value } of keys.inOrder({ start, end })) {
    if (batch.length === DELETE_RANGE_KEYS_MAX || bytes >= DELETE_RANGE_BYTES_MAX) {
      next = key;
      break;
    }
    batch.push(key);
    bytes += key.length + value.length;
  }
  for (const key of batch) keys.end(key, revision, 'delete');
  context.workBytes += bytes + KEY_WORK_BYTES * (1 + batch.length);
  return { type: 'range-deleted', count: batch.length, next };
}
