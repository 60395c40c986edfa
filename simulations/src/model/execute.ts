/**
 * What each command does to the model. Simulated loads keep the model simple: keys and values are ASCII, only counters
 * are added to, and a transaction writes each key at most once.
 */
import type { Command, LockCommand, TransactionOperation } from '@kvorum/common';
import { decodeUtf8, KEEP_EXPIRY } from '@kvorum/common';
import type { Steps } from '@kvorum/common/internal';
import { isIndexStep } from '@kvorum/common/internal';
import { passes } from './checks.ts';
import type { GroupModel } from './group-model.ts';
import { isBlocked, KEY_COMMANDS, locksOf } from './locks.ts';

/** Returns false if the command was not executed, so that it may be sent again. */
export function execute(model: GroupModel, command: Command): boolean {
  if (command.type === 'idempotent') {
    const name = decodeUtf8(command.idempotency.key);
    const hasResult = model.idempotencyKeys.has(name) || execute(model, command.command);
    if (hasResult) model.idempotencyKeys.add(name);
    return hasResult;
  }
  if (command.type === 'distributed' || isBlocked(model, command)) return false;
  if (command.type === 'decide' && command.base < model.intents.watermark) return false;
  if (command.type === 'lock' && !model.isHomeOf(command.lease) && !hasClaim(model, command)) return false;
  apply(model, command);
  // A backlog of expiries can make the server refuse a purge, so any retry may be the one that is executed.
  return command.type !== 'purge';
}

/** Expires the overdue keys and leases that a command names, before it runs. Applies from cluster version 4. */
export function expireNamed(model: GroupModel, command: Command): void {
  const expireClaims = (name: Uint8Array): void => {
    for (const { lease } of model.queueOf(decodeUtf8(name)).reverse()) model.expireOnAccess(lease);
  };
  if (command.type === 'idempotent') return expireNamed(model, command.command);
  if (command.type === 'distributed' || command.type === 'part') return;
  if (KEY_COMMANDS.includes(command.type)) model.expireOnAccess(decodeUtf8(command.key));
  if (command.type === 'lock') expireClaims(command.key);
  if ('lease' in command) model.expireOnAccess(command.lease);
  for (const step of 'checks' in command ? [...command.checks, ...command.operations] : []) {
    if (step.type === 'lock') expireClaims(step.key);
    else model.expireOnAccess(decodeUtf8(step.key));
    if ('expiry' in step && step.expiry.type === 'lease') model.expireOnAccess(step.expiry.lease);
  }
}

function apply(model: GroupModel, command: Exclude<Command, { type: 'idempotent' | 'distributed' }>): void {
  const { key } = command;
  const found = model.values.get(decodeUtf8(key));
  const put = (value: Uint8Array): void => model.putPlain(decodeUtf8(key), decodeUtf8(value));
  switch (command.type) {
    case 'put':
      return put(command.value);
    case 'cas':
      if (found?.value === (command.expected && decodeUtf8(command.expected))) put(command.next);
      return;
    case 'cas-version':
      if ((found?.version ?? 0) === command.expectedVersion) put(command.next);
      return;
    case 'delete':
      return operate(model, command);
    case 'add':
      return operate(model, { ...command, expiry: KEEP_EXPIRY });
    case 'atomic':
      if (succeeds(model, command)) operateAll(model, command);
      return;
    case 'prepare': {
      const { shared, exclusive } = locksOf(model, command);
      if (command.kind === 'part') {
        model.intents.parts.add(model.revision);
        model.intents.partBases.set(model.revision, command.base);
      }
      if (succeeds(model, command)) return model.prepare({ shared, exclusive }, () => operateAll(model, command));
      return model.prepare({ shared: [...shared, ...exclusive], exclusive: [] }, () => undefined);
    }
    case 'decide':
      if (command.others.outcome.type !== 'committed' || !succeeds(model, command)) return;
      model.retention.advanceTo(command.others.timeMs);
      operateAll(model, command);
      return model.intents.commit(command.others.intents);
    case 'decide-parts':
      if (command.base < model.intents.partsWatermark) return;
      model.retention.advanceTo(command.timeMs);
      return model.intents.commit(command.intents);
    case 'finish': {
      const left = [...command.commit, ...command.abort]
        .filter((revision) => model.intents.parts.has(revision))
        .slice(1);
      const isDue = (revision: number): boolean => !left.includes(revision);
      for (const { revision, timeMs } of command.decisions ?? []) if (isDue(revision)) model.decide(revision, timeMs);
      for (const revision of command.commit.filter(isDue)) model.finish(revision, 'applied');
      for (const revision of command.abort.filter(isDue)) model.finish(revision, 'dropped');
      return;
    }
    case 'resolve':
      for (const { revision, base } of command.intents)
        model.intents.resolve({ group: command.group, revision }, base, command.kind === 'part');
      return;
    case 'forget':
      for (const revision of command.revisions) model.intents.forget({ group: command.group, revision });
      return;
    case 'delete-range':
      return deleteRange(model, decodeUtf8(key), command.end && decodeUtf8(command.end));
    case 'lease-grant':
      return model.grant(command.lease, command.ttlMs, command.remainingMs);
    case 'lease-link': {
      const links = model.subleases.get(command.lease)?.links;
      if (links === undefined || command.part === undefined) return;
      const { group, grantedAt } = command.part;
      if ((links.get(group) ?? grantedAt) === grantedAt) links.set(group, grantedAt);
      else model.endLease(command.lease, 'expired');
      return;
    }
    case 'lease-renew':
      for (const lease of command.leases) {
        const part = model.subleases.get(lease);
        if (part !== undefined && !model.isGone(lease)) model.grant(lease, part.ttlMs, part.ttlMs);
      }
      return;
    case 'lease-revoke':
    case 'lease-break':
      return model.endLease(command.lease, 'delete');
    case 'lease-list':
    case 'reserve':
    case 'part':
    case 'end-parts':
    case 'history-hold':
    case 'purge-names':
    case 'record-backup':
    case 'index-register':
    case 'index-unregister':
    case 'index-clean':
      return;
    case 'history-set':
      return model.retention.configure(command, model.revision);
    case 'lock':
      return claim(model, command);
    case 'purge':
      return model.retention.purge(decodeUtf8(key), command.end && decodeUtf8(command.end), model.revision);
    case 'fence':
      throw new Error(`the model has no ${command.type}`);
  }
}

