/**
 * What each command and query does with the tables of a group. The compiler demands an entry for every type. Stateless.
 */
import type { Answer, BasicCommand, Command, FenceCommand, Query, Version } from '@kvorum/common';
import { answerQuery, FENCE_REVISION_JUMP } from '@kvorum/common';
import { hasRule } from '@kvorum/common/internal';
import { purgeNames } from '../history/sweep.ts';
import { resultName } from '../idempotency/result-records.ts';
import { answerIndexQuery } from '../indexes/index-answers.ts';
import type { Footprint } from './footprints.ts';
import { onGroup, onIntents, onKey, onLease, onLock, onRange, onSteps } from './footprints.ts';
import { historyPage } from './history-page.ts';
import { clean, register, unregister } from './index-commands.ts';
import { executeOnce } from './execute-once.ts';
import { CONFLICT, conflictOfCommand } from './conflicts.ts';
import { decide, decideParts, ENDED, finish, forget, prepareBranch, resolve } from './two-phase-commands.ts';
import { compareVersion, deleteRange, hasKeys, setKey, updateKey } from './key-commands.ts';
import { countTtls } from './count-ttls.ts';
import { lifetimeOf } from './lifetime-of.ts';
import { commit, prepare } from './transaction.ts';
import { grant, link, list, renew, revoke } from './lease-commands.ts';
import { claimLock, listLocks, lockState } from './lock-commands.ts';
import { FOREIGN_PAGES, mayUsePages } from '../attachments/page-rights.ts';
import { mayRunInRestore, RESTORE_UNFINISHED } from '../restore-gate.ts';
import type { ApplyContext, Execution, QueryTime } from '../state-machine.ts';
import { failed } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { usagePage } from '../usage/key-use.ts';

interface Executor<C> extends Footprint<C> {
  run(tables: Tables, command: C, revision: Version, context: ApplyContext): Execution;
}

/** The work of a purge, which scans every change in the ring. */
const PURGE_WORK_BYTES = 1024 * 1024;

/** Delays a purge. An overdue key reads as absent, but its expiry would still copy its value into the history. */
const EXPIRY_BACKLOG: Execution = {
  type: 'not-executed',
  code: 'busy',
  message: 'expired keys are still being removed; retry later',
};

