/**
 * The commands of transactions, within one group and in two-phase commit. `execute` has checked that no intent is in
 * their way. Stateless. docs/internals/transactions.md describes the protocol.
 */
import type { Version } from '@kvorum/common';
import { NO_KEY } from '@kvorum/common';
import type {
  DecideCommand,
  DecidePartsCommand,
  FinishCommand,
  ForgetCommand,
  PrepareCommand,
  Reserved,
  ResolveCommand,
  Settled,
  Steps,
} from '@kvorum/common/internal';
import { isIndexStep, isStrictMode } from '@kvorum/common/internal';
import { commit, isBlind, outcomeOf, prepare } from './transaction.ts';
import type { ApplyContext, Execution } from '../state-machine.ts';
import { KEY_WORK_BYTES } from '../state-machine.ts';
import type { Tables } from '../tables.ts';
import { CONFLICT, locksOfSteps } from './conflicts.ts';
import { decisionsOf } from '../intents/decision-table.ts';
import type { Intent, Write } from '../intents/intent-record.ts';
import { lockedBy } from '../intents/lock-set.ts';
import { mergeOutcomes } from './merge-outcomes.ts';
import type { Footprint } from './footprints.ts';
import { expireClaims, expireKey, sampleOf } from './footprints.ts';
import { defineHandlers } from './handlers.ts';
import { passesIndexCheck } from './index-commands.ts';

const DONE: Settled = { type: 'settled', commit: [], abort: [] };
/** The result of a large transaction that must start again. */
const ENDED: Reserved = { type: 'reserved', state: 'ended' };

const onSteps: Footprint<Steps> = {
  locks: (tables, steps, entry) => {
    // A part seldom conflicts, and then need not evaluate its checks twice. Other commands count that as work.
    const isPart = 'kind' in steps && steps.kind === 'part';
    if (isPart && tables.intents.blockerOf(locksOfSteps(tables, steps, entry, false)) === Infinity) return undefined;
    return locksOfSteps(tables, steps, entry);
  },
  probe: ({ keys, overdue: { mayExist } }, { checks, operations }, probe) => {
    for (const check of sampleOf(checks, probe)) {
      const { type, key } = check;
      if (type === 'lock') continue;
      if (mayExist) keys.probe(key, true, probe);
      if (isIndexStep(check)) probe.read(() => passesIndexCheck(keys, check));
      else if (!mayExist) probe.read(() => keys.get(key));
    }
    for (const operation of sampleOf(operations, probe)) {
      // An expiry changes the record in all of its indexes.
      keys.probe(operation.key, mayExist || !isBlind(operation), probe, mayExist ? undefined : operation);
      if (operation.type === 'put' || 'marker' in operation) keys.probeNamed(operation, probe);
    }
  },
  expire: (tables, { checks, operations }, context) => {
    for (const step of [...checks, ...operations]) {
      if (step.type === 'lock') expireClaims(tables, step.key, context);
      else expireKey(tables, step.key, context);
      if ('expiry' in step && step.expiry.type === 'lease') tables.leases.expireIfDue(step.expiry.lease, context);
    }
  },
};

const onIntents: Footprint<FinishCommand> = {
  probe: ({ keys, intents, history }, fates, probe) => {
    const [{ commit, abort }] = intents.divide(fates);
    for (const revision of [...commit, ...abort]) probe.read(() => history.recorder.probeFinish(revision));
    for (const revision of commit)
      for (const { key, record, covers } of intents.get(revision)?.writes ?? []) {
        keys.probe(key, record?.version !== revision, probe);
        keys.probeNamed({ key, value: record?.value, covers }, probe);
      }
    for (const revision of commit)
      for (const operation of intents.get(revision)?.listOperations ?? []) {
        keys.probeIndexes(operation.key, probe, operation);
        keys.probeNamed(operation, probe);
      }
    for (const revision of [...commit, ...abort])
      for (const locked of intents.get(revision)?.overdue.map(lockedBy) ?? [])
        if (typeof locked !== 'number') keys.probe(locked, true, probe);
  },
};

