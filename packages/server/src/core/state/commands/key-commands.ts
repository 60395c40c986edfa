/** The commands on keys that are neither transactions nor plain puts. Stateless. */
import type {
  BasicCommand,
  CommandResult,
  DeleteRangeCommand,
  RangeDeleted,
  Records,
  Version,
  Versioned,
} from '@kvorum/common';
import { applyCommand, DELETE_RANGE_BYTES_MAX, DELETE_RANGE_KEYS_MAX, NO_KEY } from '@kvorum/common';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { OWNER_RECORDS } from '../attachments/attachments.ts';
import type { Overdue } from '../overdue.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import { keptLifetime } from '../key-value/key-record.ts';
import type { KeyAndRecord } from '../key-value/key-table.ts';
import type { Keyspace } from '../keyspace.ts';

type Update = Extract<BasicCommand, { type: 'add' | 'delete' }>;

/**
 * Runs `add` or `delete`, as @kvorum/common defines them, on the record `found`. `write` gets the new value; undefined
 * for a delete.
 */
export function applyUpdate(
  found: Versioned | undefined,
  command: Update,
  version: Version,
  write: (value?: Uint8Array) => void,
): CommandResult {
  return applyCommand(
    { get: () => found, set: (_key, _version, value) => write(value), remove: () => write() },
    command,
    version,
  );
}

/** Runs a put or a compare-and-swap, as @kvorum/common defines them. */
export function setKey(keys: Keyspace, command: BasicCommand, revision: Version, context: ApplyContext): CommandResult {
  const records: Records = {
    get: (key) => keys.get(key),
    set: (key, version, value) => keys.set(key, version, value, context),
    remove: (key) => keys.write(key, undefined, revision, context),
  };
  return applyCommand(records, command, revision);
}

/** A counter keeps its TTL or lease. */
export function updateKey(keys: Keyspace, command: Update, version: Version, context: ApplyContext): CommandResult {
  const { key } = command;
  const found = keys.get(key);
  return applyUpdate(found, command, version, (value) =>
    keys.write(key, value && { ...(found && keptLifetime(found)), version, value }, version, context),
  );
}

export function compareVersion(
  keys: Keyspace,
  command: Extract<BasicCommand, { type: 'cas-version' }>,
  version: Version,
  context: ApplyContext,
): CommandResult {
  const { key, expectedVersion, next } = command;
  const operation = keys.restore.operationOf(key, expectedVersion);
  if (operation === 'compare') return setKey(keys, command, version, context);
  if (operation === 'replace-marker') return keys.restore.replaceMarker(expectedVersion, next, version);
  const found = keys.get(key);
  // A rerun skips many keys, and has no use for their values.
  if (!keys.restore.mayRestore(key, found)) return { type: 'mismatch', version: found?.version ?? 0, value: undefined };
  keys.set(key, version, next, context);
  keys.restore.countRestored(1);
  return { type: 'written', version };
}

/** Deletes keys of a range. An overdue key in the range expires, and is not counted. */
export function deleteRange(
  keys: Keyspace,
  overdue: Overdue | undefined,
  command: DeleteRangeCommand,
  revision: Version,
  context: ApplyContext,
): RangeDeleted {
  const { batch, bytes, next } = firstKeysOf(keys, command);
  let count = 0;
  let removed = 0;
  for (const found of batch) {
    // The entries of the records count too. They sort before the records, so none of them is left in the batch.
    if (keys.released.isCrowded(revision)) break;
    removed += 1;
    const hasExpired = overdue?.hasKey(found.key, found) === true;
    keys.remove(found.key, hasExpired ? 'expired' : 'delete', revision, context, revision, found);
    if (!hasExpired) count += 1;
  }
  context.workBytes += bytes + KEY_WORK_BYTES * (1 + batch.length);
  return { type: 'range-deleted', count, next: batch[removed]?.key ?? next };
}

export function hasKeys(keys: Keyspace, ignoresPages: boolean): boolean {
  const hidden = ignoresPages ? { start: OWNER_RECORDS.start, end: SAVED_HIDDEN_KEYS.end } : SAVED_HIDDEN_KEYS;
  return keys.hasAnyIn({ start: NO_KEY, end: undefined }) || keys.hasAnyIn(hidden);
}

/**
 * The keys that one command deletes, their size with their values, and the key that follows them. Unlike a scan, it
 * cannot pause in a long run of tombstones, because the replicas have compacted different ones.
 */
export function firstKeysOf(
  keys: Keyspace,
  { key: start, end }: DeleteRangeCommand,
): { batch: KeyAndRecord[]; bytes: number; next: Uint8Array | undefined } {
  const batch: KeyAndRecord[] = [];
  let bytes = 0;
  let next: Uint8Array | undefined;
  for (const found of keys.inOrder({ start, end })) {
    const { key, value } = found;
    if (batch.length === DELETE_RANGE_KEYS_MAX || bytes >= DELETE_RANGE_BYTES_MAX) {
      next = key;
      break;
    }
    batch.push(found);
    bytes += key.length + value.length;
  }
  return { batch, bytes, next };
}