const executors: { readonly [T in Command['type']]: Executor<Extract<Command, { type: T }>> } = {
  put: { ...onKey, run: ({ keys }, command, revision, context) => setKey(keys, command, revision, context) },
  cas: { ...onKey, run: ({ keys }, command, revision, context) => setKey(keys, command, revision, context) },
  'cas-version': {
    ...onKey,
    run: (tables, command, revision, context) =>
      refusalOfRestore(tables, command, context) ?? compareVersion(tables.keys, command, revision, context),
  },
  delete: { ...onKey, run: ({ keys }, command, revision, context) => updateKey(keys, command, revision, context) },
  add: { ...onKey, run: ({ keys }, command, revision, context) => updateKey(keys, command, revision, context) },
  atomic: {
    ...onSteps,
    run: ({ keys, leases }, command, revision, context) => {
      const prepared = prepare(keys, leases, command, revision, context);
      return prepared.type === 'draft' ? commit(keys, prepared, context) : prepared;
    },
  },
  'delete-range': { ...onRange, run: ({ keys, overdue }, ...rest) => deleteRange(keys, overdue.view(), ...rest) },
  'lease-grant': { ...onLease, run: ({ leases }, ...rest) => grant(leases, ...rest) },
  'lease-link': { ...onLease, run: ({ leases }, ...rest) => link(leases, ...rest) },
  'lease-renew': { run: ({ leases, overdue }, command, _, context) => renew(leases, overdue.view(), command, context) },
  'lease-revoke': { ...onLease, run: ({ leases }, ...rest) => revoke(leases, ...rest) },
  'lease-break': { ...onLease, run: ({ leases }, ...rest) => revoke(leases, ...rest) },
  'lease-list': {
    run: ({ leases, overdue, group }, command, _, context) => list(leases, overdue.view(), command, group, context),
  },
  lock: { ...onLock, run: ({ leases, group }, command, ...rest) => claimLock(leases, command, group, ...rest) },
  fence: { ...onGroup, run: (tables, command, _, context) => fence(tables, command, context) },
  idempotent: {
    probe: (tables, { idempotency, command }, probe, principal) => {
      probe.read(() => tables.results.probe(resultName(principal, idempotency.key)));
      executorOf(command).probe?.(tables, command, probe, principal);
    },
    expire: (tables, { command }, context) => executorOf(command).expire?.(tables, command, context),
    run: (tables, command, revision, context) =>
      executeOnce(tables, command, context, (wrapped) => execute(tables, wrapped, revision, context)),
  },
  // Its coordinator logs it only to look up a stored result.
  distributed: { run: () => ({ type: 'not-executed', ...CONFLICT }) },
  prepare: { ...onSteps, run: prepareBranch },
  decide: { ...onSteps, run: decide },
  finish: { ...onIntents, run: (tables, command, _, context) => finish(tables, command, context) },
  resolve: { run: resolve },
  forget: { run: forget },
  // Home logs these only if it does not have their transaction.
  part: { run: () => ENDED },
  'end-parts': { run: () => ENDED },
  'decide-parts': { run: decideParts },
  // A leader answers a valid one without the log.
  reserve: {
    run: () => ({
      type: 'not-executed',
      code: 'bad-request',
      message: 'reserve needs a request of its own, which names the reservation',
    }),
  },
  'index-register': {
    probe: ({ keys }, { key }, probe) => probe.read(() => keys.get(key)),
    run: ({ keys }, ...rest) => register(keys, ...rest),
  },
  'index-unregister': { run: ({ keys }, command) => unregister(keys, command) },
  'index-clean': {
    probe: ({ indexes }, _, probe) => probe.read(() => indexes.nextToClean()),
    run: ({ keys }, _, revision, context) => clean(keys, revision, context),
  },
  'record-backup': {
    run: ({ backups, keys }, command, version, { header }) => {
      if (header === undefined)
        return { type: 'not-executed', code: 'unavailable', message: 'the leader has not seen the finalize yet' };
      if (command.ageMs !== undefined && keys.restore.marker !== undefined)
        return { type: 'not-executed', code: 'bad-request', message: 'a restore is unfinished; back up after it' };
      backups.update(command, header.wallMs);
      return { type: 'written', version };
    },
  },
  'history-hold': {
    run: ({ history }, { id, isHeld }, version, { principal, logMs }) => {
      history.trimmer.hold(`${principal} ${id}`, isHeld, logMs);
      return { type: 'written', version };
    },
  },
  'history-set': {
    run: ({ history, purges, keys, overdue }, command, revision, context) => {
      if (command.purges && hasRule(context.header, 'wholePurgeWaits') && overdue.hasBacklog(context))
        return EXPIRY_BACKLOG;
      const result = history.configure(command, revision, context.logMs);
      if (command.purges && hasRule(context.header, 'erasure')) purges.add(undefined, revision, context);
      // The gateways end the retentions of excluded keys.
      if (command.excluded !== undefined) keys.markHiddenChanged();
      return result;
    },
  },
  purge: {
    run: ({ keys, purges, overdue }, { key: start, end }, version, context) => {
      if (purges.isFull)
        return { type: 'not-executed', code: 'busy', message: 'too many purges are in progress; retry later' };
      context.workBytes += PURGE_WORK_BYTES;
      if (overdue.hasBacklog(context)) return EXPIRY_BACKLOG;
      keys.changes.purged(purges.add({ start, end }, version, context));
      return { type: 'written', version };
    },
  },
  'purge-names': {
    probe: ({ history }, { segment }, probe) => probe.read(() => history.table.segment(segment)),
    run: ({ history }, command, version, context) => {
      purgeNames(history.table, command, context);
      return { type: 'written', version };
    },
  },
};

export function executorOf(command: Command): Executor<Command> {
  return executors[command.type];
}