export const transactionHandlers = defineHandlers({
  atomic: {
    ...onSteps,
    run: ({ keys, leases }, command, revision, context) => {
      const prepared = prepare(keys, leases, command, revision, context);
      if (prepared.type !== 'draft') return prepared;
      const link = command.checks.find((check) => check.type === 'chain');
      // The stand-in for a refused write has its checks, but no operations.
      if (link !== undefined && command.operations.length > 0)
        context.lastLink = { chain: link.chain, position: link.position, revision };
      return commit(keys, prepared, context);
    },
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
});

/** A branch that is rejected or fails keeps shared locks, so that what it has seen still holds when home decides. */
function prepareBranch(tables: Tables, command: PrepareCommand, revision: Version, context: ApplyContext): Execution {
  const { group, keys, leases, intents, history, invariants } = tables;
  if (intents.isFull)
    return {
      type: 'not-executed',
      code: 'busy',
      message: `group ${group} has too many open transactions; retry later`,
    };
  const prepared = prepare(keys, leases, command, revision, context);
  const isDraft = prepared.type === 'draft';
  const locks = locksOfSteps(tables, command, undefined, !isDraft);
  const writes = isDraft ? prepared.writes.map((write) => withoutTouchedValue(write, revision)) : [];
  const listOperations = isDraft ? prepared.listOperations : [];
  const shared = isDraft ? locks.shared : [...locks.shared, ...locks.exclusive];
  const exclusive = isDraft ? locks.exclusive : [];
  const { home, base } = command;
  const isPart = command.kind === 'part';
  if (isPart) context.workBytes += KEY_WORK_BYTES * Math.max(shared.length, exclusive.length);
  if (isStrictMode())
    invariants.check(intents.blockerOf({ shared, exclusive }) === Infinity, 'a new intent conflicts with no open one');
  intents.add({
    revision,
    home,
    base,
    isPart,
    logMs: context.logMs,
    shared,
    exclusive,
    writes,
    listOperations,
    overdue: [],
  });
  keys.announce(writes, revision, home, context);
  return {
    type: 'verdict',
    outcome: outcomeOf(prepared),
    intents: [{ group, revision }],
    timeMs: history.recorder.timeMs,
  };
}

/** The serialization point of the transaction. */
function decide(
  { keys, leases, decisions, history }: Tables,
  command: DecideCommand,
  revision: Version,
  context: ApplyContext,
): Execution {
  const { base, others, owners } = command;
  if (base < decisions.watermark) return { type: 'not-executed', ...CONFLICT };
  const prepared = prepare(keys, leases, command, revision, context);
  const outcome = mergeOutcomes([outcomeOf(prepared), others.outcome], owners, revision);
  if (outcome.type === 'committed' && prepared.type === 'draft') {
    history.recorder.advanceTo(others.timeMs ?? 0);
    commit(keys, prepared, context);
    for (const intent of others.intents) decisions.commit(intent, revision, history.recorder.timeMs);
  }
  return { type: 'verdict', outcome, intents: others.intents };
}

/** Commits the parts of a large transaction. The client needs only the latest intent of each group, for its session. */
function decideParts({ decisions, history }: Tables, command: DecidePartsCommand, version: Version): Execution {
  if (command.base < decisions.partsWatermark) return ENDED;
  history.recorder.advanceTo(command.timeMs);
  for (const part of command.intents) decisions.commit(part, version, history.recorder.timeMs);
  const latest = new Map(command.intents.map((intent) => [intent.group, intent]));
  return { type: 'verdict', outcome: { type: 'committed', version, results: [] }, intents: [...latest.values()] };
}

function finish(tables: Tables, fates: FinishCommand, context: ApplyContext): Settled {
  const [command, left] = tables.intents.divide(fates);
  for (const decision of command.decisions ?? [])
    if (tables.intents.has(decision.revision)) tables.history.recorder.decided(decision);
  for (const revision of command.commit) finishIntent(tables, revision, true, context);
  for (const revision of command.abort) finishIntent(tables, revision, false, context);
  return { type: 'settled', ...left };
}

function resolve(
  { decisions, invariants }: Tables,
  { group, kind, intents }: ResolveCommand,
  revision: Version,
): Settled {
  const fates = { commit: new Array<Version>(), abort: new Array<Version>() };
  const watermark = kind === 'part' ? 'parts' : 'branches';
  for (const intent of intents) {
    const isCommitted = decisions.recordOf({ group, revision: intent.revision }) !== undefined;
    // Whatever a peer claims, the attempts that begin from now on must be able to commit.
    if (!isCommitted) decisions.raiseWatermark(Math.min(intent.base + 1, revision), watermark);
    const lowestBase = kind === 'part' ? decisions.partsWatermark : decisions.watermark;
    const canCommitLater = !isCommitted && lowestBase <= intent.base && intent.base < revision;
    invariants.check(!canCommitLater, 'an aborted attempt is below the watermark');
    fates[isCommitted ? 'commit' : 'abort'].push(intent.revision);
  }
  const records = fates.commit.flatMap((revision) => decisions.recordOf({ group, revision }) ?? []);
  return { type: 'settled', ...fates, decisions: decisionsOf(records) };
}

function forget({ decisions }: Tables, { group, revisions }: ForgetCommand): Settled {
  for (const revision of revisions) decisions.forget({ group, revision });
  return DONE;
}

function withoutTouchedValue(write: Write, revision: Version): Write {
  const { key, record } = write;
  return record === undefined || record.version === revision ? write : { key, record: { ...record, value: NO_KEY } };
}

function finishIntent(tables: Tables, revision: Version, isCommitted: boolean, context: ApplyContext): void {
  const { keys, leases, intents } = tables;
  const intent = intents.remove(revision);
  if (intent === undefined) return;
  if (isCommitted && intent.isPart) tables.largeCommits.add(intent, intents.all);
  if (isCommitted) applyWrites(tables, intent, context);
  keys.changes.finished(revision, isCommitted);
  tables.history.recorder.finished(revision, isCommitted);
  for (const locked of intent.overdue.map(lockedBy)) {
    if (typeof locked === 'number') leases.resumeExpiry(locked, context);
    else keys.expireIfDue(locked, context);
  }
}

/** Only a recovery can have removed a key or ended a lease that the intent had locked. */
function applyWrites({ keys, leases }: Tables, intent: Intent, context: ApplyContext): void {
  const { revision, listOperations } = intent;
  const writes: Write[] = [];
  for (const { key, record, covers, covered } of intent.writes) {
    const isGone = record === undefined || (record.lease !== undefined && leases.get(record.lease) === undefined);
    const found = isGone || record.version !== revision ? keys.get(key) : record;
    if (found === undefined) continue;
    writes.push({ key, record: isGone ? undefined : { ...record, value: found.value }, covers, covered });
    context.workBytes += KEY_WORK_BYTES + found.value.length;
  }
  keys.writeAnnounced(writes, listOperations, revision, context);
}
