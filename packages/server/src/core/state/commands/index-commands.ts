/** The commands that register an index, and the checks that transactions make on one. Stateless. */
import type { CommandResult, TransactionOperation, Version } from '@kvorum/common';
import type {
  IndexCheck,
  IndexRegisterCommand,
  IndexRegistered,
  IndexUnregisterCommand,
} from '@kvorum/common/internal';
import { stateOf } from '../indexes/index-answers.ts';
import type { Registration } from '../indexes/registration-table.ts';
import type { Keyspace } from '../keyspace.ts';
import type { ReadProbe } from '../read-probe.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';

export function register(keys: Keyspace, { key, verifies }: IndexRegisterCommand, revision: Version): IndexRegistered {
  const { indexes } = keys;
  if (verifies === undefined) return registered(keys, indexes.register(key, revision, keys.get(key) !== undefined));
  const index = indexes.registrationOf(key);
  return registered(keys, index?.since === verifies ? indexes.verify(index) : index);
}

export function unregister(keys: Keyspace, { key, upTo = Infinity }: IndexUnregisterCommand): IndexRegistered {
  const index = keys.indexes.registrationOf(key);
  if (index !== undefined && index.registeredAt <= upTo) keys.indexes.unregister(index);
  return registered(keys, keys.indexes.registrationOf(key));
}

export function clean({ indexes }: Keyspace, version: Version, context: ApplyContext): CommandResult {
  context.workBytes += KEY_WORK_BYTES * indexes.clean();
  return { type: 'written', version };
}

export function passesIndexCheck({ indexes, restore }: Keyspace, check: IndexCheck): boolean {
  const index = indexes.registrationOf(check.marker);
  if (index === undefined) return false;
  if (check.type === 'index') {
    const isSame = check.since === undefined || check.since === index.since;
    return index.isVerified && isSame && index.newestMark <= (check.settled ?? Infinity);
  }
  return (
    !restore.isUnfinished && indexes.hasOrphan(index, check.key, check.entry) && !indexes.isMarked(index, check.key)
  );
}

/** Reads the orphans and marks that the operation names besides its key. */
export function probeOperation({ indexes }: Keyspace, operation: TransactionOperation, probe: ReadProbe): void {
  const { key } = operation;
  const probeOrphans = (marker: Uint8Array, entries: readonly Uint8Array[]): void => {
    const index = indexes.registrationOf(marker);
    if (index !== undefined) for (const entry of entries) probe.read(() => indexes.hasOrphan(index, key, entry));
  };
  if (operation.type === 'put') for (const { marker, entries } of operation.covers ?? []) probeOrphans(marker, entries);
  else if (operation.type === 'cover') probeOrphans(operation.marker, operation.entries);
  else if ('entry' in operation) probeOrphans(operation.marker, [operation.entry]);
  else if (operation.type === 'unmark') {
    const index = indexes.registrationOf(operation.marker);
    if (index !== undefined) probe.read(() => indexes.sequenceOf(index, key, operation.record));
  }
}

function registered({ restore }: Keyspace, index: Registration | undefined): IndexRegistered {
  return { type: 'index-registered', state: stateOf(index, restore.isUnfinished) };
}