export function execute(tables: Tables, command: Command, revision: Version, context: ApplyContext): Execution {
  const { restore } = tables.keys;
  if (restore.isExclusive && !mayRunInRestore(restore, command)) return { type: 'not-executed', ...RESTORE_UNFINISHED };
  const executor = executorOf(command);
  const wanted = tables.intents.size === 0 ? undefined : executor.locks?.(tables, command, context);
  const conflict = conflictOfCommand(tables, command, wanted);
  if (conflict !== undefined) return { type: 'not-executed', ...conflict };
  // The command within an idempotent one is checked when it runs, so that a repeat still gets the stored result.
  const prefixes = command.type === 'idempotent' ? undefined : context.prefixes;
  if (prefixes !== undefined && !mayUsePages(prefixes, tables.keys, command))
    return { type: 'not-executed', ...FOREIGN_PAGES };
  return executor.run(tables, command, revision, context);
}

export function answer(tables: Tables, query: Query, now: QueryTime): Answer {
  const { keys, leases } = tables;
  const overdue = tables.isPlain ? undefined : tables.overdue.view(now);
  const live = overdue && keys.table.without(overdue);
  switch (query.type) {
    case 'get':
      if (query.key.length === 0) return { type: 'value', found: keys.restore.marker };
      return answerQuery(live ?? keys.table.forQueries, query);
    case 'scan': {
      if (query.detail === 'ttl-count') return countTtls(tables, query, now);
      return answerQuery(live ?? keys.table.forQueries, query);
    }
    case 'ttl':
      return { type: 'ttl', found: lifetimeOf(leases, (live ?? keys).get(query.key), now) };
    case 'record': {
      const found = (live ?? keys).get(query.key);
      const { expiresInMs } = lifetimeOf(leases, found, now) ?? {};
      const value = found && { version: found.version, value: found.value };
      return { type: 'record', found: value, expiresInMs, unixMs: found?.unixMs };
    }
    case 'lock-state':
      return lockState(leases, overdue, query);
    case 'lock-list':
      return listLocks(leases, overdue, query, now);
    case 'removals':
      // An overdue key counts as removed.
      return { type: 'removals', versionMax: Math.max(keys.removedVersionMax, overdue ? keys.expiringVersionMax : 0) };
    case 'history':
      return historyPage(tables.history.view, query, now.logMs);
    case 'usage':
      return usagePage(keys.table.without(overdue), query);
    case 'index-marks':
    case 'index-entry':
    case 'index-entries':
    case 'index-list':
      return answerIndexQuery(
        { indexes: tables.indexes, keys: keys.table, overdue, isRestoring: keys.restore.isUnfinished },
        query,
      );
    case 'quota-use':
      if (query.intent !== undefined) return { type: 'quota-use', uses: tables.usage.reportIntent(query.intent) };
      return { type: 'quota-use', uses: tables.usage.report(query.isExact) };
  }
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

/** The work of a fence, which visits every lease. */
const FENCE_WORK_BYTES = 1024 * 1024;

function fence(tables: Tables, { after, force }: FenceCommand, context: ApplyContext): Execution {
  context.workBytes += FENCE_WORK_BYTES;
  const discardsPages = hasRule(context.header, 'retainedPages') && tables.discards.canDiscard();
  const isEmpty = !hasKeys(tables.keys, discardsPages);
  if (!force && (!isEmpty || hasLeasesOfOthers(tables, context.principal))) return failed('forbidden');
  const version = context.nextRevision(after + FENCE_REVISION_JUMP);
  // A restore fences empty groups. No earlier backup of this cluster holds the data that it brings.
  if (isEmpty) tables.backups.forgetLastBackup();
  if (discardsPages) tables.discards.discardBefore(version, context);
  tables.leases.endAll(version);
  tables.indexes.distrustAll(version);
  tables.keys.changes.reset(version, 'fenced');
  tables.history.trimmer.reset(version, 'fenced');
  return { type: 'fenced', version };
}

function hasLeasesOfOthers({ leases }: Tables, sender: number): boolean {
  return leases.some(({ principal }) => principal !== sender);
}