function succeeds(model: GroupModel, { checks, operations }: Steps): boolean {
  const lacksLease = (step: TransactionOperation): boolean =>
    'expiry' in step && step.expiry.type === 'lease' && !model.subleases.has(step.expiry.lease);
  const isOutOfRange = (step: TransactionOperation): boolean => {
    if (step.type !== 'add') return false;
    const sum = sumAfter(model, step);
    return sum < (step.min ?? sum) || sum > (step.max ?? sum);
  };
  return (
    checks.every((check) => passes(model, check)) && !operations.some(lacksLease) && !operations.some(isOutOfRange)
  );
}

function sumAfter(model: GroupModel, { key, delta }: Extract<TransactionOperation, { type: 'add' }>): bigint {
  return BigInt(model.values.get(decodeUtf8(key))?.value ?? 0) + delta;
}

function operateAll(model: GroupModel, { operations }: Steps): void {
  for (const operation of operations) operate(model, operation);
}

function operate(model: GroupModel, operation: TransactionOperation): void {
  const key = decodeUtf8(operation.key);
  if (operation.type === 'get' || isIndexStep(operation)) return;
  if (operation.type === 'delete') return model.remove(key, 'delete');
  const isNew = !model.values.has(key);
  if (operation.type === 'put') model.put(key, decodeUtf8(operation.value));
  if (operation.type === 'add') model.put(key, `${sumAfter(model, operation)}`);
  if (operation.type === 'expire' && !isNew) model.put(key, model.values.get(key)?.value ?? '');
  const { expiry } = operation;
  if (!model.values.has(key)) return;
  model.dropStaleTimer(key);
  if (expiry.type === 'keep') return;
  if (expiry.type === 'past-deadline') throw new Error('the model has no reverts');
  if (expiry.type === 'unix-deadline') model.setLifetime(key, { type: 'ttl', ttlMs: expiry.ttlMs });
  else if (expiry.type !== 'initial-ttl') model.setLifetime(key, expiry);
  else if (isNew) model.setLifetime(key, { ...expiry, type: 'ttl' });
}

function deleteRange(model: GroupModel, start: string, end: string | undefined): void {
  const keys = [...model.values.keys()].filter((key) => key >= start && (end === undefined || key < end));
  for (const key of keys.sort()) model.remove(key, model.isGone(key) ? 'expired' : 'delete');
}

function hasClaim(model: GroupModel, { key, lease }: LockCommand): boolean {
  return model.queueOf(decodeUtf8(key)).some((each) => each.lease === lease);
}

function claim(model: GroupModel, command: LockCommand): void {
  const { key, lease, ttlMs, permits, waits } = command;
  const name = decodeUtf8(key);
  if (hasClaim(model, command)) return model.grant(lease, ttlMs, ttlMs);
  if (!waits && model.queueOf(name).length >= permits) return;
  model.grant(lease, ttlMs, ttlMs);
  model.enqueue(name, lease, permits);
}
