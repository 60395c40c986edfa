/** The commands and queries on keys, other than transactions. Stateless. */
import type {
  BasicCommand,
  CommandResult,
  DeleteRangeCommand,
  RangeDeleted,
  Records,
  Version,
  Versioned,
} from '@kvorum/common';
import { answerQuery, applyCommand, DELETE_RANGE_BYTES_MAX, DELETE_RANGE_KEYS_MAX, NO_KEY } from '@kvorum/common';
import { SAVED_HIDDEN_KEYS } from '@kvorum/common/internal';
import { OWNER_RECORDS } from '../attachments/attachments.ts';
import type { Overdue } from '../overdue.ts';
import { EXPIRY_BACKLOG } from '../overdue.ts';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { KeyRecord } from '../key-value/key-record.ts';
import { keptLifetime } from '../key-value/key-record.ts';
import type { KeyAndRecord } from '../key-value/key-table.ts';
import type { Keyspace } from '../keyspace.ts';
import { keyLock, rangeLock } from '../intents/lock-set.ts';
import type { Tables } from '../tables.ts';
import { countTtls } from './count-ttls.ts';
import type { Footprint } from './footprints.ts';
import { exclusive, expireKey, sampleOf } from './footprints.ts';
import { defineHandlers } from './handlers.ts';
import { lifetimeOf } from './lifetime-of.ts';

type Update = Extract<BasicCommand, { type: 'add' | 'delete' }>;

const onKey: Footprint<BasicCommand> = {
  locks: (_, { key }) => exclusive(keyLock(key)),
  probe: ({ keys, overdue, history }, command, probe) => {
    const { type, key } = command;
    if (type !== 'delete' && type !== 'add')
      keys.probeNamed({ key, value: type === 'put' ? command.value : command.next }, probe);
    if (type === 'delete' || type === 'add' || overdue.mayExist) keys.probe(key, true, probe);
    else {
      if (type !== 'put' || history.recorder.willKeepPrevious(key, true)) probe.read(() => keys.get(key));
      keys.probeIndexes(key, probe);
    }
  },
  expire: (tables, { key }, context) => expireKey(tables, key, context),
};

const onRange: Footprint<DeleteRangeCommand> = {
  locks: (_, { key, end }) => rangeLock({ start: key, end }, true),
  probe: ({ keys }, command, probe) =>
    probe.read(() => {
      for (const { key } of sampleOf(firstKeysOf(keys, command).batch, probe)) keys.probe(key, false, probe);
    }),
};

export const keyHandlers = defineHandlers({
  put: { ...onKey, run: ({ keys }, command, revision, context) => setKey(keys, command, revision, context) },
  cas: { ...onKey, run: ({ keys }, command, revision, context) => setKey(keys, command, revision, context) },
  'cas-version': {
    ...onKey,
    run: (tables, command, revision, context) =>
      refusalOfRestore(tables, command, context) ?? compareVersion(tables.keys, command, revision, context),
  },
  delete: { ...onKey, run: ({ keys }, command, revision, context) => updateKey(keys, command, revision, context) },
  add: { ...onKey, run: ({ keys }, command, revision, context) => updateKey(keys, command, revision, context) },
  'delete-range': { ...onRange, run: ({ keys, overdue }, ...rest) => deleteRange(keys, overdue.view(), ...rest) },

  get: ({ keys }, query, overdue) => {
    if (query.key.length === 0) return { type: 'value', found: keys.restore.marker };
    return answerQuery(overdue ? keys.table.without(overdue) : keys.table.forQueries, query);
  },
  scan: (tables, query, overdue, now) => {
    if (query.detail === 'ttl-count') return countTtls(tables, query, now);
    const { table } = tables.keys;
    return answerQuery(overdue ? table.without(overdue) : table.forQueries, query);
  },
  ttl: ({ keys, leases }, { key }, overdue, now) => ({
    type: 'ttl',
    found: lifetimeOf(leases, liveRecordOf(keys, key, overdue), now),
  }),
  record: ({ keys, leases }, { key }, overdue, now) => {
    const found = liveRecordOf(keys, key, overdue);
    const { expiresInMs } = lifetimeOf(leases, found, now) ?? {};
    const value = found && { version: found.version, value: found.value };
    return { type: 'record', found: value, expiresInMs, unixMs: found?.unixMs };
  },
  // An overdue key counts as removed.
  removals: ({ keys }, _, overdue) => ({
    type: 'removals',
    versionMax: Math.max(keys.removedVersionMax, overdue ? keys.expiringVersionMax : 0),
  }),
});

function liveRecordOf(keys: Keyspace, key: Uint8Array, overdue: Overdue | undefined): KeyRecord | undefined {
  return (overdue ? keys.table.without(overdue) : keys).get(key);
}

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
function setKey(keys: Keyspace, command: BasicCommand, revision: Version, context: ApplyContext): CommandResult {
  const records: Records = {
    get: (key) => keys.get(key),
    set: (key, version, value) => keys.set(key, version, value, context),
    remove: (key) => keys.write(key, undefined, revision, context),
  };
  return applyCommand(records, command, revision);
}

/** A counter keeps its TTL or lease. */
function updateKey(keys: Keyspace, command: Update, version: Version, context: ApplyContext): CommandResult {
  const { key } = command;
  const found = keys.get(key);
  return applyUpdate(found, command, version, (value) =>
    keys.write(key, value && { ...(found && keptLifetime(found)), version, value }, version, context),
  );
}

function compareVersion(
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

/** Refuses the first marker of an exclusive restore if another client has written since the keys were counted. */
function refusalOfRestore(
  { keys, intents, overdue }: Tables,
  { key, next }: Extract<BasicCommand, { type: 'cas-version' }>,
  context: ApplyContext,
): Execution | undefined {
  const begins = key.length === 0 && next.length > 0 && !keys.restore.isUnfinished;
  if (!begins || !keys.restore.beginsExclusive) return undefined;
  if (intents.size > 0) return { type: 'not-executed', code: 'busy', message: 'a transaction is open; retry later' };
  if (!hasKeys(keys, true)) return undefined;
  if (overdue.hasBacklog(context)) return EXPIRY_BACKLOG;
  return { type: 'not-executed', code: 'conflict', message: 'another client has written keys as the restore began' };
}

/** Deletes keys of a range. An overdue key in the range expires, and is not counted. */
function deleteRange(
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
function firstKeysOf(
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
