/** The commands and queries on indexes, and the checks that transactions make on one. Stateless. */
import type { CommandResult, Version } from '@kvorum/common';
import { equalBytes } from '@kvorum/common';
import type {
  IndexCheck,
  IndexQuery,
  IndexRegisterCommand,
  IndexRegistered,
  IndexUnregisterCommand,
} from '@kvorum/common/internal';
import { answerIndexQuery, stateOf } from '../indexes/index-answers.ts';
import type { Registration } from '../indexes/registration-table.ts';
import type { Keyspace } from '../keyspace.ts';
import type { ApplyContext } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { Answerer } from './handlers.ts';
import { defineHandlers } from './handlers.ts';

/** The work of comparing a new registration with an existing one. */
const COMPARISON_WORK_BYTES = 8;

const answer: Answerer<IndexQuery> = ({ indexes, keys }, query, overdue) =>
  answerIndexQuery({ indexes, keys: keys.table, overdue, isRestoring: keys.restore.isUnfinished }, query);

export const indexHandlers = defineHandlers({
  'index-register': {
    probe: ({ keys }, { key }, probe) => probe.read(() => keys.get(key)),
    run: ({ keys }, ...rest) => register(keys, ...rest),
  },
  'index-unregister': { run: ({ keys }, command) => unregister(keys, command) },
  'index-clean': {
    probe: ({ indexes }, _, probe) => probe.read(() => indexes.nextToClean()),
    run: ({ keys }, _, revision, context) => clean(keys, revision, context),
  },
  'index-marks': answer,
  'index-entry': answer,
  'index-entries': answer,
  'index-list': answer,
});

function register(
  keys: Keyspace,
  { key, verifies }: IndexRegisterCommand,
  revision: Version,
  context: ApplyContext,
): IndexRegistered {
  const { indexes } = keys;
  if (verifies === undefined) {
    const { principal, header } = context;
    const hasMarker = keys.get(key) !== undefined;
    const partitions = header?.shares ?? 1;
    context.workBytes += COMPARISON_WORK_BYTES * indexes.size;
    return registered(keys, indexes.register({ marker: key, principal, hasMarker, revision, partitions }));
  }
  const index = indexes.registrationOf(key);
  return registered(keys, index?.since === verifies ? indexes.verify(index) : index);
}

function unregister(keys: Keyspace, { key, upTo = Infinity }: IndexUnregisterCommand): IndexRegistered {
  const index = keys.indexes.registrationOf(key);
  if (index !== undefined && index.registeredAt <= upTo) keys.indexes.unregister(index);
  return registered(keys, keys.indexes.registrationOf(key));
}

function clean({ indexes }: Keyspace, version: Version, context: ApplyContext): CommandResult {
  context.workBytes += KEY_WORK_BYTES * indexes.clean();
  return { type: 'written', version };
}

export function passesIndexCheck({ indexes, restore }: Keyspace, check: IndexCheck): boolean {
  const index = indexes.registrationOf(check.marker);
  if (index === undefined) return false;
  if (check.type === 'index') {
    const { since = index.since } = check;
    const isSame = since === index.since && indexes.hasKeysOf(check);
    return index.isVerified && isSame && index.newestMark <= (check.settled ?? Infinity);
  }
  if (check.type === 'unlisted') return !indexes.listOf(index, check.key).some((each) => equalBytes(each, check.entry));
  return (
    !restore.isUnfinished && indexes.hasOrphan(index, check.key, check.entry) && !indexes.isMarked(index, check.key)
  );
}

function registered({ restore }: Keyspace, index: Registration | undefined): IndexRegistered {
  return { type: 'index-registered', state: stateOf(index, restore.isUnfinished) };
}
