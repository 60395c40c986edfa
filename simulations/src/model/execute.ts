/**
 * What each command does to the model. Simulated loads keep the model simple: keys and values are ASCII, only counters are added to, and
 * a transaction writes each key at most once.
 */
import type { AtomicCommand, Command, LockCommand, TransactionCheck, TransactionOperation } from '@kvorum/common';
import { decodeUtf8, KEEP_EXPIRY, NO_EXPIRY } from '@kvorum/common';
import type { GroupModel } from './group-model.ts';

export function execute(model: GroupModel, command: Command): void {
  const { key } = command;
  const found = model.values.get(decodeUtf8(key));
  const put = (value: Uint8Array): void => operate(model, { type: 'put', key, value, expiry: NO_EXPIRY });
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
      return transact(model, command);
    case 'delete-range':
      return deleteRange(model, decodeUtf8(key), command.end && decodeUtf8(command.end));
    case 'lease-grant':
      return model.grant(command.lease, command.ttlMs, command.remainingMs);
    case 'lease-link': {
      const links = model.parts.get(command.lease)?.links;
      if (links === undefined || command.part === undefined) return;
      const { group, grantedAt } = command.part;
      if ((links.get(group) ?? grantedAt) === grantedAt) links.set(group, grantedAt);
      else model.endLease(command.lease, 'expired');
      return;
    }
    case 'lease-renew':
      for (const lease of command.leases) {
        const part = model.parts.get(lease);
        if (part !== undefined) model.grant(lease, part.ttlMs, part.ttlMs);
      }
      return;
    case 'lease-revoke':
    case 'lease-break':
      return model.endLease(command.lease, 'delete');
    case 'lease-list':
      return;
    case 'lock':
      return claim(model, command);
    case 'idempotent': {
      const name = decodeUtf8(command.idempotency.key);
      if (!model.idempotencyKeys.has(name)) execute(model, command.command);
      return void model.idempotencyKeys.add(name);
    }
    case 'fence':
      throw new Error('the model has no fence');
  }
}

function transact(model: GroupModel, { checks, operations }: AtomicCommand): void {
  const lacksLease = (step: TransactionOperation): boolean =>
    'expiry' in step && step.expiry.type === 'lease' && !model.parts.has(step.expiry.lease);
  if (operations.some(lacksLease) || !checks.every((check) => passes(model, check))) return;
  for (const operation of operations) operate(model, operation);
}

function passes(model: GroupModel, check: TransactionCheck): boolean {
  const key = decodeUtf8(check.key);
  const found = model.values.get(key);
  switch (check.type) {
    case 'version':
      return (found?.version ?? 0) === check.version;
    case 'exists':
      return found !== undefined;
    case 'value':
      return found?.value === decodeUtf8(check.value);
    case 'lock':
      return model.queueOf(key).some(({ token, permits }, place) => token === check.token && place < permits);
  }
}

function operate(model: GroupModel, operation: TransactionOperation): void {
  const key = decodeUtf8(operation.key);
  if (operation.type === 'get') return;
  if (operation.type === 'delete') return model.remove(key, 'delete');
  const isNew = !model.values.has(key);
  if (operation.type === 'put') model.put(key, decodeUtf8(operation.value));
  if (operation.type === 'add') model.put(key, `${BigInt(model.values.get(key)?.value ?? 0) + operation.delta}`);
  const { expiry } = operation;
  if (expiry.type === 'keep' || !model.values.has(key)) return;
  if (expiry.type !== 'initial-ttl') model.setLifetime(key, expiry);
  else if (isNew) model.setLifetime(key, { ...expiry, type: 'ttl' });
}

function deleteRange(model: GroupModel, start: string, end: string | undefined): void {
  const keys = [...model.values.keys()].filter((key) => key >= start && (end === undefined || key < end));
  for (const key of keys.sort()) model.remove(key, 'delete');
}

function claim(model: GroupModel, { key, lease, ttlMs, permits, waits }: LockCommand): void {
  const name = decodeUtf8(key);
  if (!waits && model.queueOf(name).length >= permits) return;
  model.grant(lease, ttlMs, ttlMs);
  model.enqueue(name, lease, permits);
}
